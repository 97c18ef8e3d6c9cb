import { assert, type NodeId, TransientMap } from '@holdfast/io';
import type { Entry } from '@holdfast/raft';
import type { ErrorCode } from '@holdfast/wire';
import type { CommandBuilder } from '../log/commands/command-builder.ts';
import { countRevisions } from '../log/commands/command.ts';
import { COMMAND_VERSION_MAX, type CommandVersion } from '../base/format-version.ts';
import type { CommandBuilders } from '../log/commands/command-builders.ts';
import type { MutationOutcome } from './state/writes/outcome.ts';
import type { MutationSink } from './state/writes/mutation-sink.ts';

/** Why a mutation was rejected without effect, or has an unknown outcome. `apply-failed`: its entry has stopped the replica. */
export type WriteFailure =
  | 'not-leader'
  | 'overloaded'
  | 'superseded'
  | 'moved'
  | 'unwanted'
  | 'stopped'
  | 'apply-failed';

/** Whether the mutation is in the log, where other replicas can apply it. */
export function hasUnknownOutcome(failure: WriteFailure): boolean {
  return failure === 'stopped' || failure === 'apply-failed';
}

/** The waiters of a committed command. */
export interface CommittedProposal extends MutationSink {
  fail(failure: WriteFailure): void;
}

/** Waits for mutations. Exactly one of its methods is called for each op of a request. */
export interface WriteWaiter extends MutationSink {
  /**
   * The op had no effect, unless {@link hasUnknownOutcome}.
   * @param leader with `not-leader`: the likely leader; 0 when unknown
   */
  failed(op: number, failure: WriteFailure, leader: NodeId | 0): void;
  /** Whether the client still waits for the op; otherwise it need not be proposed. Default: always. */
  wants?(op: number): boolean;
}

/** A command under construction, and the waiter of each of its ops. */
class OpenCommand {
  readonly builder: CommandBuilder;
  readonly waiters: WriteWaiter[] = [];
  /** For each op of the command: its number in the waiter's request. */
  readonly requestOps: number[] = [];
  /** No further op is added. */
  sealed = false;
  /** Number of ops in the builder before the last op of a request. */
  opsBefore = 0;
  bytesBefore = 0;

  constructor(builder: CommandBuilder) {
    this.builder = builder;
  }
}

/** A command in the log that is not applied yet. */
class Proposal implements CommittedProposal {
  readonly term: number;
  readonly #waiters: readonly WriteWaiter[];
  readonly #requestOps: readonly number[];

  constructor(term: number, waiters: readonly WriteWaiter[], requestOps: readonly number[]) {
    this.term = term;
    this.#waiters = waiters;
    this.#requestOps = requestOps;
  }

  get ops(): number {
    return this.#waiters.length;
  }

  applied(op: number, revision: number): void {
    this.#waiters[op].applied(this.#requestOps[op], revision);
  }

  settled(op: number, outcome: MutationOutcome): void {
    this.#waiters[op].settled(this.#requestOps[op], outcome);
  }

  fail(failure: WriteFailure, leader: NodeId | 0 = 0): void {
    for (let op = 0; op < this.#waiters.length; op++) {
      const waiter = this.#waiters[op];
      const requestOp = this.#requestOps[op];
      // One op of a request can consist of several consecutive ops of the command.
      const same = op > 0 && this.#waiters[op - 1] === waiter && this.#requestOps[op - 1] === requestOp;
      if (!same) waiter.failed(requestOp, failure, leader);
    }
  }
}

const NO_PROPOSALS: readonly Proposal[] = [];

/** The result of proposing a command. */
export type ProposeResult =
  | { readonly accepted: true; readonly index: number; readonly term: number }
  | { readonly accepted: false; readonly failure: WriteFailure; readonly leader: NodeId | 0 };

/**
 * The mutations of one range from their arrival to their outcome. They are first collected into commands, then wait
 * under the log index of their command.
 */
export class Proposals {
  /** Version of all new commands. */
  version: CommandVersion = COMMAND_VERSION_MAX;
  /** Of the descriptor with which the keys of new ops are checked, modulo 2^32. */
  generation = 0;
  readonly #open: OpenCommand[] = [];
  #openOps = 0;
  /**
   * By index, in order of terms. This node can have proposed at one index in several terms: until an entry is committed
   * there, any of them can still be, through a later leader that has it.
   */
  readonly #inLog = new TransientMap<number, readonly Proposal[]>();
  #inLogOps = 0;
  readonly #builders: CommandBuilders;

  constructor(builders: CommandBuilders) {
    this.#builders = builders;
  }

  get hasOpen(): boolean {
    return this.#open.length > 0;
  }

  /** Mutations that are not proposed yet. */
  get openOps(): number {
    return this.#openOps;
  }

  /** Mutations that are proposed and have no outcome yet. */
  get inLogOps(): number {
    return this.#inLogOps;
  }

  /**
   * All members of the range can read commands of this version, so this replica proposes them from now on. A range
   * never returns to an older version, whichever node leads.
   */
  upgrade(version: CommandVersion): void {
    if (version > this.version) this.version = version;
  }

  /**
   * The builder for the next op of a request. The caller adds exactly `ops` ops to it in this turn.
   * @param alone the command gets no other op
   */
  next(waiter: WriteWaiter, requestOp: number, ops = 1, alone = false): CommandBuilder {
    let command = this.#open.at(-1);
    const isOutdated = command?.builder.generation !== this.generation;
    if (command === undefined || command.sealed || alone || isOutdated || !command.builder.takes(ops)) {
      command = new OpenCommand(this.#builders.take(this.version, this.generation));
      command.sealed = alone;
      this.#open.push(command);
    }
    command.opsBefore = command.builder.ops;
    command.bytesBefore = command.builder.length;
    for (let op = 0; op < ops; op++) {
      this.#openOps++;
      command.waiters.push(waiter);
      command.requestOps.push(requestOp);
    }
    return command.builder;
  }

  /**
   * Undoes the last {@link next} for this op of this request after an exception, including everything that the caller
   * has added. The other ops of the command stay.
   */
  withdraw(waiter: WriteWaiter, requestOp: number): void {
    const command = this.#open.at(-1);
    if (command === undefined) return;
    const { waiters, requestOps, builder, opsBefore, bytesBefore } = command;
    if (waiters.at(-1) !== waiter || requestOps.at(-1) !== requestOp) return;
    this.#openOps -= waiters.length - opsBefore;
    waiters.length = opsBefore;
    requestOps.length = opsBefore;
    builder.rewind(opsBefore, bytesBefore);
    if (opsBefore > 0) return;
    this.#open.pop();
    this.#builders.giveBack(builder);
  }

  /**
   * Proposes everything that was collected in this turn, one entry per command.
   * @param timeMs see {@link CommandBuilder.finish}
   */
  submit(
    stamp: (ops: number, restoresRows: boolean) => number,
    propose: (command: Uint8Array) => ProposeResult,
    timeMs = 0,
  ): void {
    const commands = this.#open.splice(0);
    this.#openOps = 0;
    for (const { builder, waiters, requestOps } of commands) {
      // While the log was busy, every client of this command has reached its deadline or disconnected: it need not be
      // proposed. The waiters are called all the same, so that they release their requests.
      if (waiters.every((waiter, op) => waiter.wants?.(requestOps[op]) === false)) {
        new Proposal(0, waiters, requestOps).fail('unwanted');
        continue;
      }
      const result = propose(
        builder.finish(stamp(countRevisions(waiters.length), builder.restoresRows), timeMs),
      );
      this.#builders.giveBack(builder);
      if (result.accepted) {
        const rivals = this.#inLog.get(result.index) ?? [];
        assert(
          rivals.every((rival) => rival.term < result.term),
          'one command per index and term',
        );
        this.#inLog.set(result.index, [...rivals, new Proposal(result.term, waiters, requestOps)]);
        this.#inLogOps += waiters.length;
      } else {
        new Proposal(0, waiters, requestOps).fail(result.failure, result.leader);
      }
    }
  }

  /**
   * The proposal that the committed `entry` carries; undefined when there is no waiter here. Proposals of other terms
   * at its index can no longer be applied: their waiters fail now, and not before.
   */
  take(entry: Entry): CommittedProposal | undefined {
    const proposals = this.#remove(entry.index);
    for (const proposal of proposals) if (proposal.term !== entry.term) proposal.fail('superseded');
    return proposals.find((proposal) => proposal.term === entry.term);
  }

  /** The committed `entry` has no effect, because another range will take over this one. */
  refuse({ index, term }: Entry): void {
    for (const proposal of this.#remove(index))
      proposal.fail(proposal.term === term ? 'moved' : 'superseded');
  }

  /** Fails all proposals that a snapshot has skipped; their outcome is unknown. */
  abandonUpTo(index: number): void {
    for (const [at] of this.#inLog) {
      if (at > index) continue;
      for (const proposal of this.#remove(at)) proposal.fail('stopped');
    }
  }

  /** Fails everything, because the node or the replica stops. */
  abandon(): void {
    this.#failAll('not-leader', 'stopped');
  }

  /** Fails everything, because another range has taken over this one: nothing of it will be applied. */
  end(): void {
    this.#failAll('moved', 'moved');
  }

  #failAll(open: WriteFailure, inLog: WriteFailure): void {
    this.#openOps = 0;
    for (const { waiters, requestOps } of this.#open.splice(0)) {
      new Proposal(0, waiters, requestOps).fail(open);
    }
    const waiting = this.#inLog.values().flat();
    this.#inLog.clear();
    this.#inLogOps = 0;
    for (const proposal of waiting) proposal.fail(inLog);
  }

  #remove(index: number): readonly Proposal[] {
    const proposals = this.#inLog.get(index);
    if (proposals === undefined) return NO_PROPOSALS;
    this.#inLog.delete(index);
    for (const { ops } of proposals) this.#inLogOps -= ops;
    return proposals;
  }
}

/** The error code of each failure. */
export const WRITE_FAILURE: Readonly<Record<WriteFailure, ErrorCode>> = {
  'not-leader': 'HF_NOT_LEADER',
  superseded: 'HF_NOT_LEADER',
  moved: 'HF_WRONG_RANGE',
  unwanted: 'HF_CANCELLED',
  overloaded: 'HF_OVERLOADED',
  stopped: 'HF_UNAVAILABLE',
  // Clients do not retry this code. The same write would stop the range again.
  'apply-failed': 'HF_INTERNAL',
};

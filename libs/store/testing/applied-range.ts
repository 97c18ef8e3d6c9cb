import { EMPTY_BYTES, rangeId, utf8 } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { Pacer, type Pacing } from '@holdfast/expression';
import { wallMsOfRevision } from '@holdfast/wire';
import { CommandBuilder } from '../src/log/commands/command-builder.ts';
import { CommandReader } from '../src/log/commands/command-reader.ts';
import type { MutationOutcome } from '../src/range/state/writes/outcome.ts';
import { ClosedKeyspaces } from '../src/range/state/closed-keyspaces.ts';
import { effectOf } from '../src/range/state/described-by.ts';
import type { RangeDescriptor } from '../src/range/state/descriptor.ts';
import { StateMachine } from '../src/range/state/state-machine.ts';
import type { RangeTransactions } from '../src/range/state/transactions/range-transactions.ts';
import { dataKey, decodeUserKey } from '../src/base/tree-keys.ts';
import { type AppliedMark, markAt } from '../src/range/state/applied-mark.ts';
import { COMMAND_VERSION_MAX } from '../src/base/format-version.ts';

/** A range as a replica drives it, without Raft. */
export class AppliedRange {
  static readonly id = rangeId(6);
  static readonly end = dataKey(1000, EMPTY_BYTES);
  readonly tree: Tree;
  readonly #machine: StateMachine;
  #descriptor: RangeDescriptor;
  #mark: AppliedMark;
  revision = 10;
  /** How often a command has let other work run. */
  turns = 0;
  /** What happens meanwhile. */
  onTurn = (): Promise<void> => Promise.resolve();

  /** @param different what differs from the usual descriptor */
  constructor(tree: Tree, different: Partial<RangeDescriptor> = {}, pacing?: Pacing) {
    this.#mark = { index: 0, term: 1, revision: 0, commandVersion: COMMAND_VERSION_MAX, timeMs: 0 };
    const conf = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
    this.tree = tree;
    this.#machine = new StateMachine(tree, different.id ?? AppliedRange.id, {
      pacing:
        pacing ??
        new Pacer(() => {
          this.turns++;
          return this.onTurn();
        }),
    });
    this.#descriptor = {
      id: AppliedRange.id,
      start: dataKey(2, EMPTY_BYTES),
      end: AppliedRange.end,
      generation: 1,
      conf,
      confRevision: 0,
      closed: ClosedKeyspaces.NONE,
      indexes: [],
      ...different,
    };
    this.#machine.follow(this.#descriptor);
  }

  get descriptor(): RangeDescriptor {
    return this.#descriptor;
  }

  get transactions(): RangeTransactions {
    return this.#machine.transactions;
  }

  /** The outcome of each mutation, by the position of its op. */
  apply(add: (command: CommandBuilder) => void): Promise<Map<number, MutationOutcome | 'applied'>> {
    return this.applyBytes(this.encode(add));
  }

  /** The next command. */
  encode(add: (command: CommandBuilder) => void): Uint8Array {
    const builder = new CommandBuilder().begin(COMMAND_VERSION_MAX, this.#descriptor.generation);
    add(builder);
    return builder.finish(this.revision, wallMsOfRevision(this.revision + builder.ops - 1));
  }

  async applyBytes(bytes: Uint8Array): Promise<Map<number, MutationOutcome | 'applied'>> {
    const outcomes = new Map<number, MutationOutcome | 'applied'>();
    const command = new CommandReader(bytes);
    const mark = (this.#mark = markAt({ index: this.#mark.index + 1, term: 1 }, this.#mark, command));
    const effect = effectOf(command, this.#descriptor);
    await this.#machine.apply(
      command,
      mark,
      {
        applied: (op) => outcomes.set(op, 'applied'),
        settled: (op, outcome) => outcomes.set(op, outcome),
      },
      effect,
    );
    this.#descriptor = effect.descriptor ?? this.#descriptor;
    this.#machine.follow(this.#descriptor);
    this.revision = command.lastRevision + 100;
    return outcomes;
  }

  async drop(keyspace: number, start = '', limit = 0): Promise<MutationOutcome | 'applied' | undefined> {
    const end = dataKey(keyspace + 1, EMPTY_BYTES);
    const outcomes = await this.apply((command) => command.dropKeyspace(keyspace, utf8(start), end, limit));
    return outcomes.get(0);
  }

  async keys(keyspace: number): Promise<readonly string[]> {
    const keys: string[] = [];
    const interval = { start: dataKey(keyspace, EMPTY_BYTES), end: dataKey(keyspace + 1, EMPTY_BYTES) };
    for await (const { key } of this.tree.scan(interval)) {
      keys.push(new TextDecoder().decode(decodeUserKey(key)));
    }
    return keys;
  }
}

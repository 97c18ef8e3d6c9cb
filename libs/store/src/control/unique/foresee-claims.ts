import type { Tree } from '@holdfast/lsm';
import type { ErrorCode } from '@holdfast/wire';
import { CommandBuilder } from '../../log/commands/command-builder.ts';
import { CommandOverlay } from '../../range/state/writes/command-overlay.ts';
import { CommandReader } from '../../log/commands/command-reader.ts';
import { decide } from '../../range/state/writes/decide.ts';
import { DocumentWork } from '../../range/state/writes/document-work.ts';
import type { NodeContext } from '../../base/node-context.ts';
import { VERDICT_CODE } from '../../range/state/writes/outcome.ts';
import { comparesRows, withRowsCompared } from '../../range/state/writes/row-checks.ts';
import { hasSucceeded, readUnit } from '../../range/state/writes/atomic-mutation.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { isWrittenIn } from '../../range/state/transactions/later-writes.ts';
import { hasIntervals, listSpans } from '../transactions/partition.ts';
import { type UsedKeys, usedKeys, widen } from '../../range/state/transactions/used-keys.ts';
import { type ClaimChanges, NO_CLAIMS } from '../../range/state/unique/claim.ts';
import { computeClaims } from '../../range/state/unique/unique-rows.ts';

export interface ForeseenClaims {
  /** The list of steps that will be performed. */
  readonly succeeded: boolean;
  readonly changes: ClaimChanges;
  /** Why the write will be refused whatever its claims are; undefined: it will be applied. */
  readonly refusal: ErrorCode | undefined;
  /** The keys and intervals whose state has determined the list of steps. */
  readonly checked: UsedKeys;
}

/**
 * What a write will change about claims, if it is applied to the current state of its leader.
 * @param addUnit adds the write to a command
 */
export async function foreseeClaims(
  { tree, pacing }: Pick<NodeContext, 'tree' | 'pacing'>,
  { unique, descriptor, proposals: { version } }: Replica,
  nowMs: number,
  addUnit: (command: CommandBuilder) => void,
): Promise<ForeseenClaims> {
  const builder = new CommandBuilder();
  addUnit(builder);
  const command = new CommandReader(builder.finish(1, nowMs));
  command.next();
  const read = readUnit(command);
  const state = { tree, revision: undefined, nowMs, descriptor, pacing, version };
  const unit = comparesRows(read) ? await withRowsCompared(state, read) : read;
  const overlay = new CommandOverlay(tree);
  const documents = new DocumentWork(pacing).begin(nowMs, version);
  const { outcome, writes } = await decide(unit, (key) => overlay.live(key, nowMs), false, documents);
  const succeeded = hasSucceeded(unit, outcome);
  const refusal = outcome.verdict === 'applied' ? undefined : VERDICT_CODE[outcome.verdict];
  const changes =
    unique === undefined || refusal !== undefined
      ? NO_CLAIMS
      : await computeClaims(unique, writes, (key) => overlay.live(key, nowMs));
  return {
    succeeded,
    changes,
    refusal,
    checked: widen(usedKeys({ checks: unit.checks, success: [], failure: [] })),
  };
}

/**
 * Whether keys of the deciding range have stayed as they were at a revision. That range takes no locks, so other writes can
 * overtake a transaction while it requests its claims. A log entry notices that by itself, but a refusal has none.
 *
 * @param since the applied revision at a moment when no transaction had locked these keys for writing
 */
export async function isUnchangedSince(
  tree: Pick<Tree, 'iterator'>,
  ranges: Pick<Ranges, 'wake'>,
  replica: Replica,
  used: UsedKeys,
  since: number,
): Promise<boolean> {
  const spans = listSpans(used);
  if (spans.length === 0) return true;
  const isLeader = await new Promise<boolean>((resolve) => {
    replica.read({ minIndex: 0, readable: () => resolve(true), failed: () => resolve(false) });
    ranges.wake(replica);
  });
  if (!isLeader || !hasIntervals(replica.descriptor, spans)) return false;
  if (replica.locks.held.findBlocker(used) !== undefined) return false;
  return !(await isWrittenIn(tree, spans, since, replica.applied.revision));
}

/**
 * A write has the settings that its client knows, from a map that can be seconds old. The node that accepts it decides: if the two
 * differ, it first reads all completed changes (ADR 0025).
 */
import {
  allSteps,
  type DataRequestReader,
  StepKind,
  type Transaction,
  type TransactionStep,
} from '@holdfast/wire';
import type { Catalog } from '../../control/membership/catalog.ts';

type Settings = Pick<Catalog, 'getLimits' | 'getDefaultTtl'>;

/** The time to live of a write of one key according to this node, in milliseconds. */
export function findTtl(reader: DataRequestReader, op: number, keyspaces: Settings): number {
  return (
    (reader.ttlByDefault(op) ? keyspaces.getDefaultTtl(reader.keyspaceId(op)) : undefined) ?? reader.ttlMs(op)
  );
}

/** Whether each step has the default time to live of its keyspace, and each patch the limit that replicas check on its result. */
export function hasSettings(transaction: Transaction, keyspaces: Settings): boolean {
  return allSteps(transaction).every(
    (step) =>
      step.ttlMs === findStepTtl(step, keyspaces) &&
      (step.kind !== StepKind.patch ||
        step.valueBytesMax === (keyspaces.getLimits(step.keyspace)?.valueBytesMax ?? 0)),
  );
}

/** Gives each step the settings that {@link hasSettings} compares. */
export function withSettings({ checks, success, failure }: Transaction, keyspaces: Settings): Transaction {
  const correct = (step: TransactionStep): TransactionStep => ({
    ...step,
    ttlMs: findStepTtl(step, keyspaces),
    valueBytesMax: keyspaces.getLimits(step.keyspace)?.valueBytesMax,
  });
  return { checks, success: success.map(correct), failure: failure.map(correct) };
}

function findStepTtl({ keyspace, ttlMs, ttlByDefault }: TransactionStep, keyspaces: Settings): number {
  return (ttlByDefault === true ? keyspaces.getDefaultTtl(keyspace) : undefined) ?? ttlMs;
}

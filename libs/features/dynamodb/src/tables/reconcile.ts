/**
 * Makes the indexes, the rule for keys and the change logs of a keyspace follow the definition of its table. Any number of gateways can do that at the same
 * time, also with an outdated definition: serials and labels only grow, and nothing is removed that is newer than the definition.
 */
import { hasCode } from '@holdfast/wire';
import { toField } from '../items/row-sources.ts';
import type { Call } from '../requests/call.ts';
import type { Table } from './table.ts';

const INDEX_NAME = /^dynamodb-(\d+)$/;

/** Creates and deletes what differs from the definition. @returns the serials of the indexes that are still being built */
export async function reconcile(call: Call, table: Table): Promise<ReadonlySet<number>> {
  const [building] = await Promise.all([
    call.retrying(() => reconcileIndexes(call, table)),
    call.retrying(() => call.cluster.schemaAdmin.enforceKey(table.keyspace.id, call.remaining)),
    reconcileStreams(call, table),
  ]);
  return building;
}

async function reconcileIndexes(call: Call, { keyspace, definition }: Table): Promise<ReadonlySet<number>> {
  const { indexes } = call.cluster;
  const { ttl, nextSerial } = definition;
  const wanted = new Map(definition.indexes.map(({ serial, key }) => [serial, key.map(toField)]));
  if (ttl !== undefined) wanted.set(ttl.serial, [toField({ name: ttl.attribute, type: 'N' })]);
  const building = new Set<number>();
  if (nextSerial === 1) return building;
  for (const { name, state } of await indexes.list(keyspace.id, call.remaining)) {
    const serial = Number(INDEX_NAME.exec(name)?.[1]);
    if (wanted.delete(serial)) {
      if (state === 'building') building.add(serial);
    } else if (serial < nextSerial && state !== 'dropping') {
      await indexes.delete(keyspace.id, name, call.remaining).catch((error: unknown) => {
        if (!hasCode(error, 'HF_INDEX_NOT_FOUND')) throw error;
      });
    }
  }
  for (const [serial, fields] of wanted) {
    const { state } = await indexes.create(keyspace.id, `dynamodb-${serial}`, fields, call.remaining);
    if (state === 'building') building.add(serial);
  }
  return building;
}

/**
 * Opens and ends the change logs of a table. A gateway can fail after it has changed the definition. Whoever shows a stream
 * calls this first, so it has all later writes.
 */
export function reconcileStreams(call: Call, table: Table): Promise<void> {
  return call.retrying(() => reconcileLogs(call, table));
}

async function reconcileLogs(call: Call, { keyspace, definition: { streams } }: Table): Promise<void> {
  if (streams.length === 0) return;
  const { changeLogs } = call.cluster;
  const logs = await changeLogs.list(keyspace.name, call.remaining);
  for (const { name, state } of logs) {
    const log = { keyspace: keyspace.name, name };
    const isDisabled = streams.some(({ label, isEnabled }) => label === name && !isEnabled);
    if (name < streams[0].label) await changeLogs.delete(log, call.remaining);
    else if (isDisabled && state === 'running') await changeLogs.end(log, call.remaining);
  }
  for (const { label, isEnabled, owner } of streams) {
    if (isEnabled && !logs.some(({ name }) => name === label))
      await changeLogs.open({ keyspace: keyspace.name, name: label }, { ...call.remaining, owner });
  }
}

/** Reads a table, whose stream counts as disabled if its change log has failed. A new stream can then be enabled. */
export async function readWithStreamState(call: Call, name: string): Promise<Table> {
  const table = await call.read(name);
  if (table.enabledStream === undefined) return table;
  const log = { keyspace: table.keyspace.name, name: table.enabledStream.label };
  const info = await call.retrying(() => call.cluster.changeLogs.get(log, call.remaining));
  return info?.state === 'failed' ? table.withoutStream() : table;
}

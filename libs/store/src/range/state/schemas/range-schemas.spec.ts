import { encodeSchemaJson } from '@holdfast/catalog';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SCHEMA_BYTES_MAX } from '@holdfast/schema';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { AppliedRange } from '../../../../testing/applied-range.ts';
import { dataKey } from '../../../base/tree-keys.ts';
import { MutationKind } from '../../../log/commands/command.ts';
import { RANGE_SCHEMA_BYTES_MAX } from '../descriptor-limits.ts';
import { readDescriptor } from '../descriptor-marks.ts';
import { joinSchemas, schemasWithin } from './range-schemas.ts';

const openTree = (): Promise<Tree> => Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/t' });

async function change(
  range: AppliedRange,
  keyspace: number,
  version: number,
  schema?: object,
): Promise<unknown> {
  const value = encodeSchemaJson({ version, definition: schema && { text: JSON.stringify(schema) } });
  const outcomes = await range.apply((command) =>
    command.write(MutationKind.schema, keyspace, EMPTY_BYTES, value),
  );
  return outcomes.get(0);
}

function put(range: AppliedRange, keyspace: number, json: string): Promise<unknown> {
  return range.apply((command) => command.put(keyspace, utf8(json), utf8('application/json'), utf8(json), 0));
}

it('ignores a delayed change of a schema, also after its removal', async () => {
  const range = new AppliedRange(await openTree());
  await change(range, 5, 20, { minimum: 2 });
  await change(range, 5, 10, { minimum: 0 });
  for (const json of ['1', '2']) await put(range, 5, json);
  await change(range, 5, 30);
  await change(range, 5, 20, { minimum: 2 });
  await put(range, 5, '0');
  expect(await range.keys(5)).toEqual(['0', '2']);
});

it('stores each schema in a mark, until its keyspace is deleted', async () => {
  const tree = await openTree();
  const range = new AppliedRange(tree);
  for (const keyspace of [5, 6, 7]) await change(range, keyspace, 1, { const: keyspace });
  await range.drop(5);
  await change(range, 5, 2, {});
  expect(range.descriptor.schemas?.map(({ keyspace }) => keyspace)).toEqual([7, 6]);
  expect(readDescriptor(tree, AppliedRange.id)).toEqual(range.descriptor);
});

it('refuses a schema for which the range has no room, until another one is removed', async () => {
  const large = { title: 'x'.repeat(SCHEMA_BYTES_MAX - 12) };
  const definition = { text: JSON.stringify(large) };
  const length = RANGE_SCHEMA_BYTES_MAX / SCHEMA_BYTES_MAX - 1;
  const schemas = Array.from({ length }, (_, i) => ({ keyspace: 10 + i, version: 1, definition }));
  const range = new AppliedRange(await openTree(), { schemas });
  expect(await change(range, 5, 1, large)).toMatchObject({ verdict: 'too-many-schemas' });
  await change(range, 10, 2);
  expect(await change(range, 5, 1, large)).toMatchObject({ verdict: 'applied' });
});

it('gives each half of a split its own schemas, and a merge the later version', () => {
  const at = (version: number, ...keyspaces: number[]) =>
    keyspaces.map((keyspace) => ({ keyspace, version }));
  const bounds = { start: dataKey(6, utf8('m')), end: dataKey(8, EMPTY_BYTES) };
  expect(schemasWithin(at(1, 5, 6, 7, 8), bounds)).toEqual(at(1, 6, 7));
  expect(joinSchemas(at(2, 5, 6), at(1, 6, 7, 8), (id) => id === 8)).toEqual([...at(2, 5, 6), ...at(1, 7)]);
  expect(joinSchemas(at(1, 6), at(2, 6), () => false)).toEqual(at(2, 6));
});

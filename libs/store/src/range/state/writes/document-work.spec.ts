import { concatBytes, EMPTY_BYTES, utf8 } from '@holdfast/io';

import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import {
  encodeSequencedKey,
  FINGERPRINT_BYTES,
  PatchFlag,
  SESSION_ID_BYTES,
  VALUE_BYTES_MAX,
} from '@holdfast/wire';
import { expect, it } from 'vitest';
import { AppliedRange } from '../../../../testing/applied-range.ts';
import type { CommandBuilder } from '../../../log/commands/command-builder.ts';
import { ConditionKind } from '../../../log/commands/command.ts';

const openTree = (): Promise<Tree> => Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
const KEYSPACE = 2;
const JSON_TYPE = utf8('application/json');

function patch(command: CommandBuilder, key: string, text: string): void {
  command.transaction(0, 1, 0);
  const given = { contentType: JSON_TYPE, value: utf8(text), expiresAtMs: 0 };
  command.patch(KEYSPACE, utf8(key), given, PatchFlag.creates, VALUE_BYTES_MAX);
}

async function verdicts(
  range: AppliedRange,
  add: (command: CommandBuilder) => void,
): Promise<readonly string[]> {
  return [...(await range.apply(add)).values()].map((outcome) =>
    outcome === 'applied' ? outcome : outcome.verdict,
  );
}

it('a command postpones patches after its share of work, and lets other work run meanwhile', async () => {
  const range = new AppliedRange(await openTree());
  await range.apply((command) =>
    command.put(KEYSPACE, utf8('large'), JSON_TYPE, utf8(`{"a":"${'x'.repeat(700_000)}"}`), 0),
  );
  const applied = await verdicts(range, (command) => {
    for (const key of ['large', 'large', 'large', 'small']) patch(command, key, '{"b":1}');
    command.put(KEYSPACE, utf8('put'), EMPTY_BYTES, EMPTY_BYTES, 0);
  });
  expect(applied).toEqual(['applied', 'applied', 'postponed', 'postponed', 'applied']);
  expect(range.turns).toBeGreaterThan(0);
  expect(await range.keys(KEYSPACE)).toEqual(['large', 'put']);
  expect(await verdicts(range, (command) => patch(command, 'small', '{}'))).toEqual(['applied']);
});

it('a client session answers the repetitions of a patch and of a refused one', async () => {
  const range = new AppliedRange(await openTree());
  const send = async (sequence: number, text: string): Promise<unknown> => {
    const outcomes = await range.apply((command) => {
      command.idempotencyKey(
        encodeSequencedKey(new Uint8Array(SESSION_ID_BYTES), sequence, 0),
        EMPTY_BYTES,
        2 ** 45,
      );
      patch(command, 'key', text);
    });
    return outcomes.get(1);
  };
  await send(0, '{}');
  const { revision } = (await send(1, '{}')) as { readonly revision: number };
  await send(2, '{');
  expect([await send(0, '{}'), await send(1, '{}'), await send(2, '{}')]).toMatchObject([
    { verdict: 'applied', replayed: true, existed: false },
    { verdict: 'applied', replayed: true, existed: true, revision, payload: EMPTY_BYTES },
    { verdict: 'malformed', replayed: true },
  ]);
});

it('invalid patches, documents and conditions in the log refuse only their own transaction', async () => {
  const range = new AppliedRange(await openTree());
  const conditions = [
    Uint8Array.of(0xff),
    utf8('[6,[],["comparison","="]]'),
    utf8('[6,["{"],["constant",0]]'),
    utf8('[6,[],["comparison","=",["path",["a"]],1]]'),
  ].map((program) => concatBytes([new Uint8Array(FINGERPRINT_BYTES), program]));
  const applied = await verdicts(range, (command) => {
    command.put(KEYSPACE, utf8('broken'), JSON_TYPE, utf8('{"a":['), 0);
    patch(command, 'broken', '{}');
    patch(command, 'other', '{"a"');
    for (const condition of conditions) {
      command.transaction(1, 0, 0);
      command.check(KEYSPACE, utf8('broken'), ConditionKind.matches, 0, condition, true);
    }
  });
  const invalid = 'invalid-condition';
  expect(applied).toEqual([
    'applied',
    'inapplicable',
    'malformed',
    invalid,
    invalid,
    invalid,
    'condition-failed',
  ]);
});

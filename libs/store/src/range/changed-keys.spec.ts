import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { type Entry, EntryKind } from '@holdfast/raft';
import { expect, it } from 'vitest';
import { dataKey } from '../base/tree-keys.ts';
import { CommandBuilder } from '../log/commands/command-builder.ts';
import { ConditionKind } from '../log/commands/command.ts';
import { mayChange } from './changed-keys.ts';

const TIME_MS = 1000;
const keys = (...names: string[]): Uint8Array[] => names.map((name) => dataKey(2, utf8(name)));

function toEntry(add: (command: CommandBuilder) => void): Entry {
  const command = new CommandBuilder();
  add(command);
  return { index: 1, term: 1, kind: EntryKind.normal, data: command.finish(1, TIME_MS) };
}

const TRANSACTION = toEntry((command) => {
  command.transaction(1, 1, 1);
  command.check(2, utf8('checked'), ConditionKind.absent, 0, EMPTY_BYTES);
  command.put(2, utf8('put'), EMPTY_BYTES, EMPTY_BYTES, 0);
  command.delete(2, utf8('deleted'));
});

it('a transaction may change the keys that either list writes, and no others', () => {
  expect(mayChange(TRANSACTION, keys('checked', 'other'), TIME_MS)).toBe(false);
  expect(mayChange(TRANSACTION, keys('other', 'put'), TIME_MS)).toBe(true);
  expect(mayChange(TRANSACTION, keys('deleted'), TIME_MS)).toBe(true);
});

it('an entry with a later time may have seen any key expire', () => {
  expect(mayChange(TRANSACTION, keys('other'), TIME_MS - 1)).toBe(true);
});

it('the deletion of an interval may change any key', () => {
  const entry = toEntry((command) => command.deleteRange(2, utf8('a'), keys('z')[0], 10));
  expect(mayChange(entry, keys('other'), TIME_MS)).toBe(true);
});

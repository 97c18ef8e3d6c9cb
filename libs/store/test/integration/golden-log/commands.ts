/** Builds the commands of new cases, with the compiler of the current release. */
import { encodeSchemaJson } from '@holdfast/catalog';
import {
  ANSWER_PROGRAM,
  type Change,
  CHANGE_PROGRAM,
  Compiler,
  compileRowQuery,
  createDocumentBudget,
  encodeRowFilter,
  FieldList,
  type Row,
  RowOrder,
  RowView,
  toGuard,
} from '@holdfast/expression';
import { assert, concatBytes, EMPTY_BYTES, rangeId, utf8 } from '@holdfast/io';
import {
  bindStatement,
  compileIndexCondition,
  compileWithSchema,
  type KeyspaceSchema,
  NO_SCHEMA,
  parseQuery,
  planStatement,
  toFieldTypes,
} from '@holdfast/query';
import { createDefinition, type KeySchema } from '@holdfast/schema';
import {
  ANSWER_DIGEST_BYTES,
  encodeSeenAnswer,
  encodeSeenMatches,
  encodeStatementStep,
  FINGERPRINT_BYTES,
  PatchFlag,
  RowBlockBuilder,
  VALUE_BYTES_MAX,
} from '@holdfast/wire';
import { COMMAND_VERSION_MAX } from '../../../src/base/format-version.ts';
import { dataKey } from '../../../src/base/tree-keys.ts';
import type { CommandBuilder } from '../../../src/log/commands/command-builder.ts';
import { ConditionKind, MutationKind, Resolution } from '../../../src/log/commands/command.ts';
import { encodeIndexChange, type IndexChange } from '../../../src/range/state/indexes/index-change.ts';
import {
  encodeOutcomes,
  encodePrepareHead,
  type MemberHead,
  type MemberOutcome,
} from '../../../src/range/state/transactions/group-members.ts';
import { encodeTransactionId } from '../../../src/range/state/transactions/transaction-id.ts';
import { encodeVotes, NO_STEPS } from '../../../src/range/state/transactions/votes.ts';
import { AppliedRange } from '../../../testing/applied-range.ts';
import { decodeFields } from '../../../testing/index-fields.ts';
import { KEYSPACE } from './golden-log.ts';

export type Command = readonly [source: string, add: (command: CommandBuilder) => void];

const JSON_TYPE = 'application/json';
/** The fields `t` and `u`, and the elements of `ts`, are declared as times. */
const SCHEMA: KeyspaceSchema = {
  ...NO_SCHEMA,
  findType: ([name, ...rest]) =>
    name === 'ts'
      ? rest.length === 1
        ? 'time'
        : 'time[]'
      : name === 't' || name === 'u'
        ? 'time'
        : undefined,
};
const TYPES = toFieldTypes(() => SCHEMA);

/** The keys of a list are its positions. */
export function put(
  rows: readonly string[] | Readonly<Record<string, string>>,
  contentType = JSON_TYPE,
  expiresAtMs = 0,
): Command {
  return [
    'put',
    (command) => {
      for (const [key, value] of Object.entries(rows))
        command.put(KEYSPACE, utf8(key), utf8(contentType), utf8(value), expiresAtMs);
    },
  ];
}

function addPatch(
  command: CommandBuilder,
  key: string,
  value: Uint8Array,
  flags: number,
  bytesMax = VALUE_BYTES_MAX,
): void {
  command.patch(
    KEYSPACE,
    utf8(key),
    { contentType: utf8(JSON_TYPE), value, expiresAtMs: 0 },
    flags,
    bytesMax,
  );
}

/** One transaction for each key. */
export function patch(text: string, keys: readonly string[], flags = 0, bytesMax?: number): Command {
  return [
    text.slice(0, 200),
    (command) => {
      for (const key of keys) {
        command.transaction(0, 1, 0);
        addPatch(command, key, utf8(text), flags, bytesMax);
      }
    },
  ];
}

function compile(text: string): ReturnType<typeof compileWithSchema> {
  return compileWithSchema({ text, parameters: [] }, 'k', SCHEMA);
}

/** Text that begins with a bracket is a program already, for what no SQL compiles to. */
function isProgram(text: string): boolean {
  return text.startsWith('[');
}

/** For each key, a transaction that increments its counter if the condition is true. */
export function condition(text: string, keys: readonly string[]): Command {
  return [
    text,
    (command) => {
      const value = concatBytes([
        new Uint8Array(FINGERPRINT_BYTES),
        isProgram(text) ? utf8(text) : compile(text).program,
      ]);
      for (const key of keys) {
        command.transaction(1, 1, 0);
        command.check(KEYSPACE, utf8(key), ConditionKind.matches, 0, value);
        command.increment(KEYSPACE, utf8(`matched ${key}`), 1);
      }
    },
  ];
}

function plan(text: string): ReturnType<typeof planStatement> {
  return planStatement(
    text,
    bindStatement(parseQuery(text), { parameters: [], nowMs: 0, types: TYPES }).statement,
  );
}

function compileChange(text: string): Change {
  const { change } = plan(text);
  assert(change !== undefined, 'ranges can evaluate the statement');
  return change;
}

/** One transaction for all keys. @param guard its bytes, or the document whose position in the order the row must have */
export function statement(
  text: string,
  keys: readonly string[],
  guard: Uint8Array | string = EMPTY_BYTES,
): Command {
  return [
    text,
    (command) => {
      const program = isProgram(text)
        ? utf8(text)
        : CHANGE_PROGRAM.encode(text.split('; ').map(compileChange));
      const returned = text.startsWith('DELETE') ? PatchFlag.returnsOld : PatchFlag.returnsNew;
      command.transaction(0, keys.length, 0);
      for (const [i, key] of keys.entries()) {
        const step = encodeStatementStep({
          guard: typeof guard === 'string' ? computeGuard(compileChange(text), key, utf8(guard)) : guard,
          statement: i === 0 ? program : EMPTY_BYTES,
        });
        addPatch(command, key, step, PatchFlag.statement | PatchFlag.keepsExpiry | returned);
      }
    },
  ];
}

function computeGuard(change: Change, key: string, bytes: Uint8Array): Uint8Array {
  assert(change.kind !== 'upsert', 'the statement has an order');
  const fields = new FieldList();
  const order = new RowOrder(new Compiler(fields), change.orderBy);
  const view = new RowView(fields);
  view.load(toRow(key, bytes));
  return toGuard(order.of(view));
}

function toRow(key: string, bytes: Uint8Array): Row {
  const place = { bytes, start: 0, end: bytes.length, epoch: 0 };
  return { key: utf8(key), revision: 1, contentType: JSON_TYPE, expiresAtMs: 0, ...place };
}

/** A transaction that requires a condition to select `count` rows, none of which is newer than the revision. The defaults fit `t = u`. */
export function readCheck(
  text: string,
  count: number,
  options: {
    revision?: number;
    index?: number;
    firstKey?: string;
    reads?: number;
    keyspace?: number;
    newestRevision?: number;
  } = {},
): Command {
  const { revision = 100, index, firstKey, reads = 10, keyspace = KEYSPACE, newestRevision = 14 } = options;
  return [
    `${count} rows have ${text} ${JSON.stringify(options)}`,
    (command) => {
      const filter = isProgram(text) ? utf8(text) : encodeRowFilter(compile(text).expression);
      const spans = [{ index, start: EMPTY_BYTES, end: Uint8Array.of(0xff) }];
      command.transaction(1, 1, 0);
      command.check(
        KEYSPACE,
        utf8(firstKey ?? ''),
        ConditionKind.sameMatches,
        revision,
        encodeSeenMatches({ keyspace, count, reads, newestRevision, endKey: EMPTY_BYTES, filter, spans }),
      );
      command.increment(KEYSPACE + 1, utf8('commits'), 1);
    },
  ];
}

/**
 * For each of six keys, a transaction that requires the answer that a SELECT has for a document.
 *
 * @param text empty for a check of the revision alone
 */
export function answerCheck(
  text: string,
  document: string | undefined,
  options: { revision?: number; keyspace?: number } = {},
): Command {
  const { revision = 1, keyspace = KEYSPACE } = options;
  return [
    `${text} as for ${document} ${JSON.stringify(options)}`,
    (command) => {
      let seen = { program: utf8(text), digest: new Uint8Array(ANSWER_DIGEST_BYTES) as Uint8Array };
      if (text.startsWith('SELECT')) {
        const { where, items } = plan(text).plan;
        const query = { where, items: items.map(({ expression }) => expression) };
        const row = document === undefined ? undefined : toRow('', utf8(document));
        seen = {
          program: ANSWER_PROGRAM.encode(query),
          digest: compileRowQuery(ANSWER_PROGRAM.decode(ANSWER_PROGRAM.encode(query)), COMMAND_VERSION_MAX)(
            row,
            createDocumentBudget('it'),
          ),
        };
      }
      for (const key of '012345') {
        command.transaction(1, 1, 0);
        command.check(
          KEYSPACE,
          utf8(key),
          ConditionKind.sameAnswer,
          revision,
          encodeSeenAnswer({ ...seen, keyspace }),
        );
        command.increment(KEYSPACE + 1, utf8(`held ${key}`), 1);
      }
    },
  ];
}

/** Defines and fills an index. @param fields each after `+` or `-` */
export function createIndex(id: number, fields: readonly string[], text?: string): Command[] {
  const write = (command: CommandBuilder, change: IndexChange): void =>
    command.write(MutationKind.index, KEYSPACE, EMPTY_BYTES, encodeIndexChange(change));
  return [
    [
      `index ${id} of ${fields.join()} where ${text ?? 'TRUE'}`,
      (command) => {
        const where = text === undefined ? undefined : compileIndexCondition(text, 'k', TYPES).where;
        write(command, { kind: 'define', id, name: `index-${id}`, fields: decodeFields(fields), where });
      },
    ],
    ['fill', (command) => write(command, { kind: 'fill', id, end: EMPTY_BYTES, rows: 0 })],
  ];
}

export function setSchema(text: string, key?: KeySchema): Command {
  return [
    text,
    (command) =>
      command.write(
        MutationKind.schema,
        KEYSPACE,
        EMPTY_BYTES,
        encodeSchemaJson({ version: 1, definition: { ...createDefinition(text), key } }),
      ),
  ];
}

const GROUP_ID = encodeTransactionId(AppliedRange.id, 1, 1);

/** The part of a group in which each member increments `counter` if `gate` is absent, and otherwise deletes that. */
export function prepareGroup(serial: number, expected: readonly Resolution[]): Command {
  return [
    `prepare group ${serial}, expecting ${expected.join()}`,
    (command) => {
      const members = expected.map((resolution, member) => ({ member, expected: resolution }));
      command.note(MutationKind.prepare, encodeHead(serial, members));
      for (const _ of members) {
        command.transaction(1, 1, 1);
        command.check(KEYSPACE, utf8('gate'), ConditionKind.absent, 0, EMPTY_BYTES);
        command.increment(KEYSPACE, utf8('counter'), 1);
        command.delete(KEYSPACE, utf8('gate'));
      }
    },
  ];
}

/** Prepares a transaction, so that it keeps its locks. */
export function prepareAlone(serial: number, [source, add]: Command): Command {
  return [
    `prepare ${serial}: ${source}`,
    (command) => {
      command.note(MutationKind.prepare, encodeHead(serial, [{ member: 0, expected: Resolution.success }]));
      add(command);
    },
  ];
}

export function resolveGroup(serial: number, outcomes: readonly MemberOutcome[]): Command {
  const id = encodeTransactionId(rangeId(9), 1, serial);
  return [
    `resolve group ${serial} with ${JSON.stringify(outcomes)}`,
    (command) => command.note(MutationKind.resolve, concatBytes([id, encodeOutcomes(outcomes)])),
  ];
}

/** Decides a group whose members increment `decided`, and write one key elsewhere, where all were assumed to succeed. */
export function decideGroup(members: readonly { readonly key: string; readonly fails?: true }[]): Command {
  return [
    `decide ${JSON.stringify(members)}`,
    (command) => {
      for (const [member, { key, fails }] of members.entries()) {
        const other = { key: dataKey(1000, utf8(key)), inSuccess: true, inFailure: false };
        const votes = {
          id: GROUP_ID,
          anchor: dataKey(KEYSPACE, utf8('decided')),
          member,
          isLast: member === members.length - 1,
          failedCheck: fails && 0,
          ownChecks: [],
          success: { ...NO_STEPS, places: [] },
          failure: { ...NO_STEPS, places: [] },
          keys: [{ ...other, assumed: Resolution.success }],
          isOver: false,
        };
        command.note(MutationKind.decide, encodeVotes(votes));
        command.transaction(0, 1, 0);
        command.increment(KEYSPACE, utf8('decided'), 1);
      }
    },
  ];
}

/** A statement under one idempotency key that creates `key`, and returns a result of this size. */
export function createWithResult(key: string, resultBytes: number): Command {
  return [
    `create ${key} with a result of ${resultBytes} bytes`,
    (command) => {
      command.idempotencyKey(utf8('once'), new Uint8Array(FINGERPRINT_BYTES), 2 ** 45, true);
      command.transaction(1, 2, 0);
      command.check(KEYSPACE, utf8(key), ConditionKind.absent, 0, EMPTY_BYTES);
      command.put(KEYSPACE, utf8(key), utf8(JSON_TYPE), utf8('{}'), 0);
      command.write(MutationKind.result, KEYSPACE, utf8('z'), new Uint8Array(resultBytes).fill(0x61));
    },
  ];
}

/** The first of the two checks is optimistic. */
export function createOptimistically(first: string, second: string): Command {
  return [
    `create ${second} unless ${first} exists`,
    (command) => {
      command.idempotencyKey(utf8('once'), new Uint8Array(FINGERPRINT_BYTES), 2 ** 45, false);
      command.transaction(2, 1, 0, 1);
      for (const key of [first, second])
        command.check(KEYSPACE, utf8(key), ConditionKind.absent, 0, EMPTY_BYTES);
      command.put(KEYSPACE, utf8(second), utf8(JSON_TYPE), utf8('{}'), 0);
    },
  ];
}

/** Puts that need no results, under one idempotency key. */
export function load(...keys: readonly string[]): Command {
  return [
    `load ${keys.join()}`,
    (command) => {
      command.idempotencyKey(utf8('once'), new Uint8Array(FINGERPRINT_BYTES), 2 ** 45, false);
      command.transaction(0, keys.length, 0);
      for (const key of keys)
        command.put(KEYSPACE, utf8(key), utf8(JSON_TYPE), utf8('{}'), 0, ConditionKind.none, 0, true);
    },
  ];
}

/** A block of rows with the field `a`, under an idempotency key. */
export function putRows(name: string, rows: Readonly<Record<string, unknown>>, ifAbsent = false): Command {
  return [
    `block ${name} of ${JSON.stringify(rows)}${ifAbsent ? ' if absent' : ''}`,
    (command) => {
      const builder = new RowBlockBuilder(64);
      for (const [key, a] of Object.entries(rows))
        builder.add(utf8(key), utf8(JSON_TYPE), utf8(JSON.stringify({ a })));
      const { block, lastKey } = builder.finish();
      command.idempotencyKey(utf8(name), new Uint8Array(FINGERPRINT_BYTES), 2 ** 45, false);
      command.write(
        MutationKind.putRows,
        KEYSPACE,
        lastKey,
        block,
        ifAbsent ? ConditionKind.absent : ConditionKind.none,
      );
    },
  ];
}

/** A batch of a statement as a block. @param rows each with its revision, and its new field `a`; undefined deletes it */
export function changeRows(
  name: string,
  rows: readonly (readonly [key: string, revision: number, a?: unknown])[],
): Command {
  return [
    `batch ${name} of ${JSON.stringify(rows)}`,
    (command) => {
      const builder = new RowBlockBuilder(64);
      for (const [key, revision, a] of rows)
        builder.add(
          utf8(key),
          utf8(JSON_TYPE),
          a === undefined ? undefined : utf8(JSON.stringify({ a })),
          revision,
        );
      command.idempotencyKey(utf8(name), new Uint8Array(FINGERPRINT_BYTES), 2 ** 45, true);
      const { block } = builder.finish();
      command.write(MutationKind.putRows, KEYSPACE, utf8('z'), block, ConditionKind.revisionEquals, 0, true);
      command.write(MutationKind.result, KEYSPACE, utf8('z'), utf8('saved'));
    },
  ];
}

function encodeHead(serial: number, members: readonly MemberHead[]): Uint8Array {
  const id = encodeTransactionId(rangeId(9), 1, serial);
  return encodePrepareHead({ id, anchor: dataKey(1000, utf8('anchor')), members });
}

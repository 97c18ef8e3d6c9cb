import { pureKernels, utf8 } from '@holdfast/io';
import type { Operation, OpSink, Transport } from '@holdfast/transport';
import { Condition, OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { encodeFieldCondition } from '../bind/field-condition.ts';
import { NO_SCHEMA, type SchemaCatalog } from '../bind/schema-catalog.ts';
import { ConditionCompiler } from './condition-compiler.ts';

const PLACE = { keyspace: 'users', key: utf8('a') };
const condition = (length: number) =>
  encodeFieldCondition({ text: `a = '${'x'.repeat(length)}'`, parameters: [] }, 'users');
const write = (length: number): Operation => ({ kind: OpKind.delete, ...PLACE, where: condition(length) });
const CHECK = { ...PLACE, condition: Condition.matches, value: condition(3000) };
const TRANSACTION: Operation = {
  kind: OpKind.transaction,
  ...PLACE,
  transaction: { checks: Array.from({ length: 30 }, () => CHECK), success: [], failure: [] },
};

/** Each turn of the event loop takes one millisecond. `compiled` has the turn in which each condition was compiled. */
function createCompiler(get: SchemaCatalog['get'] = () => NO_SCHEMA) {
  let turn = 0;
  const compiled: number[] = [];
  const defer = (task: () => void) =>
    setImmediate(() => {
      turn++;
      task();
    });
  const submit = (_: Operation, sink: OpSink): void => sink.done({} as never, 0);
  const inner = {
    deadlineMs: 5000,
    clock: { defer, monotonicMs: () => turn },
    submit,
  } as unknown as Transport;
  const sha256 = (source: Uint8Array) => {
    compiled.push(turn);
    return pureKernels.sha256(source);
  };
  const compiler = new ConditionCompiler(inner, { get, forget: () => undefined }, { sha256 });
  const send = (operation: Operation) =>
    new Promise<number>(
      (resolve, failed) => void compiler.submit(operation, { done: () => resolve(turn), failed }, 0),
    );
  return { send, compiled };
}

it.each([
  ['one transaction', [TRANSACTION]],
  ['writes that have waited for the same schema', Array.from({ length: 30 }, () => write(3000))],
])('compiles the conditions of %s a few per turn of the event loop', async (_, operations) => {
  const { send, compiled } = createCompiler(() => Promise.resolve(NO_SCHEMA));
  await Promise.all(operations.map(send));
  const perTurn = [...new Set(compiled)].map((turn) => compiled.filter((one) => one === turn).length);
  expect(perTurn).toEqual(Array.from({ length: 10 }, () => 3));
});

it('does not delay a short condition behind long ones', async () => {
  const [long, short] = await Promise.all([TRANSACTION, write(10)].map(createCompiler().send));
  expect(long).toBeGreaterThan(0);
  expect(short).toBe(0);
});

it('stops compiling at the deadline', async () => {
  const { send, compiled } = createCompiler();
  await expect(send({ ...TRANSACTION, deadlineMs: 3 })).rejects.toMatchObject({
    code: 'HF_DEADLINE_EXCEEDED',
    outcome: 'not_applied',
  });
  expect(compiled).toHaveLength(6);
});

import { EMPTY_BYTES, rangeId, utf8 } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { OpKind, readOperationRecord, REVISION_EPOCH_MS, RECORD_PAYLOAD_BYTES_MAX } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import { COMMAND_VERSION_MAX } from '../../../base/format-version.ts';
import { dataKey, encodeRecordKey } from '../../../base/tree-keys.ts';
import { CommandBuilder } from '../../../log/commands/command-builder.ts';
import { CommandReader } from '../../../log/commands/command-reader.ts';
import { recordsIn } from './idempotency-record.ts';
import { StateMachine } from '../state-machine.ts';
import { readStoredValue } from '../../../base/stored-value.ts';

const RANGE = rangeId(2);
const NAME = 'op-1';
const EXPIRES_MS = REVISION_EPOCH_MS + 60_000;

describe('the record of a write that happens once', () => {
  let tree: Tree;
  let machine: StateMachine;
  let index: number;
  beforeEach(async () => {
    tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
    machine = new StateMachine(tree, RANGE);
    index = 0;
    return () => tree.close();
  });

  /** The reported outcome of one mutation. @param id tells fingerprints apart @param name its idempotency key */
  async function once(
    id: number,
    add: (builder: CommandBuilder) => void,
    name = NAME,
  ): Promise<readonly string[]> {
    const builder = new CommandBuilder();
    builder.idempotencyKey(utf8(name), new Uint8Array(16).fill(id), EXPIRES_MS);
    add(builder);
    const heard: string[] = [];
    const reader = new CommandReader(builder.finish(++index * 10));
    const mark = {
      index,
      term: 1,
      revision: reader.lastRevision,
      commandVersion: COMMAND_VERSION_MAX,
      timeMs: 0,
    };
    await machine.apply(reader, mark, {
      applied: () => undefined,
      settled: (_op, { verdict, counter, replayed }) => heard.push(`${verdict} ${counter} ${replayed}`),
    });
    return heard;
  }
  const increment = (builder: CommandBuilder): void => builder.increment(1, utf8('n'), 5);
  const recorded = async (name = NAME) => {
    const found = await tree.get(encodeRecordKey(RANGE, utf8(name)));
    return readOperationRecord(recordsIn(found!.value)[0]);
  };
  const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
  const keys = async (): Promise<readonly string[]> =>
    (await recorded()).keys.map(({ keyspace, key, endKey }) => `${keyspace} ${text(key)} ${text(endKey)}`);

  it('names the keyspace and key of its write, and every key of a transaction once', async () => {
    await once(1, increment);
    expect(await keys()).toEqual(['1 n ']);
    expect(await recorded()).toMatchObject({ kind: OpKind.increment, counter: 5, expiresAtMs: EXPIRES_MS });
  });

  it('names every key of a transaction once, checks among them, the first one first', async () => {
    await once(1, (builder) => {
      builder.transaction(1, 3, 1);
      builder.check(1, utf8('c'), 1, 0, EMPTY_BYTES);
      builder.put(1, utf8('a'), EMPTY_BYTES, utf8('1'), 0);
      builder.get(1, utf8('a'));
      builder.delete(7, utf8('a'));
      builder.get(1, utf8('b'));
    });
    expect(await keys()).toEqual(['1 c ', '1 a ', '7 a ', '1 b ']);
  });

  it('names the interval of a deletion, open where it goes to the end of the keyspace', async () => {
    await once(1, (builder) => builder.deleteRange(1, utf8('a'), dataKey(1, utf8('m')), 10));
    expect(await keys()).toEqual(['1 a m']);
    const whole = (builder: CommandBuilder): void =>
      builder.deleteRange(1, EMPTY_BYTES, dataKey(2, EMPTY_BYTES), 10);
    await once(1, whole, 'op-2');
    expect((await recorded('op-2')).keys).toEqual([{ keyspace: 1, key: EMPTY_BYTES, endKey: EMPTY_BYTES }]);
  });

  it('answers a repetition, and refuses another request with its key', async () => {
    expect(await once(1, increment)).toEqual(['applied 5 false']);
    expect(await once(1, increment)).toEqual(['applied 5 true']);
    expect(await once(2, increment)).toEqual(['key-reused 0 false']);
  });

  it('does not store a response beyond the limit, but records that the transaction was applied', async () => {
    const large = (builder: CommandBuilder): void => {
      builder.transaction(0, 3, 0);
      builder.put(1, utf8('big'), EMPTY_BYTES, new Uint8Array(RECORD_PAYLOAD_BYTES_MAX), 0);
      builder.increment(1, utf8('n'), 1);
      builder.get(1, utf8('big'));
    };
    expect(await once(1, large)).toEqual(['applied 0 false']);
    expect(await once(1, large)).toEqual(['answer-not-kept 0 true']);
    expect((await recorded()).payload).toEqual(EMPTY_BYTES);
    const counter = await tree.get(dataKey(1, utf8('n')));
    expect(text(readStoredValue(counter!.value).value)).toBe('1');
  });
});

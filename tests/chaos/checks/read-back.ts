import { type Client, text } from '@holdfast/client';
import { until } from '@holdfast/launcher';
import { appendKeys, parseMarks } from '../workloads/append-worker.ts';
import { registerKeys, rowKeys } from '../workloads/register-worker.ts';
import { ROW_INDEX, RowAccess } from '../workloads/row-access.ts';
import { ClientAccess } from '../workloads/client-access.ts';
import { listSet, setPrefixes, WrongValue } from '../workloads/set-worker.ts';
import type { Histories } from '../workloads/workload.ts';

const DEADLINE_MS = 2_000;
/** For one key or set, with all repetitions. */
const READ_MS_MAX = 20_000;
/** Names the reader in the history: no worker has this id, whatever it was renamed to. */
const READER = -1;

/** What the keys hold after the end. */
export interface FinalState {
  readonly lists: ReadonlyMap<string, readonly string[]>;
  readonly sets: ReadonlyMap<string, readonly string[]>;
}

/**
 * Reads every key of a run, strongly. Reads of registers join their history: what they show must follow from it.
 *
 * @throws DeadlineError when a read does not succeed in a healed cluster; WrongValue.
 */
export async function readBack(client: Client, epochs: number, { register }: Histories): Promise<FinalState> {
  const keyspace = client.keyspace('default', text);
  const texts = new ClientAccess(client, DEADLINE_MS, 'strong');
  const [rows, found] = [false, true].map((byQuery) => new RowAccess(client, DEADLINE_MS, byQuery));
  const lists = new Map<string, readonly string[]>();
  const sets = new Map<string, readonly string[]>();
  for (let epoch = 0; epoch < epochs; epoch++) {
    const registers = [
      ...registerKeys(epoch).map((key) => [key, texts] as const),
      ...rowKeys(epoch).flatMap((key) => [[key, rows] as const, [key, found] as const]),
    ];
    for (const [key, access] of registers) {
      await until(`${key} is read`, READ_MS_MAX, async () => {
        const recorded = register.invoke(READER, key, { kind: 'get' });
        try {
          register.ok(recorded, await access.get(key));
          return true;
        } catch (error) {
          register.fail(recorded);
          throw error;
        }
      });
    }
    for (const key of appendKeys(epoch)) {
      const read = async (): Promise<readonly string[]> =>
        parseMarks((await keyspace.get(key, { deadlineMs: DEADLINE_MS }))?.value);
      lists.set(key, await until(`${key} is read`, READ_MS_MAX, read));
    }
    for (const prefix of setPrefixes(epoch)) {
      const list = async (): Promise<readonly string[] | WrongValue> => {
        try {
          return await listSet(keyspace, prefix, DEADLINE_MS);
        } catch (error) {
          if (error instanceof WrongValue) return error;
          throw error;
        }
      };
      const keys = await until(`${prefix} is listed`, READ_MS_MAX, list);
      if (keys instanceof WrongValue) throw keys;
      sets.set(prefix, keys);
    }
  }
  return { lists, sets };
}

/** What an index and its rows disagree about. @throws DeadlineError when they cannot be compared in a healed cluster */
export async function indexProblems(client: Client): Promise<readonly string[]> {
  const { missing, foreign } = await until('the index is compared with its rows', READ_MS_MAX, () =>
    client.indexes.verify('default', ROW_INDEX),
  );
  return [
    ...missing.map((key) => `index ${ROW_INDEX}: the row ${key} lacks an entry`),
    ...foreign.map((key) => `index ${ROW_INDEX}: an entry names ${key} without right`),
  ];
}

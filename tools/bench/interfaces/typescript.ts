import type { Client, Queue } from '@holdfast/client';
import {
  type Calls,
  countCallers,
  createRow,
  DOCUMENTS,
  expectCount,
  INDEX,
  listWrittenKeys,
  MESSAGES_MAX,
  ROWS,
  selectByIndex,
  SMALL,
  toDocumentKey,
  toLockName,
  toOwner,
  toRowKey,
} from './features.ts';

const RETENTION_MS = 3_600_000;
const WAIT_MS = 20_000;

/** Creates the keyspaces of all interfaces. @returns a revision from before the rows of `t` */
export async function prepareKeyspaces(db: Client): Promise<number> {
  for (const name of ['documents', 'fed']) await db.keyspaces.create(name);
  await db.keyspaces.create('t', { retentionMs: RETENTION_MS });
  await db.query(INDEX);
  await db.keyspace('fed').feeds.put('all', { queue: 'events' });
  for (const [bytes, document] of DOCUMENTS)
    for (let caller = 0; caller < countCallers('put', bytes); caller++)
      await db.keyspace('documents').set(toDocumentKey(bytes, caller), document);
  const { revision } = await db.keyspace('t').delete('none');
  // A watch gets the rows of one transaction together, so the first is written alone.
  await db.keyspace('t').set(toRowKey(0), createRow(0));
  await db
    .keyspace('t')
    .setMany(Array.from({ length: ROWS - 1 }, (_, i) => [toRowKey(i + 1), createRow(i + 1)]));
  return revision;
}

export function createClientCalls(db: Client, from: number): Calls {
  const [documents, t, fed] = ['documents', 't', 'fed'].map((name) => db.keyspace(name));
  return {
    // The cheapest way to read what a backup copies.
    async backup() {
      for (const { name } of await db.keyspaces.list())
        await Array.fromAsync(db.keyspace(name).scan({ prefix: '' }));
    },
    get: async (bytes, caller) =>
      expectCount((await documents.get(toDocumentKey(bytes, caller)))?.value ? 1 : 0, 1),
    put: (bytes, caller) => documents.set(toDocumentKey(bytes, caller), DOCUMENTS.get(bytes)),
    patch: (bytes, caller) =>
      documents.patch(toDocumentKey(bytes, caller), [{ op: 'increment', path: '/n', value: 1 }]),
    async listing(limit, caller) {
      const rows = await Array.fromAsync(t.scan({ start: toRowKey(caller), limit }), ({ value }) => value);
      expectCount(rows.length, limit);
    },
    index: async (rows, caller) =>
      expectCount((await db.query(selectByIndex(rows), [toOwner(caller)])).length, rows),
    async transaction(puts, caller) {
      const atomic = documents.atomic().check(`absent-${caller}`, { exists: false });
      for (const key of listWrittenKeys(puts, caller)) atomic.set(key, SMALL);
      expectCount(Number((await atomic.commit()).committed), 1);
    },
    async queue(messages, caller) {
      const queue = db.queue(`queue-${caller}`);
      await queue.enqueueMany(Array.from({ length: messages }, () => ({ body: SMALL })));
      await drain(queue, messages);
    },
    lock: async (contenders, caller) => (await db.lock(toLockName(contenders, caller))).release(),
    async watch(changes) {
      let count = 0;
      for await (const _ of t.watch({ from, end: toRowKey(changes) })) if (++count === changes) break;
    },
    async feed(changes) {
      await fed.setMany(listWrittenKeys(changes, 0).map((key) => [key, SMALL]));
      await drain(fed.queue('events'), changes);
    },
  };
}

async function drain(queue: Queue<unknown>, messages: number): Promise<void> {
  for (let left = messages; left > 0;) {
    const received = await queue.receive({ maxMessages: Math.min(left, MESSAGES_MAX), waitMs: WAIT_MS });
    await Promise.all(received.map((message) => message.acknowledge()));
    left -= received.length;
  }
}

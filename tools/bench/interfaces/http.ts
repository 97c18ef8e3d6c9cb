import { httpRequest } from '../harness/load/http-connection.ts';
import { ROOT_KEY } from '../harness/systems/cluster-id.ts';
import { type Connections, UNIQUE } from './connections.ts';
import {
  type Calls,
  DOCUMENTS,
  expectCount,
  listWrittenKeys,
  MESSAGES_MAX,
  selectByIndex,
  SMALL,
  toDocumentKey,
  toLockName,
  toOwner,
  toRowKey,
} from './features.ts';

const PAGE_ROWS = 1000;
const WAIT_MS = 20_000;
const AUTHORIZATION = { Authorization: `Bearer ${ROOT_KEY}` };
/** Writes can be retried, as those of the clients can. */
const ONCE = { 'Idempotency-Key': UNIQUE, 'Holdfast-Idempotency-Window': '5m' };

interface Page {
  readonly count: number;
  readonly cursor?: string;
}

/** One request at a time for each caller, as with curl or a generated client. */
export function createHttpCalls(connections: Connections, from: number): Calls {
  /** @param name of the body, if the request is repeated */
  const send = <T>(
    caller: number,
    line: string,
    name?: number | string,
    toBody?: () => unknown,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<T> =>
    connections.send<T>(caller, name === undefined ? undefined : `${line} ${name}`, () => {
      const [method, path] = line.split(' ');
      const all = { ...AUTHORIZATION, ...(toBody && { 'Content-Type': 'application/json' }), ...headers };
      return httpRequest(
        method,
        connections.host,
        `/v1${path}`,
        all,
        Buffer.from(JSON.stringify(toBody?.()) ?? ''),
      );
    });
  const toPath = (bytes: number, caller: number): string =>
    `/keyspaces/documents/keys/${toDocumentKey(bytes, caller)}`;
  const toPuts = (keyspace: string, puts: number, caller: number): object[] =>
    listWrittenKeys(puts, caller).map((key) => ({ op: 'put', keyspace, key, value: SMALL }));
  const drain = async (caller: number, keyspace: string, name: string, count: number): Promise<void> => {
    for (let left = count; left > 0;) {
      const limit = Math.min(left, MESSAGES_MAX);
      const { messages } = await send<{ readonly messages: readonly { readonly receipt: string }[] }>(
        caller,
        `POST /keyspaces/${keyspace}/queues/${name}:receive`,
        limit,
        () => ({ max_messages: limit, wait_ms: WAIT_MS }),
      );
      const acknowledge = messages.map(({ receipt }) => ({ keyspace, name, receipt }));
      await send(caller, 'POST /transactions', undefined, () => ({ acknowledge }));
      left -= messages.length;
    }
  };
  return {
    get: (bytes, caller) => send(caller, `GET ${toPath(bytes, caller)}`, ''),
    put: (bytes, caller) =>
      send(caller, `PUT ${toPath(bytes, caller)}`, '', () => DOCUMENTS.get(bytes), ONCE),
    patch: (bytes, caller) =>
      send(caller, `PATCH ${toPath(bytes, caller)}`, '', () => [{ op: 'increment', path: '/n', value: 1 }], {
        ...ONCE,
        'Content-Type': 'application/json-patch+json',
      }),
    listing: (rows, caller) =>
      readPages(rows, (cursor) => {
        const query = `start=${toRowKey(caller)}&limit=${Math.min(rows, PAGE_ROWS)}`;
        return cursor === undefined
          ? send(caller, `GET /keyspaces/t/keys?${query}`, '')
          : send(caller, `GET /keyspaces/t/keys?${query}&cursor=${cursor}`);
      }),
    index: (rows, caller) =>
      readPages(rows, (cursor) =>
        send(caller, 'POST /query', cursor === undefined ? rows : undefined, () => ({
          query: selectByIndex(rows),
          parameters: [toOwner(caller)],
          cursor,
        })),
      ),
    transaction: (puts, caller) => {
      const checks = [{ keyspace: 'documents', key: `absent-${caller}`, exists: false }];
      return send(
        caller,
        'POST /transactions',
        puts,
        // oxlint-disable-next-line unicorn/no-thenable -- the member of the request
        () => ({ checks, then: toPuts('documents', puts, caller) }),
        ONCE,
      );
    },
    async queue(count, caller) {
      const toBody = (): object => ({ messages: Array.from({ length: count }, () => ({ body: SMALL })) });
      await send(caller, `POST /keyspaces/default/queues/queue-${caller}:enqueue`, count, toBody, ONCE);
      await drain(caller, 'default', `queue-${caller}`, count);
    },
    async lock(contenders, caller) {
      const lock = `POST /keyspaces/default/locks/${toLockName(contenders, caller)}`;
      const { token } = await send<{ readonly token: number }>(caller, `${lock}:acquire`, '', () => ({
        wait_ms: WAIT_MS,
      }));
      await send(caller, `${lock}:release`, undefined, () => ({ token }));
    },
    async watch(changes) {
      const url = `http://${connections.host}/v1/keyspaces/t/watch?from=${from}&end=${toRowKey(changes)}`;
      const { body } = await fetch(url, { headers: AUTHORIZATION });
      let [count, rest, last] = [0, '', ''];
      for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) {
        const events = (rest + text).split('\n\n');
        rest = events.pop() ?? '';
        last = events.at(-1) ?? last;
        if ((count += events.filter((event) => event.includes('event: put')).length) >= changes) return;
      }
      throw new Error(`the watch has ended after ${count} changes: ${last}`);
    },
    async feed(changes, caller) {
      await send(caller, 'POST /batch', changes, () => ({ operations: toPuts('fed', changes, 0) }), ONCE);
      await drain(caller, 'fed', 'events', changes);
    },
  };
}

async function readPages(rows: number, read: (cursor: string | undefined) => Promise<Page>): Promise<void> {
  let page = await read(undefined);
  let { count } = page;
  for (; count < rows && page.cursor !== undefined; count += page.count) page = await read(page.cursor);
  expectCount(Math.min(count, rows), rows);
}

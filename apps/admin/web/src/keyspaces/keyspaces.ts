import { effect, signal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import type { Keyspace as KeyspaceShape } from '@holdfast/transport/http-api';
import { describeError, RequestError } from '../api/request.ts';
import { changes, readAll, readJson, type Resource, useResource } from '../api/resource.ts';
import { caller } from '../api/rights.ts';
import { isRefused } from '../api/session.ts';
import { view } from '../app/address.ts';

const POLL_MS = 10_000;
const SIZE_POLL_MS = 30_000;

/** A keyspace in the response to `GET /v1/keyspaces`. A limit of 0 stands for the default. */
export type Keyspace = KeyspaceShape;

/** An estimate of the rows of a keyspace, and of the bytes of their keys and values. */
export type Size = NonNullable<Keyspace['size']>;

/** Undefined until it is known, and for a caller who cannot read all keys. */
export function useSize(name: string): Size | undefined {
  const path = `v1/gateway/keyspaces/${encodeURIComponent(name)}?settings&sizes=true`;
  return useResource<{ readonly size?: Size }>(path, { pollMs: SIZE_POLL_MS }).data?.size;
}

/** The sizes of one page of the keyspaces, by their ids. */
export function useSizes(after: string, limit: number): ReadonlyMap<number, Size | undefined> {
  const { data } = useResource<{
    readonly keyspaces: readonly { readonly id: number; readonly size?: Size }[];
  }>(`v1/gateway/keyspaces?${new URLSearchParams({ sizes: 'true', after, limit: String(limit) })}`, {
    pollMs: SIZE_POLL_MS,
  });
  return new Map(data?.keyspaces.map(({ id, size }) => [id, size]));
}

/** The keyspaces that the caller can see, by name. */
export const keyspaces = signal<Resource<readonly Keyspace[]>>({});

/** Reads the keyspaces for each view, after each change by this page, and periodically for changes by others. */
export function followKeyspaces(): void {
  const polls = signal(0);
  setInterval(() => document.hidden || isRefused.peek() || polls.value++, POLL_MS);
  effect(() => {
    void [polls.value, changes.value, view.value];
    if (caller.value === undefined) {
      keyspaces.value = {};
      return undefined;
    }
    const abort = new AbortController();
    void readKeyspaces(abort.signal)
      .then(
        (data) => ({ data }),
        // An open form must survive one failed poll.
        (error: unknown) =>
          keyspaces.peek().data === undefined ? { problem: describeError(error) } : keyspaces.peek(),
      )
      .then((next) => abort.signal.aborted || (keyspaces.value = next));
    return () => abort.abort();
  });
}

/**
 * The gateway needs a majority of the nodes to list keyspaces, but leaderless ones work without it. No keyspace can be created or
 * replaced then either, so the copy of any node serves.
 */
async function readLastKnown(error: unknown, abort?: AbortSignal): Promise<readonly Keyspace[]> {
  if (!(error instanceof RequestError) || error.status < 503) throw error;
  return readJson<readonly Keyspace[]>('v1/dashboard/keyspaces', abort).catch(() => {
    throw error;
  });
}

/** Unlike {@link keyspaces}, the result is current. */
export function readKeyspaces(abort?: AbortSignal): Promise<readonly Keyspace[]> {
  return readAll<Keyspace>('v1/gateway/keyspaces', 'keyspaces', abort).catch((error: unknown) =>
    readLastKnown(error, abort),
  );
}

/** A list with the keyspace of this name, if it exists. */
async function readKeyspace(name: string): Promise<readonly Keyspace[]> {
  try {
    return [await readJson<Keyspace>(`v1/gateway/keyspaces/${encodeURIComponent(name)}?settings`)];
  } catch (error) {
    if (error instanceof RequestError && error.code === 'HF_KEYSPACE_NOT_FOUND') return [];
    return (await readLastKnown(error)).filter((one) => one.name === name);
  }
}

/**
 * Checks that the keyspaces with these names are still those of an earlier moment.
 *
 * @throws ReplacedError; RequestError with the outcome `not_applied` if the keyspaces cannot be read
 */
export type KeyspaceCheck = (isNamed: (name: string) => boolean) => Promise<void>;

export class ReplacedError extends RequestError {
  /** The message without its advice. */
  readonly reason: string;

  constructor(name: string) {
    const reason = `The keyspace ${name} has been created, deleted or replaced meanwhile.`;
    super(0, { title: `${reason} If your change still applies, try again.`, outcome: 'not_applied' });
    this.reason = reason;
  }
}

/**
 * Call this when the user begins an action, and its result just before the request. Requests name keyspaces, so they would reach
 * one that has got the name in between, by a restore or by its creation.
 *
 * @param only the one keyspace of the action, if that is known. Reading all takes several requests in a large cluster
 */
export function rememberKeyspaces(only?: string): KeyspaceCheck {
  const read = (): Promise<readonly Keyspace[]> =>
    only === undefined ? readKeyspaces() : readKeyspace(only);
  // The list on the page is some seconds old, so it serves only if there is no current one.
  const shown = keyspaces.peek().data ?? [];
  const seen = read().catch(() => shown);
  return async (isNamed) => {
    const before = await seen;
    const now = await read().catch((error: unknown) => {
      throw new RequestError(0, { title: describeError(error), outcome: 'not_applied' });
    });
    const findId = (list: readonly Keyspace[], name: string): number | undefined =>
      list.find((one) => one.name === name && one.state === 'active')?.id;
    const replaced = [...before, ...now].find(
      ({ name }) => isNamed(name) && findId(before, name) !== findId(now, name),
    );
    if (replaced !== undefined) throw new ReplacedError(replaced.name);
  };
}

/**
 * {@link rememberKeyspaces} for a form. It reports a replacement once, and then remembers the successor, so that the input of the form
 * can still be saved.
 *
 * @param first from an earlier moment than the opening of the form
 */
export function useKeyspaceCheck(only?: string, first?: KeyspaceCheck): KeyspaceCheck {
  const check = useRef(first);
  check.current ??= rememberKeyspaces(only);
  return async (isNamed) => {
    try {
      await check.current?.(isNamed);
    } catch (error) {
      if (error instanceof ReplacedError) {
        check.current = rememberKeyspaces(only);
        changes.value++;
      }
      throw error;
    }
  };
}

/** The keyspaces that are not being deleted. */
export function activeKeyspaces(): readonly Keyspace[] {
  return (keyspaces.value.data ?? []).filter(({ state }) => state === 'active');
}

export function findActive(name: string): Keyspace | undefined {
  return activeKeyspaces().find((one) => one.name === name);
}

/** Whether writes can have conditions. An unknown keyspace counts as strong, so that no condition is left out by mistake. */
export function isStrong(name: string): boolean {
  return (findActive(name)?.replication ?? 'raft') === 'raft';
}

/** How a leaderless keyspace resolves conflicts; undefined for any other keyspace. */
export function findValueKind(name: string): string | undefined {
  const replication = findActive(name)?.replication;
  return typeof replication === 'object' ? replication.values : undefined;
}

/** False for counters and sets, which change only by their own operations. */
export function acceptsPuts(name: string): boolean {
  return !['counter', 'set'].includes(findValueKind(name) ?? '');
}

/** The TTL of values that are written without one; undefined if they do not expire. */
export function defaultTtlMs(name: string): number | undefined {
  const ms = findActive(name)?.default_ttl_ms;
  return ms === 0 ? undefined : ms;
}

/** Undefined for a keyspace that is internal, deleted, or not known yet. */
export function findKeyspace(id: number): Keyspace | undefined {
  return keyspaces.value.data?.find((one) => one.id === id);
}

/** The name of a keyspace by its id, or the id if it has no known name. */
export function keyspaceName(id: number): string {
  return id === 0 ? '(system)' : (findKeyspace(id)?.name ?? `(keyspace ${id})`);
}

import { signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { describeError, request } from './request.ts';
import { isRefused } from './session.ts';

/** A read that takes longer replaces its figures by an error, in milliseconds. */
const READ_MS_MAX = 30_000;

/** Incremented after each change by this page, so that everything on display is read again. */
export const changes = signal(0);

export async function readJson<T>(path: string, abort?: AbortSignal): Promise<T> {
  return (await (await request(path, abort === undefined ? {} : { signal: abort })).json()) as T;
}

/** Most pages of a list that is shown as a whole. */
const PAGES_MAX = 50;

/** Reads all pages of a list with `next` and `after`. @throws Error if it has more than {@link PAGES_MAX} */
export async function readAll<T>(
  path: string,
  member: string,
  abort?: AbortSignal,
  limit = 200,
): Promise<readonly T[]> {
  const items: T[] = [];
  const query = new URLSearchParams({ limit: String(limit) });
  for (let pages = 0; pages < PAGES_MAX; pages++) {
    const page = await readJson<{ next?: string; [member: string]: unknown }>(`${path}?${query}`, abort);
    items.push(...(page[member] as readonly T[]));
    if (page.next === undefined) return items;
    query.set('after', page.next);
  }
  throw new Error(`The list has more than ${items.length} entries. Use the command line.`);
}

/** At most one member is set: figures are never shown next to the error that has made them stale. */
export interface Resource<T> {
  readonly data?: T;
  readonly problem?: string;
}

interface ResourceOptions<T> {
  /** The pause between a response and the next request. Default: no polling. */
  readonly pollMs?: number;
  /** The path is read again when this changes. */
  readonly version?: string;
  /** Default: the JSON of the response. */
  readonly read?: (path: string, abort: AbortSignal) => Promise<T>;
}

/** Reads a path, and again after each change by this page. A hidden tab does not poll. */
export function useResource<T>(path: string, options: ResourceOptions<T> = {}): Resource<T> {
  const { pollMs, version, read = readJson<T> } = options;
  const loaded = useSignal<Resource<T> & { readonly path?: string }>({});
  useEffect(() => {
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const poll = (): void => {
      if (pollMs !== undefined)
        timer = setTimeout(() => (document.hidden || isRefused.peek() ? poll() : void load()), pollMs);
    };
    const load = async (): Promise<void> => {
      // The read continues, because its result can still be of use.
      const late = setTimeout(() => {
        if (!abort.signal.aborted) loaded.value = { problem: 'The admin app has not responded yet.', path };
      }, READ_MS_MAX);
      const next = await read(path, abort.signal).then(
        (data) => ({ data }),
        (error: unknown) => ({ problem: describeError(error) }),
      );
      clearTimeout(late);
      if (abort.signal.aborted) return;
      loaded.value = { ...next, path };
      poll();
    };
    void load();
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [path, version, changes.value, pollMs]);
  return loaded.value.path === path ? loaded.value : {};
}

import type { PlanStep } from '@holdfast/client';
import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { describeError } from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { navigate, parameters } from '../app/address.ts';
import { splitMembers } from '../parts/json-text.ts';
import { fetchPage } from '../query/statements.ts';
import { type ListedValue, listValues, readValues, staleKeys } from './gateway.ts';
import { type KeyName, keyOfText } from './key-name.ts';
import { needsStatement, type Selection, toStatement } from './selection.ts';
import { decodeText, isJsonType, isValidJson, previewText } from './value-forms.ts';

const PAGE_ROWS = 100;
const PREVIEW_BYTES = 200;
/** Delay after a keystroke in the prefix field, so that only the last one starts a search. In milliseconds. */
const PAUSE_MS = 150;

export interface Row {
  /** Undefined if a statement has found a key that is not UTF-8, which it cannot return. */
  readonly key: KeyName | undefined;
  readonly revision: string;
  /** Of a JSON object. */
  readonly members: ReadonlyMap<string, string> | undefined;
  /** The beginning of the value on one line. */
  readonly preview: string;
  /** On the clock of the browser. */
  readonly expiresAtMs: number | undefined;
  readonly hasLease: boolean;
}

interface Page {
  readonly rows: readonly Row[];
  /** Undefined on the last page. */
  readonly cursor: string | undefined;
}

/** Where a page begins, and how many rows are before it. */
interface Position {
  readonly cursor: string | undefined;
  readonly offset: number;
}

export interface Rows {
  /** While the next page is loading, this is still the previous one. */
  readonly rows: readonly Row[] | undefined;
  readonly offset: number;
  readonly isLoading: boolean;
  readonly problem: string | undefined;
  /** Of the statement, if there is one. It is known before the rows. */
  readonly plan: PlanStep | undefined;
  /** Undefined where there is no such page. */
  readonly next: (() => void) | undefined;
  readonly previous: (() => void) | undefined;
  /** Reads the first page of a new snapshot. */
  readonly refresh: () => void;
}

const FIRST: readonly Position[] = [{ cursor: undefined, offset: 0 }];

function showPage(number: number, replace = false): void {
  navigate({ page: number === 1 ? undefined : String(number) }, { replace });
}

/**
 * The page of a selection that the address names. It is read again after each change by this page. The address has its number and
 * not its cursor, which would show an old snapshot after a reload.
 */
export function useRows(selection: Selection): Rows {
  const name = JSON.stringify(selection);
  const number = Math.max(1, Math.floor(Number(parameters.value.get('page'))) || 1);
  const known = useRef({ name, positions: FIRST });
  if (known.current.name !== name) known.current = { name, positions: FIRST };
  const wanted = `${name} ${number} ${changes.value}`;
  const loaded = useSignal<{ wanted?: string; page?: Page; offset?: number; problem?: string }>({});
  const explained = useSignal<{ name?: string; plan?: PlanStep | undefined }>({});
  useEffect(() => {
    const abort = new AbortController();
    const { signal } = abort;
    const positions = known.current.positions.slice(0, number);
    const load = async (): Promise<void> => {
      try {
        if (needsStatement(selection) && positions.length === 1) {
          const { plan } = await fetchPage(`EXPLAIN ${toStatement(selection)}`, { signal });
          explained.value = { name, plan };
        }
        for (let reached = positions.length; ; reached++) {
          const { cursor, offset } = positions[reached - 1];
          const page = await readPage(selection, cursor, signal);
          if (signal.aborted) return;
          if (page.cursor !== undefined)
            positions.push({ cursor: page.cursor, offset: offset + page.rows.length });
          if (reached < number && page.cursor !== undefined) continue;
          known.current = { name, positions };
          loaded.value = { wanted, page, offset };
          if (reached < number) showPage(reached, true);
          return;
        }
      } catch (error) {
        if (!signal.aborted) loaded.value = { wanted, problem: describeError(error) };
      }
    };
    const timer = setTimeout(() => void load(), number === 1 ? PAUSE_MS : 0);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [wanted]);
  const { page, problem } = loaded.value;
  const isLoading = loaded.value.wanted !== wanted;
  return {
    rows: page?.rows,
    offset: loaded.value.offset ?? 0,
    isLoading,
    problem: isLoading ? undefined : problem,
    plan: explained.value.name === name ? explained.value.plan : undefined,
    next: isLoading || page?.cursor === undefined ? undefined : () => showPage(number + 1),
    previous: number > 1 ? () => showPage(number - 1) : undefined,
    refresh() {
      showPage(1);
      changes.value++;
    },
  };
}

/** A cursor continues the snapshot of the first page, so the rows that this tab has changed since then are read one by one. */
async function readPage(
  selection: Selection,
  cursor: string | undefined,
  signal: AbortSignal,
): Promise<Page> {
  if (cursor === undefined) staleKeys.clear();
  const page = await (needsStatement(selection) ? queryPage : listPage)(selection, cursor, signal);
  const rows = page.rows.map(async (row, i) => {
    const { key } = row;
    if (key === undefined || !staleKeys.has(key.base64url)) return [row];
    // Concurrent values are rows with the same key.
    if (i > 0 && page.rows[i - 1].key?.base64url === key.base64url) return [];
    return (await readValues(selection.keyspace, key, signal)).map((value) => toRow({ ...value, key }));
  });
  return { ...page, rows: (await Promise.all(rows)).flat() };
}

async function listPage(selection: Selection, first: string | undefined, signal: AbortSignal): Promise<Page> {
  const { keyspace, prefix, isDescending: reverse } = selection;
  for (let cursor = first; ;) {
    const page = await listValues(keyspace, { prefix, reverse, cursor, limit: PAGE_ROWS }, signal);
    ({ cursor } = page);
    // A page can have nothing but deleted keys.
    if (page.values.length > 0 || cursor === undefined) return { rows: page.values.map(toRow), cursor };
  }
}

function toRow({ key, bytes, contentType, revision, expiresAtMs, lease }: ListedValue): Row {
  const text = isJsonType(contentType) ? decodeText(bytes) : undefined;
  return {
    key,
    revision,
    members: text !== undefined && isValidJson(text) ? splitMembers(text) : undefined,
    preview: previewText(bytes.subarray(0, PREVIEW_BYTES), bytes.length > PREVIEW_BYTES) ?? '(binary)',
    expiresAtMs,
    hasLease: lease !== undefined,
  };
}

async function queryPage(
  selection: Selection,
  cursor: string | undefined,
  signal: AbortSignal,
): Promise<Page> {
  const query = toStatement(selection, ['_key', '_value', '_revision', '_expires_at']);
  const page = await fetchPage(query, { cursor, limit: PAGE_ROWS, signal });
  const rows = page.rows.map((text): Row => {
    const columns = splitMembers(text);
    const read = (name: string) => JSON.parse(columns?.get(name) ?? 'null') as string | null;
    const [key, expiresAt, value] = [read('_key'), read('_expires_at'), columns?.get('_value')];
    return {
      key: key === null ? undefined : keyOfText(key),
      revision: columns?.get('_revision') ?? '',
      members: splitMembers(value ?? ''),
      preview: value?.slice(0, PREVIEW_BYTES) ?? '(not JSON)',
      expiresAtMs: expiresAt === null ? undefined : Date.parse(expiresAt),
      hasLease: false,
    };
  });
  return { rows, cursor: page.cursor };
}

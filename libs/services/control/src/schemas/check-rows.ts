import type { SchemaFindings } from '@holdfast/catalog';
import { copyBytes, EMPTY_BYTES, type KeyspaceId, keyText, toHex } from '@holdfast/io';
import type { Pacing } from '@holdfast/expression';
import type { Schema } from '@holdfast/schema';
import { asIs, type CallOptions, execute, type OpResult, type Transport } from '@holdfast/transport';
import { isJsonType, OpKind, shortenViolation } from '@holdfast/wire';

/** Most rows that one call checks against a schema. */
const CHECKED_ROWS_MAX = 10_000;
/** A call also ends after so many steps of work, which take about a second. */
const CHECK_STEPS = 2 ** 27;
/** Most invalid rows that a validation or a page of a check lists. */
export const LISTED_VIOLATIONS_MAX = 100;
const PAGE_ROWS = 1000;
const ROW_STEPS = 100;

/** The parameters of {@link checkRows}. */
export interface RowCheck {
  readonly keyspace: KeyspaceId;
  readonly schema: Schema;
  /** The first key to check. */
  readonly from: Uint8Array;
  /** The call ends when its list of violations is full. Otherwise it only counts further ones. */
  readonly listsAll: boolean;
}

/** Checks the next rows of a keyspace, each in its latest state. @returns `next`: where to continue; undefined: at the end */
export async function checkRows(
  transport: Transport,
  pacing: Pacing,
  { keyspace, schema, from, listsAll }: RowCheck,
  { deadlineMs, signal }: CallOptions,
): Promise<SchemaFindings & { readonly next: Uint8Array | undefined }> {
  const found = { rows: 0, invalidRows: 0, violations: [] as SchemaFindings['violations'][number][] };
  let work = 0;
  const isFull = (): boolean =>
    found.rows >= CHECKED_ROWS_MAX ||
    work >= CHECK_STEPS ||
    (listsAll && found.invalidRows >= LISTED_VIOLATIONS_MAX);
  for (let key = from; ;) {
    const scan = { kind: OpKind.scan, keyspace, key, endKey: EMPTY_BYTES, limit: PAGE_ROWS, deadlineMs };
    const page: OpResult = await execute(transport, scan, asIs, signal);
    for (const row = page.rows(); row.next(); found.rows++) {
      if (isFull()) return { ...found, next: copyBytes(row.key) };
      const { violation, steps } = schema.validate(
        isJsonType(keyText(row.contentType)) ? row.value : undefined,
        false,
        row.key,
      );
      if (violation !== undefined && ++found.invalidRows <= LISTED_VIOLATIONS_MAX)
        found.violations.push({ key: toHex(row.key), ...shortenViolation(violation) });
      work += ROW_STEPS + steps + row.value.length;
      pacing.charge(ROW_STEPS + steps + row.value.length);
      if (pacing.isOver) await pacing.wait();
    }
    if (page.resumeKey === undefined) return { ...found, next: undefined };
    key = copyBytes(page.resumeKey);
    // A page can have nothing but deleted rows.
    work += PAGE_ROWS * ROW_STEPS;
    if (isFull()) return { ...found, next: key };
  }
}

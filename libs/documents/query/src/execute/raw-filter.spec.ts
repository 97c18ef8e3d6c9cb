import type { Row } from '@holdfast/expression';
import { pureKernels, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { bindQuery } from '../../testing/run-query.ts';
import type { DeleteStatement } from '../language/ast.ts';
import { RawFilter } from './raw-filter.ts';
import * as fc from 'fast-check';

function filterOf(condition: string, ...parameters: readonly string[]): RawFilter | undefined {
  const { statement } = bindQuery(`DELETE FROM k WHERE ${condition}`, parameters);
  return RawFilter.of((statement as DeleteStatement).where, pureKernels);
}

/** All documents in one buffer, each after a key. */
function rowsIn(memory: Uint8Array, documents: readonly string[], epoch: number): readonly Row[] {
  let end = 0;
  return documents.map((document, i) => {
    const start = end + 1 + (i % 3);
    const bytes = utf8(document);
    memory.set(bytes, start);
    end = start + bytes.length;
    const head = { key: utf8(String(i)), revision: 1, contentType: 'application/json', expiresAtMs: 0 };
    return { ...head, bytes: memory, start, end, epoch };
  });
}

it('passes over no row for which the condition is true', async () => {
  const text = fc.string({
    unit: fc.constantFrom('a', 'b', '"', '\\', '\n', 'é', '\u{1F600}'),
    maxLength: 3,
  });
  const escaped = (value: string): string =>
    JSON.stringify(value)
      .replaceAll('b', String.raw`\u0062`)
      .replaceAll('é', String.raw`\u00e9`);
  const document = fc.tuple(text, text, fc.boolean()).map(([a, b, isEscaped]) => {
    const write = isEscaped ? escaped : JSON.stringify;
    return { a, b, json: `{"a":${write(a)},"tags":[1,${write(b)}]}` };
  });
  const pages = fc.array(fc.array(document, { minLength: 1, maxLength: 200 }), {
    minLength: 1,
    maxLength: 3,
  });
  await fc.assert(
    fc.property(text, pages, (wanted, all) => {
      const memory = new Uint8Array(64 * 1024);
      const filters = {
        equal: filterOf('n > 1 AND a = $1', wanted),
        element: filterOf('$1 IN tags', wanted),
        like: filterOf("a LIKE '%' || $1 || '%'", wanted.replaceAll('\\', '\\\\')),
      };
      for (const [epoch, documents] of all.entries()) {
        // The buffer is reused, as by a cache.
        const rows = rowsIn(
          memory,
          documents.map(({ json }) => json),
          epoch,
        );
        for (const [i, { a, b }] of documents.entries()) {
          if (a === wanted) expect(filters.equal?.mayMatch(rows[i])).toBe(true);
          if (b === wanted) expect(filters.element?.mayMatch(rows[i])).toBe(true);
          if (a.includes(wanted)) expect(filters.like?.mayMatch(rows[i]) ?? true).toBe(true);
        }
      }
    }),
    { numRuns: 300 },
  );
});

it('passes over rows without the text', () => {
  const rows = rowsIn(
    new Uint8Array(9000),
    ['{"a":"x"}', '{"a":"y"}', '{"a":"xx"}', String.raw`{"a":"\n"}`],
    0,
  );
  const seen = (filter: RawFilter | undefined): readonly boolean[] =>
    rows.map((row) => filter?.mayMatch(row) ?? true);
  expect(seen(filterOf("a = 'x' AND b > 1"))).toEqual([true, false, false, true]);
  expect(seen(filterOf("a LIKE '%x_'"))).toEqual([true, false, true, true]);
  expect(filterOf("a = 'x' OR b = 'x'")).toBeUndefined();
  expect(filterOf("a <> 'x'")).toBeUndefined();
});

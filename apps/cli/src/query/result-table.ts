import type { PlanStep } from '@holdfast/client';
import { escapeControls, formatField } from '@holdfast/io';
import { parseVerbatimJson } from '@holdfast/json';
import { aligned } from '../columns.ts';

/**
 * Formats the rows of a result as plain columns, page by page. The first page has a header, and so has each page with
 * other columns.
 */
export class ResultTable {
  #heads: readonly string[] = [];

  /** @param rows JSON objects @param names those of the statement's columns, which the rows can lack */
  page(rows: readonly string[], names: readonly string[] = []): string {
    const objects = rows.map((row) => parseVerbatimJson(row) as Readonly<Record<string, unknown>>);
    const heads = [
      ...new Set([...this.#heads, ...names, ...objects.flatMap((object) => Object.keys(object))]),
    ];
    const isNew = heads.length > this.#heads.length;
    this.#heads = heads;
    const cells = objects.map((object) =>
      heads.map((head) => formatCell(Object.hasOwn(object, head) ? object[head] : undefined)),
    );
    return aligned(isNew ? [heads.map(formatField), ...cells] : cells);
  }
}

/** A missing member is `-`. Ordinary text has no quotes. */
function formatCell(value: unknown): string {
  if (value === undefined || value === '') return '-';
  return typeof value === 'string' ? formatField(value) : JSON.stringify(value);
}

/** Formats a plan. Each step is above its input. */
export function planText({ step, detail, estimatedRows, actual, from = [] }: PlanStep, indent = ''): string {
  const notes = [
    ...(detail === undefined ? [] : [escapeControls(detail).replaceAll('\n', String.raw`\n`)]),
    ...(estimatedRows === undefined ? [] : [`about ${estimatedRows} rows`]),
    ...(actual === undefined
      ? []
      : [
          `${actual.given} given of ${actual.rows} rows and ${actual.entries} entries read`,
          `${actual.bytes} bytes`,
          ...((actual.skipped ?? 0) > 0 ? [`${actual.skipped} versions skipped`] : []),
          ...(actual.ms === undefined ? [] : [`${Math.round(actual.ms)} ms`]),
        ]),
  ];
  const line = `${indent}${step}${notes.length === 0 ? '' : `: ${notes.join(', ')}`}`;
  return [line, ...from.map((inner) => planText(inner, `${indent}  `))].join('\n');
}

/** Compares what an example prints with the output that its page shows. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'vitest';
import type { PageExample } from './page-examples.ts';

/**
 * Values that differ from run to run; a page shows those of any run. The patterns apply in this order, to text with
 * single spaces and with no white space around the punctuation of JSON.
 */
const VARYING: Readonly<Record<string, RegExp>> = {
  'ids of requests': /(?<="request_id":"|X-Request-Id:|request=)[\w-]{8}-\w+/g,
  'ids of backups': /\b\d{8}t\d{9}z-[0-9a-f]{6}\b/g,
  'ids of jobs': /\b\d[0-9a-z]{18}\b/g,
  'ids of keyspaces': /(?<="name":"\w+","id":|"details":\{"id":)\d+/g,
  'ids of keys and clusters, and hashes': /(?<![0-9a-z])(?:[0-9a-f]{16}){1,4}(?![0-9a-z])/g,
  'revisions, and times in milliseconds': /\b\d{12,16}\b/g,
  'positions in the audit log':
    /(?<="sequence":|"cursor":|head is )\d+|^\d+(?= records since| \d{4}-\d\d-\d\dT)/gm,
  'progress and attempts of finished jobs': /(?<= done ).*(?= \d{4}-\d\d-\d\dT)/g,
  'sizes of backups': /(?<= everything | increment )\d+ [\d.]+ MB/g,
  'remaining times': /(?<="valid_for_ms":|"reset_after_ms":|Retry-After:|;t=)\d+/g,
  'transferred bytes': /(?<="bytes_in":|"bytes_out":|"bytes_written":)\d+/g,
  'placement of replicas': /(?<="nodes":\[)[\d,]+|(?<=^\d+ (?:#\d|default)\/\S* ).*/gm,
  'connections of members': /(?<= voter | drained )(?:yes|no)\b/g,
  times: /\b\d{4}-\d\d-\d\dT[\d:.]+Z|(?<=^Date:).*/gm,
  dates: /(?<="from":"|"to":"|^https-\d )\d{4}-\d\d-\d\d/gm,
};

const hasJq = spawnSync('jq', ['--version']).status === 0;

/** Examples use jq to pass a value from one response to the next request. */
export function lacksJq(examples: readonly { readonly code: string }[]): boolean {
  return !hasJq && examples.some(({ code }) => /\bjq /.test(code));
}

/**
 * Whether `shown` is the whole of `printed`, with these liberties: the page may indent JSON, align columns and
 * order HTTP headers differently, values of `VARYING` may differ, `…` stands for any part of a line, and `…` alone for any lines.
 */
export function isSameOutput(printed: string, shown: string): boolean {
  const escape = (text: string): string => text.replaceAll(/[^\w\s]/g, '\\$&');
  const pattern = shown
    .split(/^…\n/m)
    .map((lines) => normalize(lines).split('…').map(escape).join('.*?'))
    .join('[^]*?');
  return new RegExp(`^${pattern}$`).test(normalize(printed));
}

function normalize(output: string): string {
  const compact = output
    .replaceAll('\r', '')
    .replaceAll(/(?<=^HTTP\/.*\n)(?:.+\n)+/gm, (headers) => headers.split(/^/m).toSorted().join(''))
    .replaceAll(/\s+/g, (space) => (space.includes('\n') ? '\n' : ' '))
    .replaceAll(/\s?([[\]{}:,])\s?/g, '$1')
    .trim();
  return Object.values(VARYING).reduce((text, pattern) => text.replaceAll(pattern, '<varying>'), compact);
}

/**
 * Fails unless the page shows what the example has printed. With `UPDATE=1`, it corrects the page instead.
 *
 * @param files the paths of pages, one of which has the example
 * @param errors what the example has written to standard error, for the message of a failure
 */
export function expectOutput(
  files: readonly string[],
  { code, output }: PageExample,
  printed: string,
  errors = '',
): void {
  if (isSameOutput(printed, output)) return;
  const block = (text: string): string => `${code}\`\`\`\n\n\`\`\`text\n${text}\`\`\``;
  const file = files.find((path) => readFileSync(path, 'utf8').includes(block(output)));
  if (process.env['UPDATE'] !== '1' || file === undefined)
    return expect(printed, `${code}\n${errors}`).toBe(output);
  const lines = printed.replaceAll('\r', '').replace(/(?<=.)$/, '\n');
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replace(block(output), () => block(lines)),
  );
}

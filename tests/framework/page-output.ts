/** Compares what a shell example prints with the output that its page shows. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'vitest';
import type { PageExample } from './page-examples.ts';

/** Values that differ from run to run. A page shows those of any run, and only their form is compared. */
const VARYING: Readonly<Record<string, RegExp>> = {
  time: /\b\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z?)?|\b\w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT/g,
  backup: /\b\d{8}t\d{9}z-[0-9a-f]{6}\b/g,
  request: /(?<="request_id": ?"|^x-request-id: )[\w-]{12,}/gim,
  // Ids of API keys and master keys, and hashes.
  id: /(?<![0-9a-z])(?:[0-9a-f]{16}|[0-9a-f]{64})(?![0-9a-z])/g,
  // Also times in milliseconds.
  revision: /\b\d{12,15}\b/g,
};

const hasJq = spawnSync('jq', ['--version']).status === 0;

/** Examples use jq to pass a value from one response to the next request. */
export function lacksJq(examples: readonly PageExample[]): boolean {
  return !hasJq && examples.some(({ code }) => /\bjq /.test(code));
}

/**
 * Whether `shown` is the whole of `printed`, with these liberties: the page may indent JSON and align columns
 * differently, values of `VARYING` may differ, `…` stands for any part of a line, and `…` alone for any lines.
 */
export function isSameOutput(printed: string, shown: string): boolean {
  const pattern = normalize(shown.replaceAll(/^…\n/gm, '……'))
    .split(/(……|…)/)
    .map((part) => (part === '……' ? '[^]*?' : part === '…' ? '.*?' : part.replaceAll(/[^\w\s]/g, '\\$&')))
    .join('');
  return new RegExp(`^${pattern}$`).test(normalize(printed));
}

function normalize(output: string): string {
  return Object.entries(VARYING)
    .reduce((text, [name, pattern]) => text.replaceAll(pattern, `<${name}>`), output)
    .replaceAll(/\s+/g, (space) => (space.includes('\n') ? '\n' : ' '))
    .replaceAll(/\s?([[\]{}:,])\s?/g, '$1')
    .trim();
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
  if (process.env['UPDATE'] !== '1') expect(printed, `${code}\n${errors}`).toBe(output);
  const block = (text: string): string => `${code}\`\`\`\n\n\`\`\`text\n${text}\`\`\``;
  const lines = printed.replaceAll('\r', '').replace(/(?<=.)$/, '\n');
  for (const file of files) {
    const page = readFileSync(file, 'utf8');
    if (page.includes(block(output)))
      writeFileSync(
        file,
        page.replace(block(output), () => block(lines)),
      );
  }
}

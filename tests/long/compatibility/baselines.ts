import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../tools/root.ts';

const TESTDATA = join(import.meta.dirname, 'testdata');

export const { version: VERSION } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  version: string;
};
/** The versions that have baselines. The tests fail until the current one has them too. */
export const VERSIONS: readonly string[] = [...new Set([...readdirSync(TESTDATA), VERSION])];

export function baselinePath(version: string, name: string): string {
  return join(TESTDATA, version, name);
}

/** `UPDATE=1` records the missing files of the current version, and never changes an existing one. */
export function shouldRecord(name: string): boolean {
  return process.env['UPDATE'] === '1' && !existsSync(baselinePath(VERSION, name));
}

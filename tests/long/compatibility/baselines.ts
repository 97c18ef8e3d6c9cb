import { join } from 'node:path';

/** A file that was recorded from the build of a release. */
export function baselinePath(version: string, name: string): string {
  return join(import.meta.dirname, 'testdata', version, name);
}

import { readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { decodeFile } from '@holdfast/io';

/** The variables of a file such as `gateway.env`. @throws Error if it cannot be read as text */
export function readSettingsFile(path: string): Record<string, string> {
  return parseEnv(decodeFile(readFileSync(path), path)) as Record<string, string>;
}

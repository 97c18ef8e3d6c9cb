/** Callers paste secrets in the wrong place, and a record cannot be changed afterwards. */
import { isKeyspaceName } from '@holdfast/catalog';
import { isInternalKeyspace } from '@holdfast/wire';
import type { AuditEntry } from './record.ts';

export const REDACTED = '(redacted)';
/** API keys and temporary tokens. */
const TOKEN = /hf[ts]?_[0-9a-f]{16}_[\w-]{43}/;
/** The secrets that `holdfast init` generates, such as the root key. */
const GENERATED_SECRET = /[0-9a-f]{64}/i;

export function containsToken(text: string): boolean {
  return TOKEN.test(text);
}

/** Hides a keyspace that is no valid name, or has the form of a secret. Entries can name one before it is known to exist. */
export function redactKeyspace(entry: AuditEntry): AuditEntry {
  const { keyspace: name } = entry;
  if (name === undefined) return entry;
  const isName = isKeyspaceName(isInternalKeyspace(name) ? name.slice(1) : name);
  return isName && !containsToken(name) && !GENERATED_SECRET.test(name)
    ? entry
    : { ...entry, keyspace: REDACTED };
}

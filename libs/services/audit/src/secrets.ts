/** Callers paste secrets in the wrong place, and a record cannot be changed afterwards. */
import { isKeyspaceName } from '@holdfast/catalog';
import { isInternalKeyspace } from '@holdfast/wire';
import type { AuditEntry } from './record.ts';

export const REDACTED = '(redacted)';
/** API keys, temporary tokens, the development key of `npm start`, and the secrets of webhooks. */
const TOKEN = /(?:hf[ts]?_[0-9a-f]{16}|hf_dev)_[\w-]{43}|whsec_[A-Za-z0-9+/]{64}/;
/** Those, secret access keys, and the secrets that `holdfast init` generates, such as the root key. */
const SECRETS = new RegExp(`${TOKEN.source}|[0-9a-fA-F]{64,}`, 'g');

export function containsToken(text: string): boolean {
  return TOKEN.test(text);
}

/** Replaces whatever has the form of a secret in the members that callers choose, and a keyspace that is no valid name. */
export function redactSecrets(entry: AuditEntry): AuditEntry {
  const { actor, keyspace: name, resource, details } = entry;
  const isName = name === undefined || isKeyspaceName(isInternalKeyspace(name) ? name.slice(1) : name);
  return {
    ...entry,
    ...(redact({ keyspace: isName ? name : REDACTED, resource, details }) as object),
    // Not its id: the subjects of some identity providers have 64 hexadecimal digits.
    actor: { ...actor, ...(redact({ tenant: actor.tenant }) as object) },
  };
}

function redact(json: unknown): unknown {
  if (typeof json === 'string') return json.replaceAll(SECRETS, REDACTED);
  if (Array.isArray(json)) return json.map(redact);
  if (typeof json !== 'object' || json === null) return json;
  let hidden = 0;
  const members = Object.entries(json).map(([name, value]) => {
    const shown = name.replaceAll(SECRETS, REDACTED);
    // Further hidden names get a number, so that no member replaces another one.
    return [shown === name || ++hidden === 1 ? shown : `${shown} ${hidden}`, redact(value)];
  });
  return Object.fromEntries(members);
}

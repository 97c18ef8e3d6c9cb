import { expect, it } from 'vitest';
import type { AuditEntry } from './record.ts';
import { redactSecrets } from './secrets.ts';

const ENTRY = { actor: { type: 'system' }, action: 'job.create', outcome: 'applied' } as AuditEntry;

it.each([`hf_${'0'.repeat(16)}_${'x'.repeat(43)}`, `hf_dev_${'x'.repeat(43)}`, 'aB'.repeat(32)])(
  'redacts %s wherever a caller can put it',
  (secret) => {
    const build = (text: string): AuditEntry => ({
      ...ENTRY,
      actor: { type: 'principal', id: 'root', tenant: text },
      keyspace: text,
      resource: `restore/${text}`,
      details: {
        parameters: { keyspace: text, keep: 3 },
        grants: [{ prefix: text }],
        data_access: { [text]: 'all' },
      },
    });
    expect(redactSecrets(build(secret))).toEqual(build('(redacted)'));
  },
);

it('keeps every member whose name it hides', () => {
  const details = { ['a'.repeat(64)]: 'all', shop: 'all', ['b'.repeat(64)]: 'writes' };
  expect(redactSecrets({ ...ENTRY, details }).details).toEqual({
    '(redacted)': 'all',
    shop: 'all',
    '(redacted) 2': 'writes',
  });
});

it('keeps names, and hides a keyspace that is none', () => {
  for (const keyspace of ['shop', '_leases', undefined])
    expect(redactSecrets({ ...ENTRY, keyspace })).toEqual({ ...ENTRY, keyspace });
  expect(redactSecrets({ ...ENTRY, keyspace: 'users/ada@example.com' }).keyspace).toBe('(redacted)');
});

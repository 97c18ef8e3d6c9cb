import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { ChainVerifier, GENESIS, hashRecord, linkRecord, PRUNE_ACTION } from './chain.ts';
import type { AuditEntry, AuditRecord, ChainLink } from './record.ts';

const ENTRY: AuditEntry = {
  actor: { type: 'principal', id: 'root' },
  action: 'keyspace.create',
  outcome: 'applied',
};

function extend(records: readonly AuditRecord[], ...entries: readonly AuditEntry[]): AuditRecord[] {
  const all = [...records];
  for (const entry of entries) all.push(linkRecord(entry, 1000 + all.length, all.at(-1) ?? GENESIS));
  return all;
}

function verify(records: readonly AuditRecord[], ...pins: readonly ChainLink[]): readonly string[] {
  const verifier = new ChainVerifier(pins);
  for (const record of records) verifier.add(record);
  return verifier.finish().problems;
}

const LOG = extend([], ...['a', 'b', 'c', 'd', 'e'].map((resource) => ({ ...ENTRY, resource })));
const pruning = ({ sequence, hash }: ChainLink, more = {}): AuditEntry => ({
  ...ENTRY,
  action: PRUNE_ACTION,
  details: { through_sequence: sequence, through_hash: hash, ...more },
});

it('hashes the canonical JSON of RFC 8785, which other tools can reproduce', () => {
  const record = linkRecord(
    { ...ENTRY, time: 't', job: undefined, details: { é: [1, 'ü'], B: null } },
    7,
    GENESIS,
  );
  const canonical =
    '{"action":"keyspace.create","actor":{"id":"root","type":"principal"},"details":{"B":null,"é":[1,"ü"]},' +
    `"outcome":"applied","previous_hash":"${'0'.repeat(64)}","revision":7,"sequence":1,"time":"t"}`;
  expect(record.hash).toBe(createHash('sha256').update(canonical).digest('hex'));
});

describe('a verification', () => {
  it('accepts an intact log after a round trip through JSON, and an empty one', () => {
    expect(verify(JSON.parse(JSON.stringify(LOG)) as AuditRecord[], LOG[1], LOG[4])).toEqual([]);
    expect(verify([], GENESIS)).toEqual([]);
  });

  it('detects the edit of any member of any record', () => {
    for (const [at, record] of LOG.entries())
      for (const member of [...Object.keys(record), 'added'])
        expect(verify(LOG.with(at, { ...record, [member]: 'x' })), `${member} of ${at}`).not.toEqual([]);
  });

  it('detects an edit whose hash was computed again', () => {
    const edited = { ...LOG[2], resource: 'x' };
    expect(verify(LOG.with(2, { ...edited, hash: hashRecord(edited) }))).toEqual([
      'Record 4 does not continue the chain of record 3.',
    ]);
  });

  it('detects missing, repeated and exchanged records', () => {
    expect(verify(LOG.toSpliced(2, 1))).toEqual(['The records between 2 and 4 are missing.']);
    expect(verify(LOG.slice(2))).toEqual([
      'The records before 3 are missing, and retention has not removed them.',
    ]);
    expect(verify(LOG.toSpliced(2, 0, LOG[2]))).not.toEqual([]);
    expect(verify([LOG[0], LOG[2], LOG[1], LOG[3]])).not.toEqual([]);
  });

  it('needs a pin to detect that the end was cut off or rewritten', () => {
    const rewritten = extend(LOG.slice(0, 3), ENTRY, ENTRY);
    expect(verify(rewritten)).toEqual([]);
    expect(verify(rewritten, LOG[4])).toEqual(['Record 5 does not have the pinned hash.']);
    expect(verify(LOG.slice(0, 4), LOG[4])).toEqual(['The pinned record 5 is missing.']);
  });

  it('accepts exactly the removal that retention has recorded', () => {
    const pruned = extend(LOG, pruning(LOG[1]));
    expect(verify(pruned.slice(2), LOG[1])).toEqual([]);
    expect(verify(pruned.slice(3))).not.toEqual([]);
    expect(verify(pruned.slice(2), LOG[0])).toEqual([
      'The pinned record 1 is older than the log, which begins at 3.',
    ]);
    expect(verify(extend(LOG, pruning(LOG[1], { damaged: true })).slice(2))).toHaveLength(1);
  });
});

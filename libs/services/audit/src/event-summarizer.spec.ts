import { expect, it } from 'vitest';
import {
  ACTOR_EVENTS_MAX,
  ACTOR_SUMMARIES_MAX,
  EVENTS_MAX,
  EventSummarizer,
  SUMMARIES_MAX,
  WINDOW_MS,
} from './event-summarizer.ts';
import type { AuditActor, AuditEntry } from './record.ts';

const denial = (actor: AuditActor, i: number, address = `10.0.${i >> 8}.${i & 255}`): AuditEntry => ({
  actor,
  action: 'auth.authenticate',
  outcome: 'denied',
  address,
  request_id: `request-${i}`,
});
const total = (entries: readonly AuditEntry[]): number =>
  entries.reduce((sum, { count = 1 }) => sum + count, 0);

it('records the first events of an actor singly, and summarizes the others when the window ends', () => {
  const summarizer = new EventSummarizer();
  for (let i = 0; i < 100; i++) summarizer.add(denial({ type: 'principal', id: 'a' }, i, '::1'), i);
  const singles = summarizer.take(WINDOW_MS - 1);
  expect(singles.map(({ request_id: id }) => id)).toEqual(
    Array.from({ length: ACTOR_EVENTS_MAX }, (_, i) => `request-${i}`),
  );
  expect(summarizer.take(WINDOW_MS)).toMatchObject([
    {
      actor: { id: 'a' },
      address: '::1',
      count: 80,
      time: '1970-01-01T00:00:00.020Z',
      last_time: '1970-01-01T00:00:00.099Z',
    },
  ]);
  summarizer.add(denial({ type: 'principal', id: 'a' }, 100), WINDOW_MS);
  expect(summarizer.take(WINDOW_MS)).toMatchObject([{ request_id: 'request-100' }]);
});

it('bounds a flood with invented ids and addresses, which cannot hide the event of a known key', () => {
  const summarizer = new EventSummarizer();
  for (let i = 0; i < 10_000; i++) summarizer.add(denial({ type: 'unauthenticated', id: `id-${i}` }, i), 0);
  summarizer.add(denial({ type: 'principal', id: 'revoked' }, 7), 0);
  const entries = summarizer.take(WINDOW_MS);
  expect(entries).toHaveLength(ACTOR_EVENTS_MAX + ACTOR_SUMMARIES_MAX + 2);
  expect(total(entries)).toBe(10_001);
  expect(entries).toContainEqual(
    expect.objectContaining({ actor: { type: 'principal', id: 'revoked' }, request_id: 'request-7' }),
  );
});

it('counts every event of any number of actors in a bounded number of entries, however long the window lasts', () => {
  const summarizer = new EventSummarizer();
  for (let i = 0; i < 10_000; i++)
    summarizer.add(denial({ type: 'principal', id: `id-${i % 3000}` }, i), i * WINDOW_MS);
  const entries = summarizer.take(0, true);
  expect(entries).toHaveLength(EVENTS_MAX + SUMMARIES_MAX + 1);
  expect(total(entries)).toBe(10_000);
});

import { type BackupWorld, createBackup, restoreBackup } from '@holdfast/backup';
import { type FeedEvent, type NewFeed, HoldfastError, type Message, type Queue } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { asDirect } from '../../rig/as-direct.ts';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import type { Change, ChangeLog } from '../history.ts';
import type { KeyspaceName, Value } from '../schema.ts';
import { CONFLICT, KEYSPACE, readEffects, send } from './context.ts';
import { canonical } from '../canonical.ts';

const STALE = 'HF_RECEIPT_STALE';
const VISIBILITY_MS = 1000;
/** A keyspace with a feed that a restore replaces. */
export const REPLACED_KEYSPACE = 'replaced';
const SPLIT_KEYS = ['', 'q', 'qall\0e', 'qall\0h'];

interface Feed extends Omit<NewFeed, 'queue'> {
  readonly keyspace: KeyspaceName;
  /** Also that of its queue. */
  readonly name: string;
  /** What `where` means. */
  readonly selects?: (value: Value) => boolean;
}

/** The small backlogs make checkpoints fall within transactions, and within the existing rows. */
const FEEDS: readonly Feed[] = [
  { keyspace: 'docs', name: 'all', prefix: 'k0', includeExisting: true, maxBacklog: 25 },
  { keyspace: 'sessions', name: 'expiring', prefix: 's/' },
  {
    keyspace: 'users',
    name: 'some',
    includeExisting: true,
    maxBacklog: 3,
    where: 'updates = 0',
    selects: (value) => typeof value === 'object' && value['updates'] === 0,
  },
];

type Event = FeedEvent<Value>;

function openQueue({ client }: Session, { keyspace, name }: Feed): Queue<Event> {
  return client.keyspace(keyspace).queue<Event>(name);
}

/**
 * Feeds of the keyspaces that all sessions write to. Their consumers apply each event in the transaction that acknowledges it. The
 * applied events must be exactly the changes in the log, in order for each key, so that they add up to a copy of the keyspace.
 */
export class FeedModel {
  /** Of each feed that is known to exist. */
  readonly #startRevisions = new Map<Feed, number>();
  /** Of the replaced keyspace, when its feed was created. */
  #replacedId: number | undefined;
  #hasRestored = false;
  #hasFailed = false;

  /** Creates a feed, or consumes some of its events. */
  async step(session: Session, random: Random): Promise<void> {
    const feed = randomPick(random, FEEDS);
    if (!this.#startRevisions.has(feed)) return this.#create(session, feed);
    const [queue, { call }] = [openQueue(session, feed), session];
    if (randomChance(random, 0.2)) return void (await send(session, 'redrive', queue.redrive(call)));
    const demand = { maxMessages: 20, waitMs: 100, visibilityMs: VISIBILITY_MS, ...call };
    const messages = await send(session, 'receive events', queue.receive(demand));
    if (messages instanceof HoldfastError) return;
    await Promise.all(
      messages.map(async (message) => {
        const choice = randomInteger(random, 0, 9);
        if (choice === 1) await send(session, 'retry', message.retry({ dead: true, ...call }), STALE);
        else if (choice > 1) await apply(session, feed, message);
      }),
    );
  }

  /** Separates the checkpoint of a feed from its queue, or rolls a keyspace back. The session needs a connection to the nodes. */
  async disturb(session: Session, world: BackupWorld, random: Random): Promise<void> {
    const { client, call } = session;
    const split = async (): Promise<void> => {
      const { keyspace } = randomPick(random, FEEDS);
      const companion = await asDirect(client).keyspaceAdmin.openCompanion(keyspace, undefined, call);
      await client.cluster.split(companion, randomPick(random, SPLIT_KEYS), call);
    };
    const replace = async (): Promise<void> => {
      const info = await client.keyspaces.describe(REPLACED_KEYSPACE, call);
      await client.keyspace(REPLACED_KEYSPACE).feeds.put('stops', { queue: 'stops' }, call);
      this.#replacedId = info?.id;
      const { id: backup } = await createBackup(world, { incremental: true });
      this.#hasRestored = true;
      await restoreBackup(world, { backup, part: { keyspace: REPLACED_KEYSPACE }, rollback: true });
    };
    await session.attempt(this.#hasRestored || randomChance(random, 0.7) ? split() : replace(), CONFLICT);
  }

  /** After the sessions have stopped: applies what is left. Returns whether all changes up to the revision are applied. */
  async isSettled(session: Session, revision: number): Promise<boolean> {
    const { client, call } = session;
    const settle = async (feed: Feed): Promise<boolean> => {
      const queue = openQueue(session, feed);
      const info = await client.keyspace(feed.keyspace).feeds.get(feed.name, call);
      if (info === undefined || info.state === 'failed')
        throw violation('feed-stopped', 'A feed has stopped.', { feed, info });
      await queue.redrive(call);
      for (let messages; (messages = await queue.receive({ maxMessages: 100, ...call })).length > 0;)
        await Promise.all(messages.map((message) => apply(session, feed, message)));
      const { waiting, inFlight, dead } = await queue.stats(call);
      return info.state !== 'copying' && info.revision >= revision && waiting + inFlight + dead === 0;
    };
    const all = Promise.all([
      this.#hasNoticedRestore(session),
      ...Array.from(this.#startRevisions.keys(), settle),
    ]);
    const results = await session.attempt(all, CONFLICT);
    return !(results instanceof HoldfastError) && !results.includes(false);
  }

  /** Returns false if it has to be repeated. @param through all events up to here are applied @throws Violation */
  async check(session: Session, log: ChangeLog, through: number): Promise<boolean> {
    for (const [feed, startRevision] of this.#startRevisions) {
      const effects = await session.attempt(readEffects<Event>(session, `event/${feed.name}/`), CONFLICT);
      if (effects instanceof HoldfastError) return false;
      const events = effects.map(({ value }) => value).filter(({ revision }) => revision <= through);
      const changes = log[feed.keyspace].changes.filter(
        ({ key, revision }) => key.startsWith(feed.prefix ?? '') && revision <= through,
      );
      const [eventsByKey, changesByKey] = [
        Map.groupBy(events, ({ key = '' }) => key),
        Map.groupBy(changes, ({ key }) => key),
      ];
      for (const key of new Set([...eventsByKey.keys(), ...changesByKey.keys()]))
        checkKey(feed, startRevision, eventsByKey.get(key) ?? [], changesByKey.get(key) ?? []);
    }
    return true;
  }

  async #create(session: Session, feed: Feed): Promise<void> {
    const { keyspace, name, selects: _, ...options } = feed;
    const definition = { ...options, queue: name, maxAttempts: 2, backoffMs: 20 };
    const info = await send(
      session,
      'create feed',
      session.keyspace(keyspace).feeds.put(name, definition, session.call),
    );
    if (!(info instanceof HoldfastError)) this.#startRevisions.set(feed, info.startRevision);
  }

  async #hasNoticedRestore({ client, call }: Session): Promise<boolean> {
    if (this.#replacedId === undefined) return true;
    const keyspace = await client.keyspaces.describe(REPLACED_KEYSPACE, call);
    // A restore that has failed in its last step leaves the name to a later one.
    if (keyspace === undefined) return true;
    const { feeds } = client.keyspace(REPLACED_KEYSPACE);
    const feed = await feeds.get('stops', call);
    if (keyspace.id === this.#replacedId) return feed?.state === 'running';
    if (feed?.failure !== 'restored') return this.#hasFailed && feed?.state === 'running';
    this.#hasFailed = true;
    return (await feeds.restart('stops', call)).state === 'running';
  }
}

async function apply(session: Session, { name }: Feed, message: Message<Event>): Promise<void> {
  const atomic = session.client.keyspace(KEYSPACE).atomic().set(`event/${name}/${message.id}`, message.body);
  await send(session, 'acknowledge', atomic.acknowledge(message).commit(session.call), STALE);
}

/** Applies the events of one key to a copy, which must follow its changes step by step. */
function checkKey(
  feed: Feed,
  startRevision: number,
  events: readonly Event[],
  changes: readonly Change[],
): void {
  const { selects = () => true, includeExisting } = feed;
  const isSelected = (value: Value | undefined): boolean => value !== undefined && selects(value);
  const fail = (summary: string, change: Change | undefined): Error =>
    violation('feed-events', summary, { feed, startRevision, change, next: events.slice(at, at + 3) });
  let at = 0;
  let stored = changes.findLast(({ revision }) => revision <= startRevision);
  // A row that has expired is no existing one, although its removal is still to come.
  const mayLack = events.at(0)?.type === 'expire';
  if (events.at(0)?.type === 'existing') {
    if (
      includeExisting !== true ||
      !isSelected(stored?.value) ||
      canonical(events[0].new?.value) !== canonical(stored?.value)
    )
      throw fail('An existing row differs.', stored);
    at++;
  } else if (includeExisting === true && isSelected(stored?.value) && !mayLack) {
    throw fail('An existing row is missing.', stored);
  }
  for (const change of changes.filter(({ revision }) => revision > startRevision)) {
    let old = stored?.value;
    stored = change;
    const isPut = change.value !== undefined;
    if (isPut && events.at(at)?.type === 'expire' && events[at].revision === change.revision) {
      if (canonical(events[at].old?.value) !== canonical(old))
        throw fail('An expired value differs.', change);
      [old, at] = [undefined, at + 1];
    }
    if (!isSelected(old) && !isSelected(change.value)) continue;
    const event = events.at(at);
    const matches = feed.where === undefined ? undefined : isSelected(change.value);
    // If the old value is not selected, neither is the event of its expiry.
    const seenOld = event?.old === null && !isSelected(old) ? old : event?.old?.value;
    if (
      canonical([event?.revision, event?.type === 'put', seenOld, event?.new?.value, event?.matches]) !==
      canonical([change.revision, isPut, old, change.value, matches])
    )
      throw fail('The next event of a key is not its next change.', change);
    at++;
  }
  if (at < events.length) throw fail('An event has no change, or was applied twice.', stored);
}

import { type Fence, HoldfastError, type LockMode } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { CONFLICT, allows, DRIFT, type Fate, KEYSPACE, readEffects, send, toFate } from './context.ts';

const NOT_HELD = 'HF_LOCK_NOT_HELD';
const PERMITS = 2;
/** Several entries for a name make it more frequent. */
const REQUESTS: readonly Request[] = [
  { name: 'mutex', mode: 'exclusive' },
  { name: 'mutex', mode: 'exclusive' },
  { name: 'mutex', mode: 'exclusive' },
  { name: 'mutex/rw', mode: 'exclusive' },
  { name: 'mutex/rw', mode: 'shared' },
  { name: 'mutex/rw', mode: 'shared' },
  { name: 'semaphore', mode: 'counting', permits: PERMITS },
  { name: 'semaphore', mode: 'counting', permits: PERMITS },
  { name: 'leader', mode: 'exclusive', isElection: true },
];

interface Request {
  readonly name: string;
  readonly mode: LockMode;
  readonly permits?: number;
  readonly isElection?: true;
}

interface Grant extends Request {
  readonly token: number;
}

interface Holder {
  readonly fence: Fence;
  /** Whether the holder may rely on the lock at this moment. */
  isSure(): boolean;
  release(): Promise<unknown>;
}

/** Whether these grants may hold a lock together. */
function areCompatible(grants: readonly Grant[]): boolean {
  const holdersMax = { exclusive: 1, counting: PERMITS, shared: Number.POSITIVE_INFINITY }[grants[0].mode];
  return grants.length <= holdersMax && grants.every(({ mode }) => mode === grants[0].mode);
}

/**
 * No incompatible holders rely on a lock at the same time, and their fenced writes never interleave. Most requests wait without a
 * limit, so a starved one keeps its session from ending.
 */
export class LockModel {
  readonly #holders = new Map<Grant, Holder>();
  readonly #writes = new Map<string, Fate>();

  async step(session: Session, random: Random): Promise<void> {
    const request = randomPick(random, REQUESTS);
    const ttlMs = randomPick(random, [500, 1000]);
    const isPaused = randomChance(random, 0.2);
    const holder = await (isPaused
      ? acquireOnce(session, request, ttlMs)
      : acquire(session, request, ttlMs, random));
    if (holder === undefined) return;
    const grant = { ...request, token: holder.fence.token };
    this.#holders.set(grant, holder);
    const sure = [...this.#holders]
      .filter(([{ name }, other]) => name === grant.name && other.isSure())
      .map(([each]) => each);
    if (sure.length > 1 && !areCompatible(sure))
      throw violation('two-holders', `Incompatible holders rely on a lock at ${session.clock.nowMs()} ms.`, {
        sure,
      });
    for (let writes = randomInteger(random, 1, 3); writes > 0; writes--) {
      await this.#write(session, grant, holder, random);
      await session.clock.sleep(randomInteger(random, 0, isPaused ? 2 * ttlMs : 30));
    }
    this.#holders.delete(grant);
    if (!isPaused || randomChance(random, 0.5)) await send(session, 'release', holder.release());
    if (randomChance(random, 0.3))
      await this.#write(session, grant, { ...holder, isSure: () => false }, random);
  }

  async check(session: Session): Promise<void> {
    const writes = await readEffects<Grant>(session, 'fenced/');
    const applied = new Set(writes.map(({ id }) => id));
    for (const [id, fate] of this.#writes)
      if (!allows(fate, Number(applied.has(id))))
        throw violation('fenced-write', 'A fenced write contradicts its outcome.', { id, fate });
    for (const ofLock of Map.groupBy(writes, ({ value }) => value.name).values())
      checkOrder(ofLock.map(({ value }) => value));
  }

  async #write(session: Session, grant: Grant, holder: Holder, random: Random): Promise<void> {
    const { client, call, knowledge } = session;
    const { fence } = holder;
    const keys = client.keyspace<Grant>(KEYSPACE);
    const id = String(knowledge.nextId());
    const key = `fenced/${id}`;
    const write = randomPick<() => Promise<unknown>>(random, [
      () => keys.set(key, grant, { fence, ...call }),
      () => keys.atomic().fence(fence).set(key, grant).commit(call),
      () => client.batch().set(keys, key, grant, { fence }).send(call).catch(toFirstError),
      () => client.transaction((tx) => (tx.fence(fence), tx.in(keys).set(key, grant)), call),
    ]);
    const result = await send(session, 'fenced write', write(), NOT_HELD);
    this.#writes.set(id, toFate(result));
    if (result instanceof HoldfastError && result.code === NOT_HELD && holder.isSure())
      throw violation('lease-early', 'A holder has lost its lock while it could rely on it.', { grant });
  }
}

function toFirstError(error: unknown): never {
  throw (error as { readonly results?: readonly unknown[] }).results?.[0] ?? error;
}

/** @param writes the grants of the fenced writes of one lock, in the order of their revisions */
function checkOrder(writes: readonly Grant[]): void {
  const last = new Map(writes.map(({ token }, i) => [token, i]));
  const active = new Map<number, Grant>();
  const seen: Grant[] = [];
  for (const [i, grant] of writes.entries()) {
    active.set(grant.token, grant);
    const overtaken = seen.find((earlier) => earlier.token > grant.token && !areCompatible([earlier, grant]));
    if (overtaken !== undefined || !areCompatible([...active.values()]))
      throw violation('two-holders', 'Fenced writes interleave, or a token has not grown.', {
        active: [...active.values()],
        overtaken,
      });
    seen.push(grant);
    if (last.get(grant.token) === i) active.delete(grant.token);
  }
}

/** A holder that renews its lock by itself. */
async function acquire(
  session: Session,
  { name, isElection, ...mode }: Request,
  ttlMs: number,
  random: Random,
): Promise<Holder | undefined> {
  const { client, call } = session;
  const lease = randomChance(random, 0.3)
    ? await session.attempt(client.lease({ ttlMs, ...call }), CONFLICT)
    : undefined;
  if (lease instanceof HoldfastError) return undefined;
  const waitMs = randomPick(random, [0, 100, undefined, undefined, undefined]);
  const options = { ...(lease === undefined ? { ttlMs } : { lease }), waitMs, ...call };
  const request = isElection
    ? client.election(name, { keyspace: KEYSPACE }).campaign(session.process, options)
    : client.lock(name, { keyspace: KEYSPACE, ...mode, ...options });
  const lock = await send(session, 'acquire', request, 'HF_LOCK_BUSY', 'HF_LEASE_NOT_FOUND');
  if (lock instanceof HoldfastError) {
    await lease?.[Symbol.asyncDispose]();
    return undefined;
  }
  const release = (): Promise<void> => (lease === undefined ? lock.release(call) : lease.revoke(call));
  return { fence: lock, isSure: () => !lock.signal.aborted, release };
}

/** A holder that never renews, like a process that is paused. */
async function acquireOnce(session: Session, request: Request, ttlMs: number): Promise<Holder | undefined> {
  const { client, clock, call } = session;
  const sentMs = clock.nowMs();
  const work = client.coordination.acquire({ keyspace: KEYSPACE, ...request, ttlMs, waitMs: 1000 }, call);
  const grant = await send(session, 'acquire', work, 'HF_LOCK_BUSY', NOT_HELD);
  if (grant instanceof HoldfastError) return undefined;
  const fence = {
    keyspace: KEYSPACE,
    name: request.name,
    isElection: request.isElection,
    token: grant.token,
  };
  const isSure = (): boolean => clock.nowMs() < sentMs + (grant.validForMs ?? 0) * (1 - DRIFT);
  return { fence, isSure, release: () => client.coordination.release(fence, call) };
}

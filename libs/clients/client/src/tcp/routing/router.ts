import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import {
  compareBytes,
  EMPTY_BYTES,
  type KeyspaceId,
  type NodeId,
  prefixEnd,
  type RangeId,
} from '@holdfast/io';
import type { Operation, RequestedStep, TransactionRequest, RangePart } from '@holdfast/transport';
import {
  allSteps,
  atStep,
  Condition,
  Consistency,
  describeExcess,
  encodeTransaction,
  HoldfastError,
  isLeaderlessLevel,
  isOfData,
  isOfInterval,
  isTransaction,
  isOfRange,
  KEY_BYTES_MAX,
  keyspaceNotFound,
  LEADERLESS_RANGE,
  mayCreateKey,
  omitRepeatedStatements,
  OpKind,
  StepKind,
  type Transaction,
  type TransactionStep,
  writesValue,
} from '@holdfast/wire';
import { KEYSPACE_UNRESOLVED, type PendingOp } from '../engine/pending-op.ts';
import { clipScan, type KeyspaceEntry, RangeMap, type RangeMapContent } from './range-map.ts';
import { Route } from './route.ts';

/** A write that exceeds a limit of its keyspace. */
interface Excess {
  readonly code: 'HF_KEY_TOO_LARGE' | 'HF_VALUE_TOO_LARGE';
  readonly detail: string;
}

/**
 * What is missing in the map, or why the operation is not possible. `keyspace-id`, `range-id`: the operation names the id of a
 * keyspace or a range that can be newer than the map.
 */
export type RoutingMiss = 'keyspace' | 'keyspace-id' | 'range' | 'range-id' | Excess | 'HF_UNSUPPORTED';

/** The detail of `HF_UNSUPPORTED`. */
const NOT_LEADERLESS =
  'transactions, patches, conditions, fences, leases, keeping the expiry, and the levels strong and bounded need a keyspace that is not leaderless; changes of sets, contexts and the levels one, quorum and all need a leaderless one';

/** Maps without a range before it counts as missing: a node can lag behind one that was created a moment ago. */
const MAPS_WITHOUT_RANGE_MIN = 3;

/** The final error of an operation without a route; undefined while a newer map may have one. */
export function routingRefusal(
  miss: RoutingMiss | undefined,
  {
    mapRequests,
    linearizableMap,
    keyspaceName,
  }: Pick<PendingOp, 'mapRequests' | 'linearizableMap' | 'keyspaceName'>,
): HoldfastError | undefined {
  if (miss === undefined || miss === 'range' || miss === 'keyspace-id') return undefined;
  if (typeof miss === 'object') return new HoldfastError(miss.code, { detail: miss.detail });
  if (miss === 'HF_UNSUPPORTED') return new HoldfastError(miss, { detail: NOT_LEADERLESS });
  if (miss === 'keyspace') return linearizableMap === 'received' ? keyspaceNotFound(keyspaceName) : undefined;
  return mapRequests < MAPS_WITHOUT_RANGE_MIN ? undefined : new HoldfastError('HF_WRONG_RANGE');
}

/** Assigns operations to ranges: the current map, and the state of each of its ranges. */
export class Router {
  #map: RangeMap | undefined;
  /** In the order of the map's ranges. */
  #routes: readonly Route<PendingOp>[] = [];
  /** Of leaderless keyspaces. */
  #leaderless: ReadonlyMap<KeyspaceId, Route<PendingOp>> = new Map();

  get map(): RangeMap | undefined {
    return this.#map;
  }

  /** The leaderless keyspaces of the map. */
  get leaderless(): readonly (readonly [KeyspaceId, Route<PendingOp>])[] {
    return [...this.#leaderless];
  }

  get routes(): readonly Route<PendingOp>[] {
    return this.#routes;
  }

  /**
   * Installs a newer map, or the changes of the current one. The state of each range is kept by its id.
   *
   * @returns the previous routes; their parked operations must be queued again
   */
  install(content: RangeMapContent): readonly Route<PendingOp>[] {
    const before = this.#routes;
    const previous = content.base === undefined ? undefined : this.#map;
    const map = new RangeMap(content, previous);
    this.#map = map;
    if (map.ranges !== previous?.ranges) this.#routes = this.#followRanges(map);
    const { keyspaces, changedKeyspaces } = content;
    const leaderless = new Map(changedKeyspaces === undefined ? [] : this.#leaderless);
    for (const id of changedKeyspaces ?? []) leaderless.delete(id);
    for (const { keyspaceId, replicas } of keyspaces)
      if (replicas !== undefined) leaderless.set(keyspaceId, this.#leaderlessRoute(keyspaceId, replicas));
    this.#leaderless = leaderless;
    return before;
  }

  #followRanges(map: RangeMap): readonly Route<PendingOp>[] {
    const byId = new Map<RangeId, Route<PendingOp>>(this.#routes.map((route) => [route.rangeId, route]));
    return map.ranges.map((range) => {
      const route = byId.get(range.rangeId);
      if (route === undefined) return new Route(range);
      route.range = range;
      if (route.leader !== 0 && !range.replicas.includes(route.leader)) route.leader = 0;
      // A hint is older than the leader proved by responses, so it is used only when that is unknown.
      if (route.leader === 0 && range.leaderHint !== route.lostLeader) route.leader = range.leaderHint;
      return route;
    });
  }

  #leaderlessRoute(keyspace: KeyspaceId, replicas: readonly NodeId[]): Route<PendingOp> {
    const range = {
      rangeId: LEADERLESS_RANGE as RangeId,
      start: EMPTY_BYTES,
      end: EMPTY_BYTES,
      replicas,
      leaderHint: 0 as const,
      generation: 0,
    };
    const route = this.#leaderless.get(keyspace);
    if (route === undefined) return new Route(range);
    route.range = range;
    return route;
  }

  /** Sets the keyspace id, the route and, for a scan, the part in the range. Returns what is missing in the map. */
  resolve(op: PendingOp): RoutingMiss | undefined {
    const map = this.#map;
    if (map === undefined) return 'range';
    if (isOfRange(op.kind) || (op.kind === OpKind.maintenance && op.range !== 0)) {
      op.route = this.#routes.find(({ rangeId }) => rangeId === op.range);
      op.keyspace = 0 as KeyspaceId;
      return op.route === undefined ? 'range-id' : undefined;
    }
    if (op.keyspace === KEYSPACE_UNRESOLVED) {
      const entry = map.keyspace(op.keyspaceName);
      if (entry === undefined || !accepts(map, op, entry.keyspaceId)) return 'keyspace';
      const excess = applySettings(map, entry, op);
      if (excess !== undefined) return excess;
      op.keyspace = entry.keyspaceId;
    } else if (op.keyspaceName === '' && op.route === undefined) {
      if (!accepts(map, op, op.keyspace)) return 'keyspace';
      // Maps contain only keyspaces with a name.
      const entry = map.keyspace(op.keyspace);
      if (isOfData(op.kind) && isNewer(map, op, op.keyspace)) return 'keyspace-id';
      const excess = entry === undefined ? undefined : applySettings(map, entry, op);
      if (excess !== undefined) return excess;
    }
    const keyspace = op.keyspace;
    const leaderless = this.#leaderless.get(keyspace);
    if (op.isLongCall) op.briefRecord = leaderless !== undefined;
    if (leaderless !== undefined && op.kind !== OpKind.dropKeyspace) return resolveLeaderless(op, leaderless);
    // It was leaderless and has been deleted. Another one can have its name.
    if (op.isLeaderless) return op.findKeyspaceAnew() ? this.resolve(op) : 'keyspace';
    const isForLeaderless = op.kind === OpKind.changeSet || op.context.length > 0;
    if (isForLeaderless || (op.asked !== undefined && isLeaderlessLevel(op.asked))) return 'HF_UNSUPPORTED';
    if (op.transaction !== undefined) return this.#resolveTransaction(map, op, op.transaction, keyspace);
    const index = op.reverse ? map.findBefore(keyspace, op.endKey) : map.find(keyspace, op.key);
    const route = this.#routes[index];
    op.route = route;
    if (route === undefined) return 'range';
    if (isOfInterval(op.kind)) {
      const clip = clipScan(route.range, keyspace, op.key, op.endKey, op.reverse);
      op.clipStart = clip.start;
      op.clipEnd = clip.end;
      op.clipNext = clip.next;
    }
    return undefined;
  }

  /** The range with the greatest key decides a transaction. */
  #resolveTransaction(
    map: RangeMap,
    op: PendingOp,
    request: TransactionRequest,
    keyspace: KeyspaceId,
  ): RoutingMiss | undefined {
    // A retry must be the same request as an attempt that may have been applied, even if a name has a new keyspace.
    const transaction =
      (op.maybeApplied ? op.resolved : undefined) ?? resolveTransaction(map, request, keyspace);
    if (transaction === undefined) return 'keyspace';
    const { checks, success, failure } = transaction;
    if (
      request.checks.some(
        ({ keyspaceId }, i) => keyspaceId !== undefined && keyspaceId !== checks[i].keyspace,
      )
    )
      return 'keyspace';
    let last = -1;
    for (const step of [...checks, ...success, ...failure]) {
      if (this.#leaderless.has(step.keyspace)) return 'HF_UNSUPPORTED';
      if (isNewer(map, op, step.keyspace)) return 'keyspace-id';
      if (isReplacement(map, op, step.keyspace)) return 'keyspace';
      const index = map.find(step.keyspace, step.key);
      if (index < 0) return 'range';
      last = Math.max(last, index);
    }
    op.route = this.#routes[last];
    op.resolved = transaction;
    op.value = encodeTransaction(transaction);
    return undefined;
  }

  /** The range where `[start, end)` begins, its leader, and where the interval continues; undefined when unknown. */
  place(
    keyspace: string | KeyspaceId,
    start: Uint8Array,
    end: Uint8Array,
  ):
    | {
        readonly range: RangeId;
        readonly leader: NodeId;
        readonly keyspace: KeyspaceId;
        readonly end: Uint8Array;
        readonly next: Uint8Array | undefined;
      }
    | undefined {
    const map = this.#map;
    const id = typeof keyspace === 'string' ? map?.keyspace(keyspace)?.keyspaceId : keyspace;
    const route = map === undefined || id === undefined ? undefined : this.#routes[map.find(id, start)];
    if (route === undefined || id === undefined || route.leader === 0) return undefined;
    const clip = clipScan(route.range, id, start, end, false);
    return { range: route.rangeId, leader: route.leader, keyspace: id, end: clip.end, next: clip.next };
  }

  /** The parts of `[start, end)` by range, in order; undefined when the map does not contain all of them. */
  parts(
    keyspace: string | KeyspaceId,
    start: Uint8Array,
    end: Uint8Array,
    countMax: number = Number.POSITIVE_INFINITY,
  ): readonly RangePart[] | undefined {
    const map = this.#map;
    const id = map?.keyspace(keyspace)?.keyspaceId;
    if (map === undefined || id === undefined) return undefined;
    const parts: RangePart[] = [];
    for (let from: Uint8Array | undefined = start; from !== undefined && parts.length < countMax;) {
      const route = this.#routes[map.find(id, from)];
      if (route === undefined) return undefined;
      const { range, leader } = route;
      const clip = clipScan(range, id, from, end, false);
      const { rangeId, generation } = range;
      parts.push({ start: clip.start, end: clip.end, keyspaceId: id, range: rangeId, generation, leader });
      from = clip.next;
    }
    return parts;
  }

  /** Where a scan continues after a response with the resume key `answered` (empty = the part is complete). */
  resumeKey(op: PendingOp, answered: Uint8Array): Uint8Array | undefined {
    const key = answered.length === 0 ? op.clipNext : normalized(answered);
    if (key === undefined) return undefined;
    // No key is between the resume key and the other end.
    if (op.reverse) return compareBytes(key, op.key) > 0 ? key : undefined;
    return op.endKey.length === 0 || compareBytes(key, op.endKey) < 0 ? key : undefined;
  }
}

/** An operation that continues an earlier one must not reach another keyspace of the same name. */
function accepts(map: RangeMap, op: PendingOp, keyspace: KeyspaceId): boolean {
  return (op.requiredKeyspace === 0 || op.requiredKeyspace === keyspace) && !isReplacement(map, op, keyspace);
}

/** Whether the keyspace has got its name after the first attempt of a repeated operation. */
function isReplacement(map: RangeMap, { repeatedSince }: PendingOp, keyspace: KeyspaceId): boolean {
  return (
    repeatedSince !== Number.POSITIVE_INFINITY && (map.keyspace(keyspace)?.nameFreedAt ?? 0) > repeatedSince
  );
}

/**
 * Whether a keyspace can be newer than the map. It can be leaderless: a range would acknowledge its writes for a moment, and
 * no read would find them.
 */
function isNewer(map: RangeMap, op: PendingOp, keyspace: KeyspaceId): boolean {
  const isUnknown = keyspace !== SYSTEM_KEYSPACE_ID && map.keyspace(keyspace) === undefined;
  return isUnknown && op.linearizableMap !== 'received';
}

/** Any replica executes an operation of a leaderless keyspace, with the level that the caller has named. */
function resolveLeaderless(op: PendingOp, route: Route<PendingOp>): RoutingMiss | undefined {
  const { asked } = op;
  if (isTransaction(op.kind) || asked === Consistency.strong || asked === Consistency.bounded)
    return 'HF_UNSUPPORTED';
  op.isLeaderless = true;
  op.route = route;
  if (!op.isWrite) op.consistency = Consistency.eventual;
  op.level = asked === Consistency.eventual ? Consistency.one : (asked ?? 0);
  // The new version follows the revision that the caller has seen. Conditions, which use the field, are rejected.
  if (op.isWrite && op.condition === Condition.none) op.revision = op.minRevision;
  op.clipStart = op.key;
  op.clipEnd = op.endKey;
  op.clipNext = undefined;
  return undefined;
}

/** Checks an operation against the limits of its keyspace before the first attempt. Returns the exceeded limit. */
function applySettings(map: RangeMap, entry: KeyspaceEntry, op: PendingOp): RoutingMiss | undefined {
  if (op.ignoresLimits && entry.replicas !== undefined) {
    op.exceedsLimits = true;
    return undefined;
  }
  const excess = findExcess(entry, op) ?? excessOfSteps(map, entry, op);
  op.exceedsLimits = excess !== undefined;
  // An earlier request with this idempotency key may have been applied under other limits. Only its range knows that.
  if (op.exceedsLimits && (op.idempotencyKey.length === 0 || entry.replicas !== undefined)) return excess;
  if (op.ttlByDefault) op.ttlMs = entry.defaultTtlMs;
  return undefined;
}

/**
 * The limits of a keyspace apply to new values: longer keys can be removed, and the size of a counter does not depend
 * on its caller.
 */
function findExcess(
  { keyBytesMax, valueBytesMax }: KeyspaceEntry,
  {
    kind,
    key,
    value = EMPTY_BYTES,
    patchFlags,
  }: Pick<Operation | RequestedStep, 'kind' | 'key' | 'value' | 'patchFlags'>,
): Excess | undefined {
  if (!mayCreateKey(kind) && kind !== OpKind.changeSet) return undefined;
  if (keyBytesMax > 0 && key.length > keyBytesMax)
    return { code: 'HF_KEY_TOO_LARGE', detail: describeExcess('key', key, keyBytesMax) };
  // Only the range knows the result of a patch.
  const isTooLong =
    writesValue(kind) && patchFlags === undefined && valueBytesMax > 0 && value.length > valueBytesMax;
  return isTooLong
    ? { code: 'HF_VALUE_TOO_LARGE', detail: describeExcess('value', value, valueBytesMax) }
    : undefined;
}

/** Like {@link findExcess} for the steps of a transaction, each with the limits of its own keyspace. */
function excessOfSteps(
  map: RangeMap,
  own: KeyspaceEntry,
  { transaction }: PendingOp,
): RoutingMiss | undefined {
  if (transaction === undefined) return undefined;
  const steps = allSteps(transaction);
  for (const step of steps) {
    const entry = step.keyspace === undefined ? own : map.keyspace(step.keyspace);
    const excess = entry === undefined ? undefined : findExcess(entry, step);
    if (excess !== undefined) return atStep(excess, steps.indexOf(step), steps.length);
  }
  return undefined;
}

/** The transaction with ids instead of names; undefined when one is missing in the map. */
function resolveTransaction(
  map: RangeMap,
  { checks, success, failure }: TransactionRequest,
  keyspace: KeyspaceId,
): Transaction | undefined {
  let known = true;
  const resolveId = (name: string | KeyspaceId | undefined): KeyspaceId => {
    if (name === undefined) return keyspace;
    const id = typeof name === 'string' ? map.keyspace(name)?.keyspaceId : name;
    if (id === undefined) known = false;
    return id ?? keyspace;
  };
  const defaultTtl = (name: string | KeyspaceId | undefined): number =>
    map.keyspace(name ?? keyspace)?.defaultTtlMs ?? 0;
  const step = ({
    kind,
    keyspace: name,
    key,
    value,
    contentType,
    ttlMs,
    patchFlags,
    lease,
    needsQuota,
    omitsResult,
    restoredExpiry,
  }: RequestedStep): TransactionStep => {
    const mayExpire = mayCreateKey(kind) && lease === undefined && restoredExpiry === undefined;
    return {
      kind: patchFlags === undefined ? kind : StepKind.patch,
      patchFlags,
      valueBytesMax: patchFlags === undefined ? undefined : map.keyspace(name ?? keyspace)?.valueBytesMax,
      keyspace: resolveId(name),
      key,
      value: value ?? EMPTY_BYTES,
      contentType: contentType ?? EMPTY_BYTES,
      ttlMs: mayExpire && ttlMs !== 'never' ? (ttlMs ?? defaultTtl(name)) : (restoredExpiry ?? 0),
      ttlByDefault: mayExpire && ttlMs === undefined,
      needsQuota,
      omitsResult,
      isRestored: restoredExpiry !== undefined,
      lease,
    };
  };
  const transaction: Transaction = {
    checks: checks.map(
      ({ keyspace: name, key, condition, revision, value, isRequired, isOptimistic, retryOf }) => ({
        isRequired,
        isOptimistic,
        retryOf,
        keyspace: resolveId(name),
        key,
        condition,
        revision: revision ?? 0,
        value: value ?? EMPTY_BYTES,
      }),
    ),
    success: omitRepeatedStatements(success.map(step)),
    failure: failure.map(step),
  };
  return known ? transaction : undefined;
}

/**
 * A node may return the key immediately after one of the largest size, which is too large to be sent. The next valid
 * key replaces it.
 */
function normalized(key: Uint8Array): Uint8Array | undefined {
  if (key.length <= KEY_BYTES_MAX) return key;
  return prefixEnd(key.subarray(0, KEY_BYTES_MAX));
}

import type { Owner } from '@holdfast/catalog';
import type {
  Fence,
  GrantedRows,
  Named,
  Operation,
  RequestedCheck,
  RequestedStep,
  TransactionRequest,
} from '@holdfast/client';
import { crc32, EMPTY_BYTES, encodeUtf8, type KeyspaceId, keySuccessor, prefixEnd, utf8 } from '@holdfast/io';
import {
  countStatementReads,
  describeMissingKeyspace,
  findEndKey,
  findReturned,
  HoldfastError,
  isWrite,
  listRows,
  OpKind,
  RowBlockReader,
} from '@holdfast/wire';
import type { Accounts } from '../usage/accounts.ts';
import { AccessDenied, type MissingRight } from './access-denied.ts';
import {
  authorize,
  type Decision,
  grantedKeyspace,
  grantedSpans,
  isForKeyspaceId,
  type NamedKeyspace,
  type Span,
  WHOLE_KEYSPACE,
} from './authorize.ts';
import type { Budget } from '../usage/budget.ts';
import { CLUSTER, type Grant, type Principal, type Role, ROLES } from './principal.ts';
import { PER_OPERATION } from '../usage/per-operation.ts';
import type { Usage } from '../usage/usage.ts';

/** The parts of an operation that determine whether it is allowed. */
export interface RequestedOperation {
  readonly kind: OpKind;
  /** Its name; replaced by the id of the grant when it is permitted. */
  keyspace: string | KeyspaceId;
  readonly key: Uint8Array;
  readonly value?: Uint8Array | undefined;
  /** Scan: empty for the end of the keyspace. */
  readonly endKey?: Uint8Array | undefined;
  transaction?: TransactionRequest | undefined;
  fence?: Fence | undefined;
  /** Removed if the caller may leave no record. */
  idempotencyKey?: Uint8Array | undefined;
  readonly lease?: number | undefined;
  readonly patchFlags?: number | undefined;
  /** Set when it is permitted: the tenant of the operation. */
  tenant?: number | undefined;
  meter?: Operation['meter'];
  /** Likewise, if it can have leases. */
  leaseTenant?: string | undefined;
  /** Likewise, if it can change events of a feed. */
  mayReadPrefix?: Caller['mayReadPrefix'] | undefined;
}

/** A key without a value does not fail a transaction, so this discloses nothing but the grants of the caller. */
const HIDDEN_STEP = 'the transaction reads or checks a key that this token may not read';

/**
 * The caller of a request. The handle of a request checks each operation here before it is sent.
 *
 * Errors: `HF_KEYSPACE_NOT_FOUND` in a keyspace without any grant, as if it did not exist; `HF_KEY_NOT_FOUND` for reads
 * of a single key without a grant, as if it had no value; otherwise `HF_FORBIDDEN`.
 */
export class Caller {
  readonly principal: Principal;
  /** The number of its tenant for the client and the nodes, which distribute their work fairly between tenants. */
  readonly tenant: number;
  #usage: Usage | undefined;
  #budget: Budget | undefined;
  #accounts: Pick<Accounts, 'monotonicMs'> | undefined;
  #pinnedIds: ReadonlyMap<string, KeyspaceId> | undefined;
  #onAccess: ((role: Role, keyspace: string) => void) | undefined;

  constructor(principal: Principal) {
    this.principal = principal;
    // 0 is the gateway itself.
    this.tenant = crc32(utf8(principal.tenant)) || 1;
  }

  /** The tenant whose leases it can use. Undefined: all leases, for administrators of the cluster. */
  get leaseTenant(): string | undefined {
    return this.mayCluster('admin') ? undefined : this.principal.tenant;
  }

  /** The caller as the owner of what it creates. */
  get owner(): Owner {
    const { id, tenant } = this.principal;
    return { id, tenant, ...(this.mayCluster('admin') && { isAdministrator: true }) };
  }

  /** The counters for its operations. */
  get usage(): Usage | undefined {
    return this.#usage;
  }

  /** Undefined: no limits. */
  get budget(): Budget | undefined {
    return this.#budget;
  }

  /** The same caller for one request, which reports each permitted access to the data of a keyspace. */
  observed(onAccess: (role: Role, keyspace: string) => void): Caller {
    const caller = new Caller(this.principal);
    caller.#onAccess = onAccess;
    caller.#pinnedIds = this.#pinnedIds;
    return caller;
  }

  /** The same caller for the rest of its request, after a restore has given its keyspaces new ids. */
  withGrants(grants: readonly Grant[]): Caller {
    const caller = new Caller({ ...this.principal, grants });
    [caller.#usage, caller.#budget, caller.#accounts] = [this.#usage, this.#budget, this.#accounts];
    [caller.#onAccess, caller.#pinnedIds] = [this.#onAccess, this.#pinnedIds];
    return caller;
  }

  /** The same caller for long work, which reaches only the keyspaces that have these ids when it sends a request. */
  pinned(ids: ReadonlyMap<string, KeyspaceId>): Caller {
    const grants = this.principal.grants.filter((grant) => isForKeyspaceId(grant, ids.get(grant.keyspace)));
    const caller = new Caller({ ...this.principal, grants });
    caller.#onAccess = this.#onAccess;
    caller.#pinnedIds = ids;
    return caller;
  }

  /** Reports an access that needs no further check, such as the stored data that a permitted write returns. */
  noteAccess(role: Role, keyspace: string): void {
    this.#onAccess?.(role, keyspace);
  }

  /** Call this for each request before anything is counted. */
  countIn(accounts: Pick<Accounts, 'getUsage' | 'getBudget' | 'monotonicMs'>): void {
    this.#usage = accounts.getUsage(this.principal.tenant);
    if (this.#accounts !== undefined) return;
    this.#budget = accounts.getBudget(this.principal);
    this.#accounts = accounts;
  }

  /** Adds the bytes that a write has stored to its usage, and takes them from its budget. */
  chargeWritten(bytes: number): void {
    this.#usage?.written(bytes);
    if (this.#accounts !== undefined) this.#budget?.spendWritten(this.#accounts.monotonicMs(), bytes);
  }

  /** Takes the stored rows that nodes have read for it, returned or not, from its budget. */
  chargeReads(count: number): void {
    if (count > 0 && this.#accounts !== undefined)
      this.#budget?.spendOperations(this.#accounts.monotonicMs(), count / PER_OPERATION.read);
  }

  /** See `Budget.payForMessage`. */
  payForMessage(isFirst: boolean): boolean {
    if (this.#accounts === undefined || this.#budget === undefined) return true;
    return this.#budget.payForMessage(this.#accounts.monotonicMs(), isFirst);
  }

  /** See `Budget.refundDeliveries`. */
  refundDeliveries(deliveries: number): void {
    if (this.#accounts !== undefined)
      this.#budget?.refundDeliveries(this.#accounts.monotonicMs(), deliveries);
  }

  /** Changes the operation to what must be sent if it is allowed, and returns it. @throws HoldfastError. */
  permit<T extends RequestedOperation>(
    operation: T,
  ): Omit<T, 'keyspace'> & Pick<RequestedOperation, 'keyspace'> {
    const { kind, transaction, fence, lease } = operation;
    const keyspace = nameIn(operation.keyspace);
    operation.tenant = this.tenant;
    operation.meter = this;
    if (transaction !== undefined || lease !== undefined) operation.leaseTenant = this.leaseTenant;
    if (transaction !== undefined) {
      const permitted = this.#permitSteps(keyspace, transaction);
      const { checks, success, failure } = permitted;
      operation.transaction = permitted;
      if (operation.idempotencyKey !== undefined && !this.#mayRecord(keyspace, transaction))
        operation.idempotencyKey = undefined;
      // Not before the rights are checked, because the charge discloses how many rows the checks have counted.
      this.chargeReads(countStatementReads(checks));
      if ((permitted.acknowledge ?? permitted.cancel ?? permitted.reschedule) !== undefined)
        operation.mayReadPrefix = this.mayReadPrefix.bind(this);
      // A transaction is routed by its first step.
      operation.keyspace = [...checks, ...success, ...failure][0]?.keyspace ?? keyspace;
      this.#usage?.operation(kind);
      return operation;
    }
    operation.keyspace =
      kind === OpKind.putRows
        ? this.#demandRows(keyspace, operation)
        : this.#demand(isWrite(kind) ? 'write' : 'read', keyspace, findSpan(operation));
    if (returnsValue(operation)) this.#onAccess?.('read', keyspace);
    if (fence !== undefined) operation.fence = this.permitName('read', fence);
    this.#usage?.operation(kind);
    return operation;
  }

  /** A block is permitted at once if one grant has all keys between its rows, and otherwise row by row. */
  #demandRows(name: string, { key, value = EMPTY_BYTES }: RequestedOperation): string | KeyspaceId {
    const first = new RowBlockReader(value);
    first.next();
    const whole = { start: first.key, end: keySuccessor(key) };
    const spans = this.mayWrite({ name }, whole) ? [whole] : listRows(value);
    const bound = spans.map((span) => this.#demand('write', name, span));
    const [granted = name, other] = new Set(bound.filter((one) => one !== name));
    // One of the grants is for an earlier keyspace with this name.
    if (other !== undefined) throw refusal('keyspace_hidden', { role: 'write', keyspace: name });
    return granted;
  }

  /** A check discloses something about each of its keys, so it needs the right to read them all, whoever has sealed it. */
  #permitSteps(keyspace: string, transaction: TransactionRequest): TransactionRequest {
    const { checks, success, failure, fences, enqueue, acknowledge, cancel, reschedule } = transaction;
    const permitted = <S extends RequestedCheck | RequestedStep>(step: S): S => {
      const writes = 'kind' in step && isWrite(step.kind);
      const name = step.keyspace === undefined ? keyspace : nameIn(step.keyspace);
      const span = 'kind' in step ? { key: step.key } : toSpan(step);
      const granted = this.#demand(writes ? 'write' : 'read', name, span, HIDDEN_STEP);
      if (writes && returnsValue(step)) this.#onAccess?.('read', name);
      if ('retryOf' in step && !this.#mayReserve(name, granted, span))
        return { ...step, keyspace: granted, retryOf: undefined };
      return step.keyspace === granted ? step : { ...step, keyspace: granted };
    };
    return {
      checks: checks.map(permitted),
      success: success.map(permitted),
      failure: failure.map(permitted),
      ...(fences && { fences: fences.map((fence) => this.permitName('read', fence)) }),
      ...(enqueue && { enqueue: enqueue.map((message) => this.permitName('write', message)) }),
      ...(acknowledge && { acknowledge: acknowledge.map((delivery) => this.permitName('write', delivery)) }),
      ...(cancel && { cancel: cancel.map((step) => this.permitName('write', step)) }),
      ...(reschedule && { reschedule: reschedule.map((step) => this.permitName('write', step)) }),
    };
  }

  /**
   * The record of a transaction takes space, and an idempotency key of the tenant, so it needs the right to write one of its keys. Any
   * other transaction only reads, and can be repeated without one.
   */
  #mayRecord(keyspace: string, transaction: TransactionRequest): boolean {
    const { checks, success, failure, enqueue, acknowledge, cancel, reschedule } = transaction;
    if ([enqueue, acknowledge, cancel, reschedule].some((steps = []) => steps.length > 0)) return true;
    return [success, failure, checks].some((steps) =>
      steps.some(({ keyspace: name = keyspace, key }) => this.mayWrite({ name: nameIn(name) }, { key })),
    );
  }

  /** A reservation delays the writes of others, so it needs the right to write, as `SELECT … FOR UPDATE` does in PostgreSQL. */
  #mayReserve(name: string, granted: string | KeyspaceId, span: Span): boolean {
    return this.mayWrite({ name }, span) && this.#bind('write', name, span) === granted;
  }

  /**
   * Checks the use of a lock, an election, a queue or a rate limit, whose name needs the same grant as a key. Returns it with the
   * keyspace to use.
   *
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, `HF_FORBIDDEN`
   */
  permitName<N extends Named>(role: Role, named: N): Omit<N, 'keyspace'> & Named {
    const name = nameIn(named.keyspace);
    const key = encodeUtf8(named.name);
    if (key === undefined)
      throw new HoldfastError('HF_BAD_REQUEST', { detail: 'the name has a lone surrogate' });
    const decision = authorize(this.principal, role, { name }, { key });
    // Every name exists, so there is nothing to hide.
    if (decision !== 'allowed')
      throw refusal(decision === 'key_hidden' ? 'forbidden' : decision, { role, keyspace: name });
    this.#onAccess?.(role, name);
    return { ...named, keyspace: this.#bind(role, name, { key }) };
  }

  /** Checks and counts a request for a lease, which needs this role for any key. @throws HoldfastError `HF_FORBIDDEN` */
  permitLease(role: Role): void {
    this.permitSomewhere(role);
    this.countCoordination(role);
  }

  /** @throws HoldfastError `HF_FORBIDDEN` unless it has this role for any key */
  permitSomewhere(role: Role): void {
    const isGranted = this.principal.grants.some((grant) => ROLES.indexOf(grant.role) >= ROLES.indexOf(role));
    if (!isGranted) throw new HoldfastError('HF_FORBIDDEN');
  }

  /** Counts a request for a lease, a lock, a queue or a rate limit: a change as a transaction, and an inspection as a get. */
  countCoordination(role: Role): void {
    this.#usage?.operation(role === 'read' ? OpKind.get : OpKind.transaction);
  }

  /**
   * Checks a watch of all keys from `start` to `end` (excluded; empty = the end of the keyspace). Returns the keyspace
   * to watch. @throws HoldfastError.
   */
  permitWatch(keyspace: string, start: Uint8Array, end: Uint8Array): string | KeyspaceId {
    const granted = this.#demand('read', keyspace, { start, end });
    this.#usage?.watch();
    return granted;
  }

  /**
   * Checks an operation on the keyspace itself, such as a change of its settings. Returns the keyspace to use. @throws
   * HoldfastError.
   */
  permitKeyspace(role: Role, keyspace: NamedKeyspace): string | KeyspaceId {
    const decision = authorize(this.principal, role, keyspace, WHOLE_KEYSPACE);
    if (decision !== 'allowed') throw refusal(decision, { role, keyspace: keyspace.name });
    return this.#bind(role, keyspace.name, WHOLE_KEYSPACE);
  }

  /** As {@link permitKeyspace}, for an operation that reads all rows and reports on them, such as the verification of an index. */
  permitInspection(role: Role, name: string): string | KeyspaceId {
    const keyspace = this.permitKeyspace(role, { name });
    this.#onAccess?.('read', name);
    this.#usage?.operation(OpKind.scan);
    return keyspace;
  }

  /** Checks an operation on the whole cluster. @throws HoldfastError HF_FORBIDDEN. */
  permitCluster(role: Role): void {
    if (!this.mayCluster(role)) throw new AccessDenied('HF_FORBIDDEN', { role });
  }

  mayCluster(role: Role): boolean {
    return authorize(this.principal, role, { name: CLUSTER }, WHOLE_KEYSPACE) === 'allowed';
  }

  mayRead(keyspace: NamedKeyspace, span: Span): boolean {
    return authorize(this.principal, 'read', keyspace, span) === 'allowed';
  }

  /** Whether it may read all keys with a prefix, as the events of a feed require. @param granted as {@link permitName} has returned it */
  mayReadPrefix(prefix: string, granted: string | KeyspaceId): boolean {
    const bound = this.principal.grants.find(({ keyspaceId }) => keyspaceId === granted);
    // With the id 0, a grant for an earlier keyspace of this name does not count.
    const keyspace = { name: bound?.keyspace ?? String(granted), id: bound?.keyspaceId ?? 0 };
    const start = utf8(prefix);
    return this.mayRead(keyspace, { start, end: prefixEnd(start) ?? EMPTY_BYTES });
  }

  mayWrite(keyspace: NamedKeyspace, span: Span): boolean {
    return authorize(this.principal, 'write', keyspace, span) === 'allowed';
  }

  /** Whether the caller has all rights in the grant, and can therefore pass it on. */
  mayGrant({ role, keyspace: name, keyspaceId: id, start, end }: Grant): boolean {
    return authorize(this.principal, role, { name, id }, { start, end }) === 'allowed';
  }

  /**
   * The rows of a keyspace that the caller can access. Queries use no others, neither for rows nor for counts and
   * plans.
   *
   * @throws HoldfastError
   */
  grantedRows(role: Role, name: string): GrantedRows {
    const decision = authorize(this.principal, role, { name }, WHOLE_KEYSPACE);
    const keyspace = this.#bind(role, name, WHOLE_KEYSPACE);
    const keys = decision === 'allowed' ? undefined : grantedSpans(this.principal, role, name);
    if (decision !== 'allowed' && keys?.length === 0) throw refusal(decision, { role, keyspace: name });
    this.#onAccess?.(role, name);
    return { keyspace, keys };
  }

  /** Whether the caller has any grant in the keyspace, so that its name is visible. */
  maySee(keyspace: NamedKeyspace): boolean {
    return authorize(this.principal, 'read', keyspace, WHOLE_KEYSPACE) !== 'keyspace_hidden';
  }

  /** Whether the caller can read at least one key of the keyspace. */
  mayReadSome(keyspace: NamedKeyspace): boolean {
    return this.maySee(keyspace) && grantedSpans(this.principal, 'read', keyspace.name).length > 0;
  }

  #bind(role: Role, name: string, span: Span): string | KeyspaceId {
    return this.#pinnedIds?.get(name) ?? grantedKeyspace(this.principal, role, name, span);
  }

  /** @param hiddenDetail of the error for a key that may not be read */
  #demand(role: Role, name: string, span: Span, hiddenDetail?: string): string | KeyspaceId {
    const decision = authorize(this.principal, role, { name }, span);
    if (decision !== 'allowed') throw refusal(decision, { role, keyspace: name }, hiddenDetail);
    this.#onAccess?.(role, name);
    return this.#bind(role, name, span);
  }
}

/** All keys that a check depends on. */
function toSpan({ key, condition, value = EMPTY_BYTES }: RequestedCheck): Span {
  const end = findEndKey({ condition, value });
  return end === undefined ? { key } : { start: key, end };
}

/** Whether the result of a write has the stored value. */
function returnsValue(write: Pick<RequestedStep, 'patchFlags'> & { readonly kind: number }): boolean {
  return write.kind === OpKind.increment || findReturned(write) !== undefined;
}

/** Grants contain names, so a number would bypass them. */
function nameIn(keyspace: string | KeyspaceId): string {
  if (typeof keyspace === 'string') return keyspace;
  throw new HoldfastError('HF_FORBIDDEN');
}

function refusal(
  decision: Exclude<Decision, 'allowed'>,
  missing: MissingRight,
  hiddenDetail?: string,
): HoldfastError {
  switch (decision) {
    case 'keyspace_hidden':
      return new AccessDenied('HF_KEYSPACE_NOT_FOUND', missing, describeMissingKeyspace(missing.keyspace));
    case 'key_hidden':
      return new AccessDenied('HF_KEY_NOT_FOUND', missing, hiddenDetail);
    case 'forbidden':
      return new AccessDenied('HF_FORBIDDEN', missing);
  }
}

/** The keys that an operation on one key or one interval can reach. */
function findSpan({ kind, key, endKey = EMPTY_BYTES }: RequestedOperation): Span {
  return kind === OpKind.scan || kind === OpKind.deleteRange ? { start: key, end: endKey } : { key };
}

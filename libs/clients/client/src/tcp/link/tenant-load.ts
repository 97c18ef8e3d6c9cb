/** What the load of a tenant depends on. */
interface SizedOp {
  readonly bytes: number;
  readonly isWrite: boolean;
}

/** A tenant with at most this many bytes in progress uses the common queue. */
const SMALL_LOAD_BYTES = 32 * 1024;
/** Likewise for a tenant without others beside it, if its operations have at most this average size. */
const SMALL_LOAD_ALONE_BYTES = 512 * 1024;
const SMALL_OPERATION_BYTES = 2048;
/** A write of more bytes takes long by itself. A few reads of its tenant do not wait for it. */
const LONG_WRITE_BYTES = 512 * 1024;
const BESIDE_LONG_WRITE_OPS_MAX = 16;
/** Fixed cost of an operation in addition to its bytes: a frame of small operations takes a few milliseconds. */
const OPERATION_BYTES = 512;
/** Weight of the latest response in the estimate for the next one. */
const NEWEST_WEIGHT = 1 / 8;

/** A tenant whose responses have at least this average size is remembered when it has no work, in bytes. */
const LARGE_ANSWER_BYTES = 4096;
const REMEMBERED_MAX = 1000;

/** The work in progress that a client has for one of its tenants, at all nodes. */
export class TenantLoad {
  readonly tenant: number;
  #ops = 0;
  #bytes = 0;
  #longWrites = 0;
  /** Average size of recent responses, in bytes. */
  #answerBytes = 0;
  /** The lane from which its last frame was taken, and how long the first operation of that frame had waited. */
  #lastSent: { readonly queue: { readonly length: number }; readonly waitedMs: number } | undefined;

  constructor(tenant: number) {
    this.tenant = tenant;
  }

  isSmall(isBesideOthers: boolean): boolean {
    const bytes = this.#bytes + this.#ops * (OPERATION_BYTES + this.#answerBytes);
    if (bytes <= SMALL_LOAD_BYTES) return true;
    return !isBesideOthers && bytes <= Math.min(SMALL_LOAD_ALONE_BYTES, this.#ops * SMALL_OPERATION_BYTES);
  }

  /** Whether it has few operations in progress, of which one is a long write. */
  get hasOneLongWrite(): boolean {
    return this.#longWrites === 1 && this.#ops <= BESIDE_LONG_WRITE_OPS_MAX;
  }

  hasMore(ops: number, bytes: number): boolean {
    return this.#ops > ops || this.#bytes > bytes;
  }

  /**
   * How long its operations wait to be sent, in milliseconds; 0 if none waits. It is measured when they leave their lane, so a node
   * that does not respond at all causes no backlog.
   */
  get backlogMs(): number {
    return this.#lastSent === undefined || this.#lastSent.queue.length === 0 ? 0 : this.#lastSent.waitedMs;
  }

  dequeued(queue: { readonly length: number }, waitedMs: number): void {
    this.#lastSent = { queue, waitedMs };
  }

  get isOver(): boolean {
    return this.#ops === 0;
  }

  get hasLargeAnswers(): boolean {
    return this.#answerBytes >= LARGE_ANSWER_BYTES;
  }

  begun({ bytes }: SizedOp): void {
    this.#ops++;
    this.#bytes += bytes;
    if (bytes > LONG_WRITE_BYTES) this.#longWrites++;
  }

  ended({ bytes }: SizedOp): void {
    this.#ops--;
    this.#bytes -= bytes;
    if (bytes > LONG_WRITE_BYTES) this.#longWrites--;
  }

  answered(bytes: number): void {
    this.#answerBytes += (bytes - this.#answerBytes) * NEWEST_WEIGHT;
  }

  /** Estimated bytes of the operation and its response. It is an integer, so that the sum of a lane returns to exactly 0. */
  estimateCost({ bytes, isWrite }: SizedOp): number {
    return OPERATION_BYTES + (isWrite ? bytes : bytes + Math.ceil(this.#answerBytes));
  }
}

/** The tenants with work in progress, and some that had large responses: the next ones are expected to be as large. */
export class TenantLoads {
  readonly #loads = new Map<number, TenantLoad>();
  /** In the order in which they last had work. Some have work again. */
  readonly #remembered = new Set<TenantLoad>();

  /** @returns undefined for a client with a single tenant. */
  begun(tenant: number, op: SizedOp): TenantLoad | undefined {
    if (tenant === 0) return undefined;
    let load = this.#loads.get(tenant);
    if (load === undefined) this.#loads.set(tenant, (load = new TenantLoad(tenant)));
    load.begun(op);
    return load;
  }

  /** Whether a tenant has more in progress than this. False for a client with a single tenant. */
  hasMore(tenant: number, ops: number, bytes: number): boolean {
    return this.#loads.get(tenant)?.hasMore(ops, bytes) === true;
  }

  getBacklogMs(tenant: number): number {
    return this.#loads.get(tenant)?.backlogMs ?? 0;
  }

  ended(load: TenantLoad, op: SizedOp): void {
    load.ended(op);
    if (!load.isOver) return;
    this.#remembered.delete(load);
    if (load.hasLargeAnswers) this.#remembered.add(load);
    else this.#loads.delete(load.tenant);
    if (this.#remembered.size <= REMEMBERED_MAX) return;
    const [oldest] = this.#remembered;
    this.#remembered.delete(oldest);
    if (oldest.isOver) this.#loads.delete(oldest.tenant);
  }
}

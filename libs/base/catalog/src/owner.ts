/** Who has created something that outlives its request, such as a keyspace, a job or a feed (ADR 0144). */
export interface Owner {
  /** Of the principal: `root`, the id of an API key, the subject of a JWT or a session, or the name of a client certificate. */
  readonly id: string;
  readonly tenant: string;
  /** It administered the cluster at the time, so that it can use the reserve of a shared limit. */
  readonly isAdministrator?: boolean | undefined;
}

/** The use of a limit that several tenants share, including what is being requested, in the unit of that limit. */
export interface SharedUse {
  readonly total: number;
  /** The part of the total that belongs to the tenant of the owner. */
  readonly ofTenant: number;
}

/** The fraction of every shared limit that only administrators of the cluster can use. */
const RESERVE = 1 / 8;

/**
 * Decides whether an owner can take more of a shared limit. A tenant never holds more than it leaves to the others, so the first one
 * gets half of what is outside of the reserve, and no number of tenants has to be configured. These are the dynamic thresholds of
 * shared packet buffers with α = 1 (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches", 1998).
 *
 * @param owner undefined for a client of the nodes, which has all rights
 * @returns the bound that the use exceeds, or undefined if it is admitted
 */
export function findExceededBound(
  limit: number,
  { total, ofTenant }: SharedUse,
  owner: Owner | undefined,
): 'limit' | 'share' | undefined {
  if (total > limit) return 'limit';
  if (owner === undefined || owner.isAdministrator === true) return undefined;
  return ofTenant > limit * (1 - RESERVE) - total ? 'share' : undefined;
}

/** The places of one process that tenants share by the rule of {@link findExceededBound}, such as its open watches. */
export class SharedPlaces {
  readonly #limit: number;
  /** By holder. */
  readonly #tenants = new Map<object, string>();
  readonly #counts = new Map<string, number>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  hasPlaceFor(owner: Owner): boolean {
    const use = { total: this.#tenants.size + 1, ofTenant: (this.#counts.get(owner.tenant) ?? 0) + 1 };
    return findExceededBound(this.#limit, use, owner) === undefined;
  }

  take(holder: object, { tenant }: Owner): void {
    this.#tenants.set(holder, tenant);
    this.#counts.set(tenant, (this.#counts.get(tenant) ?? 0) + 1);
  }

  /** Has no effect if the holder has no place. */
  release(holder: object): void {
    const tenant = this.#tenants.get(holder);
    if (tenant === undefined) return;
    this.#tenants.delete(holder);
    const left = (this.#counts.get(tenant) ?? 0) - 1;
    if (left > 0) this.#counts.set(tenant, left);
    else this.#counts.delete(tenant);
  }
}

interface Share<V> {
  bytes: number;
  /** The least recently used one first. */
  readonly entries: Map<string, { readonly value: V; readonly bytes: number }>;
}

/**
 * A cache in which each tenant has entries of its own. When it is full, the tenant with the most memory loses its least recently used
 * entry, so no tenant can displace one that has less than an equal share.
 */
export class FairCache<V> {
  readonly #shares = new Map<number, Share<V>>();
  readonly #bytesMax: number;
  readonly #entryBytesMin: number;
  #bytes = 0;

  constructor({ entriesMax, bytesMax }: { readonly entriesMax: number; readonly bytesMax: number }) {
    this.#bytesMax = bytesMax;
    this.#entryBytesMin = Math.ceil(bytesMax / entriesMax);
  }

  get(tenant: number, key: string): V | undefined {
    const entries = this.#shares.get(tenant)?.entries;
    const entry = entries?.get(key);
    if (entries === undefined || entry === undefined) return undefined;
    entries.delete(key);
    entries.set(key, entry);
    return entry.value;
  }

  /** @param bytes an estimate of the memory of the key and the value */
  set(tenant: number, key: string, value: V, bytes: number): void {
    this.#delete(tenant, key);
    const share: Share<V> = this.#shares.get(tenant) ?? { bytes: 0, entries: new Map() };
    const entry = { value, bytes: Math.max(bytes, this.#entryBytesMin) };
    this.#shares.set(tenant, share);
    share.entries.set(key, entry);
    share.bytes += entry.bytes;
    this.#bytes += entry.bytes;
    while (this.#bytes > this.#bytesMax) this.#evict();
  }

  #evict(): void {
    const [tenant, { entries }] = [...this.#shares].reduce((a, b) => (b[1].bytes > a[1].bytes ? b : a));
    const [oldest] = entries.keys();
    this.#delete(tenant, oldest);
  }

  #delete(tenant: number, key: string): void {
    const share = this.#shares.get(tenant);
    const entry = share?.entries.get(key);
    if (share === undefined || entry === undefined) return;
    share.entries.delete(key);
    share.bytes -= entry.bytes;
    this.#bytes -= entry.bytes;
    if (share.entries.size === 0) this.#shares.delete(tenant);
  }
}

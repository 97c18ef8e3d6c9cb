import { type KeyInterval, keyText } from '@holdfast/io';
import type { RequestedStep } from '@holdfast/transport';
import { HoldfastError, TRANSACTION_BYTES_MAX } from '@holdfast/wire';
import { ATOMIC_ROWS_MAX } from '../language/atomic-limits.ts';
import { isRelativeStep } from './pending-steps.ts';

interface Entry {
  readonly step: RequestedStep;
  readonly position: number;
  /** The entry of the key that was added before this one. */
  readonly older: Entry | undefined;
  /** The step of the key that the commit applies before this one. */
  readonly previous: Entry | undefined;
}

/**
 * The steps that an attempt of a transaction will commit. A put or a deletion replaces one that it follows. Patches and increments are
 * kept, because the commit evaluates them. Earlier states stay available, so that a statement need not copy the writes that it sees.
 */
export class PendingWrites {
  /** The newest entry of each key, by keyspace and `keyText`. */
  readonly #keyspaces = new Map<string, Map<string, Entry>>();
  #position = 0;
  #rows = 0;
  /** Of the newest step of each key. */
  #bytes = 0;
  #hasRelativeSteps = false;

  /** @param steps they are all kept, because a put that keeps an expiry depends on the one before it */
  constructor(steps: readonly RequestedStep[] = []) {
    for (const step of steps) this.#link(step, (older) => older);
  }

  /** Names the current state. */
  get position(): number {
    return this.#position;
  }

  get hasRelativeSteps(): boolean {
    return this.#hasRelativeSteps;
  }

  get keyspaces(): readonly string[] {
    return [...this.#keyspaces.keys()];
  }

  countKeys(keyspace: string): number {
    return this.#keyspaces.get(keyspace)?.size ?? 0;
  }

  /** @param step has the name of its keyspace @param includesEarlier it takes the place of all steps of its key */
  add(step: RequestedStep, includesEarlier = false): void {
    this.#link(step, (older) => {
      const replaces = older !== undefined && !isRelativeStep(older.step) && !isRelativeStep(step);
      return includesEarlier ? undefined : replaces ? older.previous : older;
    });
  }

  #link(step: RequestedStep, findPrevious: (older: Entry | undefined) => Entry | undefined): void {
    const [keyspace, name] = [String(step.keyspace), keyText(step.key)];
    const entries = this.#keyspaces.get(keyspace) ?? new Map<string, Entry>();
    const older = entries.get(name);
    const entry = { step, position: ++this.#position, older, previous: findPrevious(older) };
    this.#keyspaces.set(keyspace, entries.set(name, entry));
    this.#hasRelativeSteps ||= isRelativeStep(step);
    this.#rows += Number(older === undefined);
    this.#bytes += (step.value?.length ?? 0) - (older?.step.value?.length ?? 0);
  }

  /** The error for a statement after which no commit can have these steps. */
  findExcess(): HoldfastError | undefined {
    if (this.#rows <= ATOMIC_ROWS_MAX && this.#bytes <= TRANSACTION_BYTES_MAX) return undefined;
    const detail = `with this statement, the transaction changes ${this.#rows} rows with ${this.#bytes} bytes, and the limits are ${ATOMIC_ROWS_MAX} and ${TRANSACTION_BYTES_MAX}: change fewer rows at once`;
    return new HoldfastError('HF_QUERY_TOO_LARGE', { detail });
  }

  /** The steps of one key, in order. */
  ofKey(keyspace: string, key: Uint8Array, position = this.#position): readonly RequestedStep[] {
    return listSteps(this.#keyspaces.get(keyspace)?.get(keyText(key)), position);
  }

  /** The steps of each written key in these intervals. */
  within(keyspace: string, intervals: readonly KeyInterval[]): readonly (readonly RequestedStep[])[] {
    // The texts have the order of their bytes, and are much faster to compare.
    const bounds = intervals.map(({ start, end }) => [keyText(start), keyText(end)]);
    const found: (readonly RequestedStep[])[] = [];
    for (const [name, entry] of this.#keyspaces.get(keyspace) ?? [])
      if (bounds.some(([start, end]) => start <= name && (end === '' || name < end)))
        found.push(listSteps(entry, this.#position));
    return found;
  }

  list(keyspaces = this.keyspaces, position = this.#position): readonly RequestedStep[] {
    return keyspaces.flatMap((keyspace) =>
      [...(this.#keyspaces.get(keyspace)?.values() ?? [])].flatMap((entry) => listSteps(entry, position)),
    );
  }
}

function listSteps(newest: Entry | undefined, position: number): readonly RequestedStep[] {
  let entry = newest;
  while (entry !== undefined && entry.position > position) entry = entry.older;
  const steps: RequestedStep[] = [];
  for (; entry !== undefined; entry = entry.previous) steps.push(entry.step);
  return steps.reverse();
}

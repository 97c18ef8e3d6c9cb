/** The hash chain: each record contains the hash of its predecessor, and its own hash covers all its other members. */
import { pureKernels, toHex, utf8 } from '@holdfast/io';
import { wallMsOfRevision } from '@holdfast/wire';
import { type AuditEntry, type AuditRecord, type ChainLink, formatTime } from './record.ts';

/** The position before the first record of a cluster. */
export const GENESIS: ChainLink = { sequence: 0, hash: '0'.repeat(64) };
/** The action of the record that accounts for the removal of expired records. */
export const PRUNE_ACTION = 'audit.prune';
/** Most problems that a verification describes. */
const PROBLEMS_MAX = 100;

/** The record that follows `previous`. */
export function linkRecord(entry: AuditEntry, revision: number, previous: ChainLink): AuditRecord {
  const record = {
    ...entry,
    sequence: previous.sequence + 1,
    time: entry.time ?? formatTime(wallMsOfRevision(revision)),
    revision,
    previous_hash: previous.hash,
  };
  return { ...record, hash: hashRecord(record) };
}

/** SHA-256 of the record without its member `hash`, in the canonical form of RFC 8785. */
export function hashRecord(record: Omit<AuditRecord, 'hash'>): string {
  return toHex(pureKernels.sha256(utf8(toCanonicalJson({ ...record, hash: undefined }))));
}

/** RFC 8785 has the numbers and strings of `JSON.stringify`, and sorts members by UTF-16 code units. */
function toCanonicalJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(toCanonicalJson).join(',')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value ?? null);
  const members = Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, member]) => `${JSON.stringify(name)}:${toCanonicalJson(member)}`);
  return `{${members.join(',')}}`;
}

export interface Verification {
  /** The number of checked records. */
  readonly records: number;
  /** The oldest record. Undefined without any, like `head`. */
  readonly first: { readonly sequence: number; readonly time: string } | undefined;
  readonly head: ChainLink | undefined;
  /** Complete sentences, at most 100. Empty for an intact log. */
  readonly problems: readonly string[];
}

/** Checks a whole log, from its oldest record to its newest, in constant memory. */
export class ChainVerifier {
  /** Those that have not been reached yet. */
  #pins: readonly ChainLink[];
  readonly #problems: string[] = [];
  #first: AuditRecord | undefined;
  #last: ChainLink | undefined;
  #records = 0;
  /** The oldest record is the first of the cluster, or the log accounts for the removal of its predecessors. */
  #isAnchored = false;

  /** @param pins positions that were noted elsewhere, and that the log must contain */
  constructor(pins: readonly ChainLink[] = []) {
    this.#pins = pins;
  }

  /** Adds a position that the log must contain. Call this before the first record. */
  pin(link: ChainLink): void {
    this.#pins = [...this.#pins, link];
  }

  add(record: AuditRecord): void {
    const { sequence, hash, previous_hash: previousHash } = record;
    const last = this.#last;
    if (hashRecord(record) !== hash) this.#report(`Record ${sequence} does not match its hash.`);
    if (last === undefined) {
      this.#first = record;
      this.#isAnchored = sequence === 1 && previousHash === GENESIS.hash;
      this.#checkPins({ sequence: sequence - 1, hash: previousHash });
    } else if (sequence > last.sequence + 1) {
      this.#report(`The records between ${last.sequence} and ${sequence} are missing.`);
    } else if (sequence !== last.sequence + 1 || previousHash !== last.hash) {
      this.#report(`Record ${sequence} does not continue the chain of record ${last.sequence}.`);
    }
    if (record.action === PRUNE_ACTION) this.#checkPrune(record);
    this.#checkPins(record);
    this.#last = { sequence, hash };
    this.#records++;
  }

  /** Call this once, after the last record. */
  finish(): Verification {
    const first = this.#first;
    if (first !== undefined && !this.#isAnchored)
      this.#report(`The records before ${first.sequence} are missing, and retention has not removed them.`);
    for (const { sequence } of this.#pins.filter((pin) => pin.sequence !== GENESIS.sequence)) {
      const isOlder = first !== undefined && sequence < first.sequence;
      this.#report(
        isOlder
          ? `The pinned record ${sequence} is older than the log, which begins at ${first.sequence}.`
          : `The pinned record ${sequence} is missing.`,
      );
    }
    return {
      records: this.#records,
      first: first && { sequence: first.sequence, time: first.time },
      head: this.#last,
      problems: this.#problems,
    };
  }

  #checkPrune({ sequence, details = {} }: AuditRecord): void {
    const first = this.#first;
    const isBeforeFirst = first !== undefined && details['through_sequence'] === first.sequence - 1;
    if (isBeforeFirst && details['through_hash'] === first.previous_hash) this.#isAnchored = true;
    if (details['damaged'] === true)
      this.#report(`Record ${sequence} reports that the records which retention removed were damaged.`);
  }

  #checkPins({ sequence, hash }: ChainLink): void {
    if (this.#pins.some((pin) => pin.sequence === sequence && pin.hash !== hash))
      this.#report(`Record ${sequence} does not have the pinned hash.`);
    this.#pins = this.#pins.filter((pin) => pin.sequence !== sequence);
  }

  #report(problem: string): void {
    if (this.#problems.length < PROBLEMS_MAX) this.#problems.push(problem);
  }
}

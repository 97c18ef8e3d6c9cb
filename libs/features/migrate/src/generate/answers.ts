import { badRequest } from '@holdfast/wire';
import { formatList } from '../name-list.ts';

/** Something that the declaration no longer has, and that is removed only on the user's word. */
export interface Question {
  /** `users` for a keyspace, `users.age` or `users.pets[*].age` for a field, `index:users.by_age` or `schema:users`. */
  readonly subject: string;
  /** The new fields of the same object, to one of which a field may have been renamed. */
  readonly candidates: readonly string[];
}

/** What the user has decided, by the subjects of questions. */
export interface Decisions {
  readonly drop?: readonly string[] | undefined;
  /** The new name of each renamed field. */
  readonly rename?: Readonly<Record<string, string>> | undefined;
}

/** Looks up the decisions of the user, and collects the questions that they leave open. */
export class Answers {
  readonly #decisions: Decisions;
  readonly #asked = new Set<string>();
  readonly #open: Question[] = [];

  constructor(decisions: Decisions) {
    this.#decisions = decisions;
  }

  /** Whether a field gets a new name, so that the two versions of the application cannot run together. */
  get hasRenames(): boolean {
    return Object.keys(this.#decisions.rename ?? {}).length > 0;
  }

  /** @returns the new name; undefined for a drop, or without a decision @throws HoldfastError `HF_BAD_REQUEST` */
  ask(subject: string, candidates: readonly string[] = []): string | undefined {
    const { drop = [], rename = {} } = this.#decisions;
    this.#asked.add(subject);
    if (!Object.hasOwn(rename, subject)) {
      if (!drop.includes(subject)) this.#open.push({ subject, candidates });
      return undefined;
    }
    if (drop.includes(subject)) throw badRequest(`${subject} cannot be both dropped and renamed`);
    if (candidates.includes(rename[subject])) return rename[subject];
    throw badRequest(
      `${subject} cannot be renamed to ${rename[subject]}: that needs an unclaimed new field beside it, outside of arrays, records, unions and recursive models`,
    );
  }

  /** The open questions. @throws HoldfastError `HF_BAD_REQUEST` for a decision about something that was not asked */
  finish(): readonly Question[] {
    const { drop = [], rename = {} } = this.#decisions;
    const unknown = [...drop, ...Object.keys(rename)].find((subject) => !this.#asked.has(subject));
    if (unknown === undefined) return this.#open;
    const subjects = formatList([...this.#asked]) || 'none';
    throw badRequest(`${unknown} cannot be dropped or renamed; the subjects of this change are: ${subjects}`);
  }
}

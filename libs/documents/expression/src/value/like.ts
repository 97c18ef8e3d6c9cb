import { CostError } from './cost-error.ts';
import type { WorkBudget } from './work-budget.ts';

/** A part of a LIKE pattern: a text, one arbitrary character, or any number of them. */
type Part = { readonly text: string } | 'one' | 'any';

/** Longest pattern of `LIKE`, in characters. */
export const PATTERN_CHARS_MAX = 4096;
/** Steps of one comparison with a part of a pattern. */
const PART_STEPS = 8;
/** Steps of parsing one character of a pattern. */
export const PATTERN_CHAR_STEPS = 64;
/** Characters of a part that are searched natively. The worst case of that search grows with their number. */
const SOUGHT_CHARS_MAX = 32;

/** A case-sensitive LIKE pattern: `%` matches any text, `_` one character. */
export class LikePattern {
  readonly #parts: readonly Part[];

  /** @param escape the character before a literal `%`, `_` or itself @throws CostError */
  constructor(pattern: string, escape: string) {
    if (pattern.length > PATTERN_CHARS_MAX) {
      throw new CostError(`a pattern of LIKE has at most ${PATTERN_CHARS_MAX} characters`);
    }
    const parts: Part[] = [];
    let text = '';
    const flush = (): void => {
      if (text !== '') parts.push({ text });
      text = '';
    };
    const characters = Array.from(pattern);
    for (let i = 0; i < characters.length; i++) {
      const character = characters[i];
      if (character === escape && i + 1 < characters.length) {
        text += characters[++i];
      } else if (character === '%') {
        flush();
        if (parts.at(-1) !== 'any') parts.push('any');
      } else if (character === '_') {
        flush();
        parts.push('one');
      } else {
        text += character;
      }
    }
    flush();
    this.#parts = parts;
  }

  /** The prefix of every matching text. */
  get prefix(): string {
    const [first] = this.#parts;
    return typeof first === 'object' ? first.text : '';
  }

  /** The longest text that every matching text contains. */
  get longestText(): string {
    const texts = this.#parts.map((part) => (typeof part === 'object' ? part.text : ''));
    return texts.reduce((a, b) => (b.length > a.length ? b : a), '');
  }

  /**
   * Matches each part after a `%` at the leftmost possible position. This is sufficient, so the time is at most the
   * product of both lengths.
   *
   * @throws CostError when that is still too long
   */
  matches(text: string, budget: WorkBudget): boolean {
    budget.charge(text.length >>> 2);
    let part = 0;
    let at = 0;
    let retryPart = -1;
    let retryAt = 0;
    for (;;) {
      const wanted = this.#parts[part] as Part | undefined;
      budget.charge(PART_STEPS + (typeof wanted === 'object' ? wanted.text.length >>> 2 : 0));
      if (part === this.#parts.length) {
        if (at === text.length) return true;
      } else if (wanted === 'any') {
        retryPart = ++part;
        retryAt = at;
        if (part === this.#parts.length) return true;
        continue;
      } else {
        const length = wanted === 'one' ? characterLength(text, at) : lengthAt(text, at, wanted);
        if (length > 0) {
          at += length;
          part++;
          continue;
        }
      }
      if (retryPart === -1 || retryAt >= text.length) return false;
      retryAt += characterLength(text, retryAt);
      const sought = this.#parts[retryPart];
      if (typeof sought === 'object') {
        retryAt = text.indexOf(sought.text.slice(0, SOUGHT_CHARS_MAX), retryAt);
        if (retryAt === -1) return false;
      }
      at = retryAt;
      part = retryPart;
    }
  }
}

/** 1 or 2 code units; 0 at the end. */
export function characterLength(text: string, at: number): number {
  const point = text.codePointAt(at);
  return point === undefined ? 0 : point > 0xffff ? 2 : 1;
}

function lengthAt(text: string, at: number, wanted: Part | undefined): number {
  if (typeof wanted !== 'object' || !text.startsWith(wanted.text, at)) return 0;
  // A lone surrogate in the pattern is a character of its own, and does not match half of a pair.
  const { length } = wanted.text;
  return characterLength(text, at - 1) === 2 || characterLength(text, at + length - 1) === 2 ? 0 : length;
}

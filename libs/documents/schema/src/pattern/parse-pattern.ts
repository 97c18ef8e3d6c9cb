import { SchemaError } from '../schema-error.ts';
import { type CodePoints, complement, fromBounds, union } from './code-points.ts';

/** A regular expression without its groups, which do not affect whether it matches. */
export type Term =
  | { readonly kind: 'char'; readonly set: CodePoints }
  | { readonly kind: 'sequence' | 'choice'; readonly terms: readonly Term[] }
  | { readonly kind: 'repeat'; readonly term: Term; readonly min: number; readonly max: number }
  | { readonly kind: 'start' | 'end' | 'boundary'; readonly isNegated: boolean }
  | { readonly kind: 'ahead' | 'behind'; readonly isNegated: boolean; readonly term: Term };

/** The code points of `\p{name}`. @throws SchemaError */
export type FindProperty = (name: string) => CodePoints;

/** Deepest nesting of the groups of a pattern. */
const PATTERN_DEPTH_MAX = 64;

export const WORD: CodePoints = fromBounds('09AZ__az');
const CLASSES: Readonly<Partial<Record<string, CodePoints>>> = {
  d: fromBounds('09'),
  w: WORD,
  s: fromBounds(
    '\t\r  \xa0\xa0\u1680\u1680\u2000\u200a\u2028\u2029\u202f\u202f\u205f\u205f\u3000\u3000\ufeff\ufeff',
  ),
};
const DOT = complement(fromBounds('\n\n\r\r\u2028\u2029'));
const CONTROLS: Readonly<Partial<Record<string, number>>> = { t: 9, n: 10, v: 11, f: 12, r: 13 };
const COUNT = /\{(\d+)(,(\d*))?\}/y;

/**
 * Parses the syntax of ECMAScript (ECMA-262, 22.2.1) as with the flag `u`. Like patterns without that flag, it may escape any
 * punctuation, and have braces and closing brackets as literals.
 *
 * @param charge receives the bounds of the sets that the parser has to combine
 * @throws SchemaError
 */
export function parsePattern(
  source: string,
  findProperty: FindProperty,
  charge: (size: number) => void,
): Term {
  return new Parser(source, findProperty, charge).parse();
}

class Parser {
  readonly #source: string;
  readonly #findProperty: FindProperty;
  readonly #charge: (size: number) => void;
  #at = 0;

  constructor(source: string, findProperty: FindProperty, charge: (size: number) => void) {
    this.#source = source;
    this.#findProperty = findProperty;
    this.#charge = charge;
  }

  parse(): Term {
    const term = this.#choice(0);
    if (this.#at < this.#source.length) throw this.#error('a ")" has no "("');
    return term;
  }

  #choice(depth: number): Term {
    if (depth > PATTERN_DEPTH_MAX)
      throw this.#error(`groups are nested deeper than ${PATTERN_DEPTH_MAX} levels`);
    const choices: Term[] = [];
    do {
      const terms: Term[] = [];
      while (this.#at < this.#source.length && !'|)'.includes(this.#source[this.#at]))
        terms.push(this.#term(depth));
      choices.push({ kind: 'sequence', terms });
    } while (this.#take(/\|/y));
    return { kind: 'choice', terms: choices };
  }

  #term(depth: number): Term {
    if (this.#take(/\^/y)) return { kind: 'start', isNegated: false };
    if (this.#take(/\$/y)) return { kind: 'end', isNegated: false };
    const boundary = this.#take(/\\[bB]/y);
    if (boundary) return { kind: 'boundary', isNegated: boundary[0] === '\\B' };
    const look = this.#take(/\(\?(<?)([=!])/y);
    if (look)
      return { kind: look[1] ? 'behind' : 'ahead', isNegated: look[2] === '!', term: this.#group(depth) };
    const term = this.#atom(depth);
    const count = this.#count();
    if (count === undefined) return term;
    // Whether a repetition is lazy does not affect whether the pattern matches.
    this.#take(/\?/y);
    return { kind: 'repeat', term, ...count };
  }

  #count(): { readonly min: number; readonly max: number } | undefined {
    const sign = this.#take(/[*+?]/y)?.[0];
    if (sign !== undefined) return { min: Number(sign === '+'), max: sign === '?' ? 1 : Infinity };
    if (this.#take(/\{,\d+\}/y)) throw this.#error('dialects disagree about "{,n}": write "{0,n}"');
    const count = this.#take(COUNT);
    if (!count) return undefined;
    const min = Number(count[1]);
    const max = count.at(2) === undefined ? min : count[3] === '' ? Infinity : Number(count[3]);
    if (max < min) throw this.#error('the numbers of a repetition are out of order');
    return { min, max };
  }

  #atom(depth: number): Term {
    if (this.#count() !== undefined) throw this.#error('there is nothing to repeat');
    if (this.#take(/\((?:\?:|\?P?<[\w$]+>|(?!\?))/y)) return this.#group(depth);
    if (this.#take(/\(/y)) throw this.#error('flags and special groups are not supported');
    if (this.#take(/\./y)) return { kind: 'char', set: DOT };
    return { kind: 'char', set: this.#take(/\[/y) ? this.#class() : toSet(this.#char()) };
  }

  #group(depth: number): Term {
    const term = this.#choice(depth + 1);
    if (!this.#take(/\)/y)) throw this.#error('a "(" is not closed');
    return term;
  }

  #class(): CodePoints {
    const isNegated = this.#take(/\^/y) !== null;
    const sets: CodePoints[] = [];
    while (!this.#take(/\]/y)) {
      if (this.#take(/\[:\^?[a-z]+:\]/y)) throw this.#error('POSIX classes are not supported');
      const first = this.#char();
      const last = this.#take(/-(?!\])/y) ? this.#char() : undefined;
      if (last === undefined) sets.push(toSet(first));
      else if (typeof first !== 'number' || typeof last !== 'number')
        sets.push(toSet(first), fromBounds('--'), toSet(last));
      else if (first <= last) sets.push([first, last + 1]);
      else throw this.#error('a range of characters is out of order');
    }
    const set = union(sets);
    return isNegated ? complement(set) : set;
  }

  /** One character, or the set of an escape such as `\d`. */
  #char(): number | CodePoints {
    if (!this.#take(/\\/y)) return this.#literal();
    const name = this.#take(/[dswDSW]|[pP]\{([\w=]+)\}/y);
    if (name) {
      const letter = name[0][0];
      const set = CLASSES[letter.toLowerCase()] ?? this.#findProperty(name[1]);
      this.#charge(set.length);
      return letter < 'a' ? complement(set) : set;
    }
    const pair = this.#take(/u([dD][89abAB][\da-fA-F]{2})\\u([dD][c-fC-F][\da-fA-F]{2})/y);
    if (pair) return 0x1_0000 + ((parseHex(pair[1]) - 0xd800) << 10) + (parseHex(pair[2]) - 0xdc00);
    const hex = this.#take(/x[\da-fA-F]{2}|u[\da-fA-F]{4}|u\{0*(?:10|[\da-fA-F])?[\da-fA-F]{1,4}\}/y);
    if (hex) return parseHex(hex[0].replaceAll(/[xu{}]/g, ''));
    // Outside of a class, `\b` has been read as a boundary.
    const control = this.#take(/[tnvfrb]|0(?!\d)|c[a-zA-Z]/y)?.[0];
    if (control?.length === 2) return control.charCodeAt(1) % 32;
    if (control !== undefined) return CONTROLS[control] ?? (control === 'b' ? 8 : 0);
    if (this.#take(/[\dk]/y)) throw this.#error('backreferences cannot be matched in linear time');
    const letter = this.#take(/[a-zA-Z]/y);
    if (letter) throw this.#error(`"\\${letter[0]}" is not an escape of ECMAScript`);
    return this.#literal();
  }

  #literal(): number {
    const code = this.#source.codePointAt(this.#at);
    if (code === undefined) throw this.#error('it ends too early');
    this.#at += code > 0xffff ? 2 : 1;
    return code;
  }

  #take(token: RegExp): RegExpExecArray | null {
    token.lastIndex = this.#at;
    const found = token.exec(this.#source);
    if (found) this.#at = token.lastIndex;
    return found;
  }

  #error(problem: string): SchemaError {
    return new SchemaError(`${problem} (character ${this.#at} of the pattern)`);
  }
}

function toSet(char: number | CodePoints): CodePoints {
  return typeof char === 'number' ? [char, char + 1] : char;
}

function parseHex(digits: string): number {
  return Number.parseInt(digits, 16);
}

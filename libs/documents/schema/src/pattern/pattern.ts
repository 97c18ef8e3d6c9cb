import type { Meter } from '../meter.ts';
import { SchemaError } from '../schema-error.ts';
import { Automaton, Context, Node } from './automaton.ts';
import { CODE_POINT_LIMIT, contains } from './code-points.ts';
import { type FindProperty, parsePattern, type Term, WORD } from './parse-pattern.ts';

/** Most lookaheads and lookbehinds in one pattern. */
const PATTERN_LOOKS_MAX = 24;
/** The steps to begin a search. */
const SEARCH_STEPS = 8;
/** The further steps for a character that is not ASCII. There are too many of them to rely on the cache. */
const WIDE_STEPS = 8;

type Look = Term & { readonly kind: 'ahead' | 'behind' };

/**
 * A regular expression that is searched in time proportional to its size and the length of the text, without backtracking.
 *
 * Each lookaround takes one more pass, which marks all positions at which it holds: a lookbehind forwards, and a lookahead
 * backwards with its reversed automaton (Mamouras and Chattopadhyay, "Efficient Matching of Regular Expressions with
 * Lookaround Assertions", 2024).
 */
export class Pattern {
  readonly source: string;
  readonly #charge: (size: number) => void;
  /** Inner ones come first. */
  readonly #looks: { readonly term: Look; readonly automaton: Automaton }[] = [];
  readonly #automaton: Automaton;
  #hasBoundary = false;
  #nodes = 0;

  /**
   * @param charge receives the size of each part before it is built, and throws when the patterns have become too large
   * @throws SchemaError
   */
  constructor(source: string, findProperty: FindProperty, charge: (size: number) => void) {
    this.source = source;
    this.#charge = charge;
    this.#automaton = this.#buildSearch(parsePattern(source, findProperty, charge), false);
  }

  /** Whether a part of the text matches. @param text UTF-8, in which a lone surrogate has three bytes */
  test(text: Uint8Array, start: number, end: number, meter: Meter): boolean {
    const contexts =
      this.#looks.length > 0 || this.#hasBoundary ? this.#mark(text, start, end, meter) : undefined;
    const automaton = this.#automaton;
    let state = automaton.begin(contexts?.[0] ?? Context.start | (start === end ? Context.end : 0), meter);
    let steps = SEARCH_STEPS + state.steps;
    // Before this position, the context after a character is empty.
    const plainEnd = contexts === undefined ? end - 1 : start;
    for (let at = start; ;) {
      // A state at which the search ends has no successors in the cache.
      const { table, columns } = automaton;
      let { row } = state;
      for (
        let next;
        at < plainEnd && text[at] < 0x80 && (next = table[row + columns[text[at]]]) !== 0;
        at++
      ) {
        row = next;
        steps += table[row];
      }
      if (row !== state.row) state = automaton.getState(row);
      meter.charge(steps);
      if (at === end || state.isMatch || state.nodes.length === 0) break;
      const code = readCode(text, at);
      at += measureCode(text[at]);
      state = automaton.advance(state, code, contexts?.[at - start] ?? (at === end ? Context.end : 0), meter);
      steps = state.steps + (code < 0x80 ? 0 : WIDE_STEPS);
    }
    return state.isMatch;
  }

  /** The {@link Context} of each position of the text. */
  #mark(text: Uint8Array, start: number, end: number, meter: Meter): Int32Array {
    meter.charge(SEARCH_STEPS + end - start);
    const contexts = new Int32Array(end - start + 1);
    contexts[0] = Context.start;
    contexts[end - start] |= Context.end;
    const isWord = (at: number): boolean => at >= start && at < end && contains(WORD, text[at]);
    if (this.#hasBoundary)
      for (let at = start; at <= end; at++)
        if (isWord(at - 1) !== isWord(at)) contexts[at - start] |= Context.boundary;
    for (const [i, { term, automaton }] of this.#looks.entries()) {
      const isBackward = term.kind === 'ahead';
      let at = isBackward ? end : start;
      for (let state = automaton.begin(contexts[at - start], meter); ;) {
        meter.charge(state.steps);
        if (state.isMatch) contexts[at - start] |= Context.firstLook << i;
        if (at === (isBackward ? start : end) || state.nodes.length === 0) break;
        if (isBackward) while ((text[--at] & 0xc0) === 0x80);
        const code = readCode(text, at);
        if (!isBackward) at += measureCode(text[at]);
        if (code >= 0x80) meter.charge(WIDE_STEPS);
        state = automaton.advance(state, code, contexts[at - start], meter);
      }
    }
    return contexts;
  }

  /** An automaton for matches that begin anywhere. */
  #buildSearch(term: Term, isBackward: boolean): Automaton {
    const first = this.#build(term, this.#createNode(), isBackward);
    if (!isBackward && isAnchored(term)) return new Automaton(first);
    const skip = this.#createNode();
    skip.set = [0, CODE_POINT_LIMIT];
    skip.next = this.#createNode(first, skip);
    return new Automaton(skip.next);
  }

  /** The first node of a term that continues at `next`. */
  #build(term: Term, next: Node, isBackward: boolean): Node {
    // Also a term without nodes takes time when it is repeated.
    this.#charge(1);
    switch (term.kind) {
      case 'char':
        return Object.assign(this.#createNode(next), { set: term.set });
      case 'sequence':
        return (isBackward ? term.terms : term.terms.toReversed()).reduce(
          (rest, one) => this.#build(one, rest, isBackward),
          next,
        );
      case 'choice':
        return term.terms
          .map((one) => this.#build(one, next, isBackward))
          .reduce((others, one) => this.#createNode(one, others));
      case 'repeat': {
        let first = next;
        if (term.max === Infinity) {
          first = this.#createNode(next);
          first.other = this.#build(term.term, first, isBackward);
        } else {
          for (let i = term.min; i < term.max; i++)
            first = this.#createNode(this.#build(term.term, first, isBackward), next);
        }
        for (let i = 0; i < term.min; i++) first = this.#build(term.term, first, isBackward);
        return first;
      }
      case 'start':
      case 'end':
      case 'boundary':
      case 'ahead':
      case 'behind': {
        this.#hasBoundary ||= term.kind === 'boundary';
        const mask = 'term' in term ? this.#findLookBit(term) : Context[term.kind];
        return Object.assign(this.#createNode(next), { mask, expected: term.isNegated ? 0 : mask });
      }
    }
  }

  #findLookBit(term: Look): number {
    let index = this.#looks.findIndex((look) => look.term === term);
    if (index < 0) {
      const automaton = this.#buildSearch(term.term, term.kind === 'ahead');
      index = this.#looks.push({ term, automaton }) - 1;
    }
    if (index >= PATTERN_LOOKS_MAX)
      throw new SchemaError(`a pattern has at most ${PATTERN_LOOKS_MAX} lookaheads and lookbehinds`);
    return Context.firstLook << index;
  }

  #createNode(next?: Node, other?: Node): Node {
    return new Node(this.#nodes++, next, other);
  }
}

/** Whether every match begins at the start of the text. */
function isAnchored(term: Term): boolean {
  if (term.kind === 'choice') return term.terms.every(isAnchored);
  return term.kind === 'sequence' ? term.terms.slice(0, 1).some(isAnchored) : term.kind === 'start';
}

function measureCode(firstByte: number): number {
  return firstByte < 0x80 ? 1 : Math.clz32(~firstByte << 24);
}

function readCode(text: Uint8Array, at: number): number {
  const bytes = measureCode(text[at]);
  let code = bytes === 1 ? text[at] : text[at] & (0x7f >> bytes);
  for (let i = 1; i < bytes; i++) code = (code << 6) | (text[at + i] & 0x3f);
  return code;
}

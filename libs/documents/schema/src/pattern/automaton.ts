import type { Meter } from '../meter.ts';
import { type CodePoints, contains } from './code-points.ts';

/** What is true of a position in a text, as bits. The lookarounds of a pattern have the bits from `firstLook` on. */
export const Context = { start: 1, end: 2, boundary: 4, firstLook: 8 } as const;

/** A node of a nondeterministic automaton (Thompson, 1968). */
export class Node {
  readonly id: number;
  /** It consumes one of these characters. Undefined: it consumes nothing. */
  set: CodePoints | undefined;
  /** It is passed only where `context & mask` equals `expected`. */
  mask = 0;
  expected = 0;
  /** Undefined: the pattern has matched. */
  next: Node | undefined;
  /** A second way on. */
  other: Node | undefined;
  /** The last closure that has visited it. */
  visit = 0;

  constructor(id: number, next?: Node, other?: Node) {
    this.id = id;
    this.next = next;
    this.other = other;
  }
}

/** All nodes at which the automaton can be after a text: a state of the deterministic automaton. */
export interface State {
  /** Those that consume a character. */
  readonly nodes: readonly Node[];
  readonly isMatch: boolean;
  /** The steps to compute it, which are charged also when it comes from the cache. */
  readonly steps: number;
  /** Where its row of the table begins; 0 unless the state is in the cache. */
  readonly row: number;
  /** The states after other characters, or in other contexts. Undefined unless the state is in the cache. */
  readonly others: Map<number, State> | undefined;
}

/** The caches of all patterns of a process are emptied when they have about so many words of memory. */
const CACHE_WORDS = 2 ** 21;
const STATE_WORDS = 50;
const TRANSITION_WORDS = 8;
const CODE_LIMIT = 2 ** 21;
/** The nodes of a state beyond this number cost more steps, because an automaton with large states can have too many for the cache. */
const SMALL_STATE = 8;
const LARGE_STATE_STEPS = 3;

const caches = new Set<Automaton>();
let cacheWords = 0;

/** Follows all ways through an automaton at once, so that the time is linear in the text. States are built on demand and cached. */
export class Automaton {
  /** The column of each ASCII character in the table. Characters that no node tells apart share one. */
  readonly columns: Uint8Array = new Uint8Array(128).fill(1);
  /**
   * A row for each cached state: its steps, and the rows after ASCII characters in the empty context, or 0 while they are unknown.
   * It is small and flat, because the processor's caches are cold when a node validates a write. The first row is empty.
   */
  table: Int32Array;
  readonly #start: Node;
  readonly #width: number;
  /** States by their nodes, and first states by their context. */
  readonly #cache = new Map<string | number, State>();
  /** The cached states, in the order of their rows. */
  #states: State[] = [];
  #visits = 0;

  constructor(start: Node) {
    this.#start = start;
    const nodes = new Set([start]);
    for (const { next, other } of nodes) for (const one of [next, other]) if (one) nodes.add(one);
    const bounds = new Set<number>();
    for (const set of new Set(Array.from(nodes, (node) => node.set)))
      for (const bound of set?.slice(0, 128) ?? []) bounds.add(bound);
    for (let code = 1; code < 128; code++)
      this.columns[code] = this.columns[code - 1] + Number(bounds.has(code));
    this.#width = this.columns[127] + 1;
    this.table = new Int32Array(this.#width);
  }

  /** Begins a search. The states of earlier searches, also of other automata, must not be used any more. */
  begin(context: number, meter: Meter): State {
    if (cacheWords > CACHE_WORDS) Automaton.#clearCaches();
    let state = this.#cache.get(context);
    if (state === undefined) {
      state = this.#close([this.#start], context, meter);
      if (state.row !== 0) this.#cache.set(context, state);
    }
    return state;
  }

  /** @param row not 0 */
  getState(row: number): State {
    return this.#states[row / this.#width - 1];
  }

  /** The state after a character. @param context of the position behind it */
  advance(from: State, code: number, context: number, meter: Meter): State {
    const cell = context === 0 && code < 128 ? from.row + this.columns[code] : 0;
    if (this.table[cell] !== 0) return this.getState(this.table[cell]);
    const key = code + context * CODE_LIMIT;
    const known = cell === 0 ? from.others?.get(key) : undefined;
    if (known !== undefined) return known;
    const pending: Node[] = [];
    for (const { set, next } of from.nodes) if (set && next && contains(set, code)) pending.push(next);
    const state = this.#close(pending, context, meter);
    if (from.others === undefined || state.row === 0) return state;
    if (cell !== 0) this.table[cell] = state.row;
    else {
      from.others.set(key, state);
      cacheWords += TRANSITION_WORDS;
    }
    return state;
  }

  /** The state with all nodes that can be reached from `pending` without a character. */
  #close(pending: Node[], context: number, meter: Meter): State {
    const visit = ++this.#visits;
    const nodes: Node[] = [];
    let isMatch = false;
    let steps = 1;
    for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
      if (node.visit === visit) continue;
      node.visit = visit;
      steps++;
      if (node.set !== undefined) nodes.push(node);
      else if (node.next === undefined) isMatch = true;
      else if ((context & node.mask) === node.expected) {
        pending.push(node.next);
        if (node.other !== undefined) pending.push(node.other);
      }
    }
    steps += LARGE_STATE_STEPS * Math.max(0, steps - SMALL_STATE);
    if (meter.cacheFills <= 0) return { nodes, isMatch, steps, row: 0, others: undefined };
    meter.cacheFills--;
    const name = `${steps} ${isMatch} ${nodes.map(({ id }) => id).join()}`;
    let state = this.#cache.get(name);
    if (state === undefined) {
      state = { nodes, isMatch, steps, row: (this.#states.length + 1) * this.#width, others: new Map() };
      this.#remember(name, state);
    }
    return state;
  }

  #remember(name: string, state: State): void {
    if (state.row === this.table.length) {
      const before = this.table;
      this.table = new Int32Array(2 * before.length);
      this.table.set(before);
    }
    this.table[state.row] = state.steps;
    this.#states.push(state);
    this.#cache.set(name, state);
    cacheWords += STATE_WORDS + this.#width + 2 * state.nodes.length;
    caches.add(this);
  }

  static #clearCaches(): void {
    for (const automaton of caches) {
      automaton.#cache.clear();
      automaton.#states = [];
      automaton.table = new Int32Array(automaton.#width);
    }
    caches.clear();
    cacheWords = 0;
  }
}

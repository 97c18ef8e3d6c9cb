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
  /** The states after ASCII characters in the empty context. Empty unless the state is in the cache. */
  readonly ascii: (State | undefined)[];
  /** The states after other characters, or in other contexts. Undefined unless the state is in the cache. */
  readonly others: Map<number, State> | undefined;
}

/** The caches of all patterns of a process are emptied when they have about so many words of memory. */
const CACHE_WORDS = 2 ** 21;
const STATE_WORDS = 180;
const TRANSITION_WORDS = 8;
const CODE_LIMIT = 2 ** 21;
/** The nodes of a state beyond this number cost more steps, because an automaton with large states can have too many for the cache. */
const SMALL_STATE = 8;
const LARGE_STATE_STEPS = 3;
const NO_SUCCESSORS: State['ascii'] = Array.from({ length: 128 }, () => undefined);

const caches = new Set<Map<string | number, State>>();
let cacheWords = 0;

/** Follows all ways through an automaton at once, so that the time is linear in the text. States are built on demand and cached. */
export class Automaton {
  readonly #start: Node;
  /** States by their nodes, and first states by their context. */
  readonly #cache = new Map<string | number, State>();
  #visits = 0;

  constructor(start: Node) {
    this.#start = start;
  }

  begin(context: number, meter: Meter): State {
    let state = this.#cache.get(context);
    if (state === undefined) {
      state = this.#close([this.#start], context, meter);
      if (state.others !== undefined) this.#remember(context, state);
    }
    return state;
  }

  /** The state after a character. @param context of the position behind it */
  advance(from: State, code: number, context: number, meter: Meter): State {
    const isAscii = context === 0 && code < 128;
    const key = context * CODE_LIMIT + code;
    const known = isAscii ? from.ascii[code] : from.others?.get(key);
    if (known !== undefined) return known;
    const pending: Node[] = [];
    for (const { set, next } of from.nodes) if (set && next && contains(set, code)) pending.push(next);
    const state = this.#close(pending, context, meter);
    if (from.others === undefined || state.others === undefined) return state;
    if (isAscii) from.ascii[code] = state;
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
    if (meter.cacheFills <= 0) return { nodes, isMatch, steps, ascii: NO_SUCCESSORS, others: undefined };
    meter.cacheFills--;
    if (cacheWords > CACHE_WORDS) clearCaches();
    const name = `${steps} ${isMatch} ${nodes.map(({ id }) => id).join()}`;
    let state = this.#cache.get(name);
    if (state === undefined) {
      state = { nodes, isMatch, steps, ascii: NO_SUCCESSORS.slice(), others: new Map() };
      cacheWords += STATE_WORDS + 2 * nodes.length;
      this.#remember(name, state);
    }
    return state;
  }

  #remember(name: string | number, state: State): void {
    this.#cache.set(name, state);
    caches.add(this.#cache);
  }
}

function clearCaches(): void {
  for (const cache of caches) cache.clear();
  caches.clear();
  cacheWords = 0;
}

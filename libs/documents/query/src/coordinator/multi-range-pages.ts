import type { NodeId } from '@holdfast/io';
import type { OpResult, RangePart } from '@holdfast/transport';
import { Consistency } from '@holdfast/wire';
import { decodeJointAnswer, type JointAnswer } from '../message/multi-range-response.ts';
import { encodeQueryRequest, JOINT_RANGES_MAX, type QueryRequest } from '../message/query-request.ts';
import type { PageAnswer } from '../message/page-response.ts';
import type { PlaceRequest } from '../execute/gather.ts';
import { type Asking, type PlaceAnswer, sendQuery } from './range-source.ts';

/** A range that waits for the end of the turn. */
interface Waiting {
  readonly part: RangePart;
  readonly request: PlaceRequest;
  readonly done: (answer: PlaceAnswer | undefined) => void;
}

/** The answer of one node. */
interface NodeAnswer extends JointAnswer {
  /** Numbers of the parts in the question. */
  readonly parts: readonly number[];
  readonly revision: number;
}

/** The first pages of all ranges at one revision. */
export interface FirstPages {
  readonly revision: OpResult['revision'];
  /** By range; undefined in place of those that have to be asked by themselves. */
  readonly pages: readonly (PageAnswer | undefined)[];
}

/**
 * Asks for the first pages of many ranges: in one turn, one request goes to each node, for all ranges that it leads. So a
 * query by index costs little more over a hundred ranges than over one.
 */
export class MultiRangePages {
  readonly #asking: Asking;
  #waiting: Waiting[] = [];

  constructor(asking: Asking) {
    this.#asking = asking;
  }

  /**
   * Begins a query in all its ranges at the same time. Each node reads at its own latest revision, and returns since when the
   * result is the same. The intervals nearly always have a common revision, which is that of the query. Otherwise it is the
   * latest one at which a range has changed, and the nodes that were before it are asked again.
   *
   * Undefined without an answer for each range: a write in one of the others can have a later revision. The query then begins
   * in its first range.
   */
  async first(parts: readonly RangePart[], request: PlaceRequest): Promise<FirstPages | undefined> {
    if (!this.#mayAsk || parts.some(({ leader }) => leader === 0)) return undefined;
    const groups: number[][] = [];
    /** The question to each node that can have more ranges. */
    const open = new Map<NodeId | 0, number[]>();
    for (const [i, { leader }] of parts.entries()) {
      let group = open.get(leader);
      if (group === undefined || group.length === JOINT_RANGES_MAX) {
        group = [];
        groups.push(group);
        open.set(leader, group);
      }
      group.push(i);
    }
    const asked = groups.map(async (numbers): Promise<NodeAnswer | undefined> => {
      const group = numbers.map((i) => parts[i]!);
      const answer = await this.#ask(group, request, true);
      return answer === undefined ? undefined : { ...answer, parts: numbers };
    });
    const answers = (await Promise.all(asked)).filter((answer) => answer !== undefined);
    const changes = answers.flatMap(({ since }) => since ?? []);
    if (changes.length < groups.length) return undefined;
    const common = Math.min(...answers.map(({ revision }) => revision));
    const revision = Math.max(common, ...changes) as OpResult['revision'];
    const pages = new Array<PageAnswer | undefined>(parts.length).fill(undefined);
    for (const answer of answers) {
      if (answer.revision < revision) continue;
      for (const [i, page] of answer.pages.entries()) pages[answer.parts[i]!] = page;
    }
    return { revision, pages };
  }

  /** Resolves with undefined when the range has to be asked by itself: it has changed, has writes in progress, or much to read. */
  ask(part: RangePart, request: PlaceRequest): Promise<PlaceAnswer | undefined> {
    if (!this.#mayAsk || part.leader === 0) return Promise.resolve(undefined);
    return new Promise((done) => {
      this.#waiting.push({ part, request, done });
      if (this.#waiting.length === 1) void Promise.resolve().then(() => this.#send());
    });
  }

  /** Other levels read from any replica. */
  get #mayAsk(): boolean {
    const { explain } = this.#asking;
    const { consistency = Consistency.strong } = this.#asking.options();
    return !explain && consistency === Consistency.strong;
  }

  #send(): void {
    const groups = new Map<NodeId | 0, Waiting[]>();
    for (const one of this.#waiting) {
      const group = groups.get(one.part.leader);
      // All ranges of one turn are asked for the same page.
      if (group === undefined) groups.set(one.part.leader, [one]);
      else group.push(one);
    }
    this.#waiting = [];
    for (const group of groups.values()) {
      for (let i = 0; i < group.length; i += JOINT_RANGES_MAX)
        void this.#sendTo(group.slice(i, i + JOINT_RANGES_MAX));
    }
  }

  async #sendTo(group: readonly Waiting[]): Promise<void> {
    const parts = group.map(({ part }) => part);
    const answer = group.length > 1 ? await this.#ask(parts, group[0]!.request, false) : undefined;
    const revision = (this.#asking.options().revision ?? 0) as OpResult['revision'];
    for (const [i, { done }] of group.entries()) {
      const page = answer?.pages[i];
      done(page === undefined ? undefined : { ...page, revision, next: undefined });
    }
  }

  /**
   * Undefined after an error: each range is then asked by itself, and reports what is
   * wrong.
   */
  async #ask(
    parts: readonly RangePart[],
    { after, rowsMax, wantsAll }: PlaceRequest,
    isFirst: boolean,
  ): Promise<Omit<NodeAnswer, 'parts'> | undefined> {
    const { statement } = this.#asking;
    const ranges = parts.map(({ range, start, end }) => ({ range, start, end }));
    const query: QueryRequest = { kind: 'pages', ...statement, after, rowsMax, wantsAll, ranges, isFirst };
    const value = encodeQueryRequest(query, this.#asking);
    try {
      const result = await sendQuery(this.#asking, parts[0]!, query, value);
      return { ...decodeJointAnswer(result.value), revision: result.revision };
    } catch {
      return undefined;
    }
  }
}

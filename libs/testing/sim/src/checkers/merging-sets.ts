import type { Operation } from './history.ts';
import type { CalledLevel } from './leaderless.ts';

export type SetCall =
  | { readonly kind: 'add' | 'remove'; readonly element: string; readonly level: CalledLevel }
  | { readonly kind: 'get'; readonly level: CalledLevel };

export interface SetResult {
  /** Of a read. */
  readonly elements?: readonly string[];
  /** The client has sent the change more than once, so that an attempt can take effect after the response. */
  readonly isRepeated?: boolean;
}

type Recorded = Operation<SetCall, SetResult>;
type Change = Recorded & { readonly call: { readonly kind: 'add' | 'remove'; readonly element: string } };

/** What was seen of a key, by a client or at the end. */
interface Observation {
  readonly key: string;
  readonly elements: readonly string[];
  readonly level: CalledLevel;
  readonly invoked: number;
  readonly completed: number;
}

/**
 * The promises of a leaderless keyspace of sets. They hold for reads of a quorum, and for the end, when all replicas are equal:
 *
 * - an element that was added is there unless a removal has begun that may have seen the addition;
 * - an element is gone after a removal that has seen all its additions.
 *
 * @param last the elements of each key
 * @param isDiskLost a replica has lost its data: only writes of a quorum are safe
 */
export function setProblems(
  operations: readonly Recorded[],
  last: ReadonlyMap<string, readonly string[]>,
  isDiskLost: boolean,
): readonly string[] {
  const end = { level: 'all', invoked: Infinity, completed: Infinity } as const;
  const observations: readonly Observation[] = [
    ...operations.flatMap(({ key, call, outcome, result, invoked, completed }) =>
      call.kind === 'get' && call.level !== 'one' && outcome === 'ok'
        ? [{ key, elements: result?.elements ?? [], level: call.level, invoked, completed }]
        : [],
    ),
    ...Array.from(last, ([key, elements]) => ({ ...end, key, elements })),
  ];
  return observations.flatMap((observation) => {
    const isBefore = (change: Recorded): change is Change =>
      change.key === observation.key &&
      change.call.kind !== 'get' &&
      change.outcome !== 'fail' &&
      change.invoked < observation.completed;
    const changes = operations.filter(isBefore);
    const elements = new Set(changes.map(({ call }) => call.element));
    return [...elements].flatMap((element) => {
      const own = changes.filter(({ call }) => call.element === element);
      const problem = findProblem(own, observation, observation.elements.includes(element), isDiskLost);
      return problem === undefined
        ? []
        : [`${element} of ${observation.key} ${problem}: ${JSON.stringify(observation)}`];
    });
  });
}

/** @param changes of one element that can have taken effect */
function findProblem(
  changes: readonly Change[],
  observation: Observation,
  isThere: boolean,
  isDiskLost: boolean,
): string | undefined {
  const additions = changes.filter(({ call }) => call.kind === 'add');
  const removals = changes.filter(({ call }) => call.kind === 'remove');
  const sees = ({ level, invoked }: Pick<Observation, 'level' | 'invoked'>, change: Change): boolean =>
    change.outcome === 'ok' &&
    change.completed < invoked &&
    (change.call.level !== 'one' || (level === 'all' && !isDiskLost));
  if (!isThere) {
    const lost = additions.find(
      (addition) =>
        sees(observation, addition) &&
        removals.every((removal) => isOver(removal) && removal.completed < addition.invoked),
    );
    return lost && `is lost after ${JSON.stringify(lost)}`;
  }
  const ignored = removals.find(
    (removal) =>
      sees(observation, removal) &&
      additions.every(
        (addition) =>
          isOver(addition) && sees({ level: removal.call.level, invoked: removal.invoked }, addition),
      ),
  );
  return ignored && `is back after ${JSON.stringify(ignored)}`;
}

/** Nothing of it can take effect any more. */
function isOver({ outcome, result }: Change): boolean {
  return outcome === 'ok' && result?.isRepeated !== true;
}

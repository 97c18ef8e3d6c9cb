/** The list of the public API has a line for each item, with the fields separated by tabs. */

/** One name that a program can use. */
export interface Item {
  /** Such as `typescript`, `command` or `setting of the gateway`. */
  readonly area: string;
  /** It begins with the name of its parent: `Keyspace.get(2).consistency` is an option in the second argument of `Keyspace.get`. */
  readonly name: string;
  /** A program passes an input, and receives an output. */
  readonly use: 'in' | 'out' | 'in out';
  /** The alternatives of its type, with texts in double quotes, and facts such as `required` and `default 5`. */
  readonly traits: readonly string[];
}

export const REQUIRED = 'required';
/** The results of several signatures of a function, which can gain further ones. */
export const OVERLOADED = 'overloaded';

export function formatItems(items: readonly Item[]): string {
  const lines = items.map(({ area, name, use, traits }) =>
    [area, name, use, traits.toSorted().join(' | ')].join('\t').trimEnd(),
  );
  return `${lines.toSorted().join('\n')}\n`;
}

export function parseItems(text: string): Item[] {
  return text
    .trimEnd()
    .split('\n')
    .map((line) => {
      const [area, name, use, traits] = line.split('\t') as [string, string, Item['use'], string?];
      return { area, name, use, traits: traits?.split(' | ') ?? [] };
    });
}

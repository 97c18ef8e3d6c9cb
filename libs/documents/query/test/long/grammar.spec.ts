import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Prng, randomChance, randomPick } from '@holdfast/io';
import { expect, it } from 'vitest';
import { QueryError } from '../../src/language/query-error.ts';
import { parseIndexStatement } from '../../src/plan/index-statement.ts';
import { bindQuery } from '../../testing/run-query.ts';

/** The guide page with the grammar. */
const PAGE = join(import.meta.dirname, '../../../../../docs/reference/sql.md');
const [, ebnf = ''] = /^```ebnf\n([\s\S]*?)^```/m.exec(readFileSync(PAGE, 'utf8')) ?? [];

type Part =
  | { readonly kind: 'text' | 'rule'; readonly text: string }
  | { readonly kind: 'sequence' | 'choice'; readonly parts: readonly Part[] }
  | { readonly kind: 'option' | 'repetition'; readonly part: Part };

/** Parses the right side of a grammar rule. */
class RuleReader {
  readonly #tokens: readonly string[];
  #next = 0;

  constructor(text: string) {
    this.#tokens = text.match(/"[^"]+"|[a-z]+|[[\]{}()|]/g) ?? [];
  }

  choice(): Part {
    const parts = [this.#sequence()];
    while (this.#tokens[this.#next] === '|') {
      this.#next++;
      parts.push(this.#sequence());
    }
    return { kind: 'choice', parts };
  }

  #sequence(): Part {
    const parts: Part[] = [];
    for (; this.#next < this.#tokens.length && !/^[|\])}]$/.test(this.#tokens[this.#next]); this.#next++) {
      const token = this.#tokens[this.#next];
      if (/^[[({]$/.test(token)) {
        this.#next++;
        const part = this.choice();
        parts.push(token === '(' ? part : { kind: token === '[' ? 'option' : 'repetition', part });
      } else {
        const isText = token.startsWith('"');
        parts.push({ kind: isText ? 'text' : 'rule', text: isText ? token.slice(1, -1) : token });
      }
    }
    return { kind: 'sequence', parts };
  }
}

const RULES = new Map(
  ebnf
    .split(/ ;\n/)
    .map((rule) => /^\s*([a-z]+)\s*=([\s\S]+)$/.exec(rule))
    .filter((rule) => rule !== null)
    .map(([, name, right]) => [name, new RuleReader(right).choice()]),
);
/** Symbols that the page explains in text. */
const WORDS: Readonly<Record<string, readonly string[]>> = {
  word: ['a', 'b', 'LENGTH', 'ABS', 'tags'],
  quoted: ['"first name"', '"a.b"'],
  string: ["'x'", "'it''s'"],
  number: ['0', '1.5', '2e3'],
  integer: ['0', '3'],
  parameter: ['$1', '$2'],
};
const DEPTH_MAX = 60;

/** Generates a sentence of the grammar. At great depth, only first alternatives are used, because they terminate. */
function sentence(part: Part, random: Prng, depth: number): string {
  const isDeep = depth > DEPTH_MAX;
  const inner = (one: Part): string => sentence(one, random, depth + 1);
  switch (part.kind) {
    case 'text':
      return part.text;
    case 'rule':
      return part.text in WORDS
        ? randomPick(random, [...WORDS[part.text]])
        : inner(RULES.get(part.text) as Part);
    case 'sequence':
      return part.parts.map(inner).join(' ');
    case 'choice':
      return inner(isDeep ? part.parts[0] : randomPick(random, [...part.parts]));
    case 'option':
      return isDeep || randomChance(random, 0.6) ? '' : inner(part.part);
    case 'repetition':
      return isDeep || randomChance(random, 0.7) ? '' : inner(part.part);
  }
}

it('every sentence of the grammar in the guide is understood', () => {
  const givens = { parameters: [5, 'Bern'], nowMs: 0 };
  let parsed = 0;
  for (let seed = 0; seed < 5000; seed++) {
    const text = sentence(RULES.get('statement') as Part, new Prng(seed), 0);
    try {
      if (parseIndexStatement(text) === undefined) bindQuery(text, givens.parameters);
      parsed++;
    } catch (error) {
      if (!(error instanceof QueryError)) throw error;
      // Some sentences have no meaning, such as a comparison with NULL, but none may be a syntax error.
      expect(error.message, `seed ${seed}: ${text}`).not.toMatch(/, found |is unexpected/);
    }
  }
  expect(parsed).toBeGreaterThan(100);
});

/** Writes the parser of expressions from its grammar. */
import { readFileSync, writeFileSync } from 'node:fs';
import peggy from 'peggy';

const FOLDER = new URL('../src/expressions/', import.meta.url);
export const PARSER_FILE = new URL('generated/parser.ts', FOLDER);

export function generateParser(): string {
  const source = peggy.generate(readFileSync(new URL('grammar.peggy', FOLDER), 'utf8'), {
    output: 'source',
    format: 'es',
    allowedStartRules: ['Condition', 'Update', 'Projection'],
  });
  return `// @ts-nocheck\n${source}`;
}

if (import.meta.main) writeFileSync(PARSER_FILE, generateParser());

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { generateParser, PARSER_FILE } from '../../scripts/generate-parser.ts';

it('has the parser that `npm run gen -- dynamodb` writes', () => {
  expect(readFileSync(PARSER_FILE, 'utf8') === generateParser()).toBe(true);
});

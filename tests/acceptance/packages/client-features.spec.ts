/** Keeps the two clients equal: docs/reference/client-features.md must agree with the sources of both. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { pythonSkipReason } from '../../framework/python.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { readPythonSurface, readTypeScriptSurface, type Surface } from './client-surfaces.ts';

interface Cell {
  /** `Class.member`, or `Class.member(option)`. */
  readonly names: readonly string[];
  readonly hasRemark: boolean;
}

/** In `` `Lock.token`, `release` ``, a name without a class has that of the name before it. */
function parseCell(text: string): Cell {
  let owner = '';
  const names = [...text.matchAll(/`(?:([A-Z]\w+)\.)?([a-z]\w*(?:\(\w+\))?)`/g)].map(([, given, member]) => {
    owner = given ?? owner;
    return `${owner}.${member}`;
  });
  return { names, hasRemark: /\w/.test(text.replaceAll(/`.*?`/g, '')) };
}

const PAGE = join(import.meta.dirname, '..', '..', '..', 'docs', 'reference', 'client-features.md');
const toSnakeCase = (name: string): string =>
  name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
const toPythonName = (name: string): string => name.replace(/\..*/, toSnakeCase);

/** A row without a cell for Python has the same members in both clients. */
const rows = [...readFileSync(PAGE, 'utf8').matchAll(/^\| (?!feature |---)(.+) \|$/gm)].map(([, row]) => {
  const [feature, ...cells] = row.split(' | ');
  const [typeScript, python = { names: typeScript.names.map(toPythonName), hasRemark: false }] =
    cells.map(parseCell);
  return { feature, typeScript, python };
});
const skipReason = pythonSkipReason();

describe('the table of features', skipIf(skipReason !== undefined, skipReason ?? ''), () => {
  let surfaces: Readonly<Record<'typeScript' | 'python', Surface>>;

  beforeAll(async () => {
    const withoutCounterpart = rows.filter(({ python }) => python.names.length === 0);
    const closed = new Set(withoutCounterpart.flatMap(({ typeScript }) => typeScript.names));
    surfaces = { typeScript: readTypeScriptSurface(closed), python: await readPythonSurface() };
  });

  it.for(['typeScript', 'python'] as const)('has exactly the members of the client in %s', (language) => {
    const surface = surfaces[language];
    const listed = rows.flatMap((row) => row[language].names);
    const all = [...surface].flatMap(([name, options]) => [name, ...options.map((one) => `${name}(${one})`)]);
    expect([...surface.keys()].filter((name) => !listed.includes(name))).toEqual([]);
    expect(listed.filter((name) => !all.includes(name))).toEqual([]);
  });

  it('pairs each member with one of the other client, or says why not', () => {
    const unequal = rows.filter(({ typeScript, python }) => typeScript.names.length !== python.names.length);
    const unexplained = unequal.filter(
      ({ typeScript, python }) => !typeScript.hasRemark && !python.hasRemark,
    );
    expect(unexplained.map(({ feature }) => feature)).toEqual([]);
  });

  it('lists every option of TypeScript that Python does not have under its name', () => {
    const listed = new Set(rows.flatMap(({ typeScript }) => typeScript.names));
    const missing = rows.flatMap(({ typeScript, python }) =>
      typeScript.names.flatMap((name, at) => {
        const parameters = surfaces.python.get(python.names[at] ?? '');
        if (parameters === undefined) return [];
        return (surfaces.typeScript.get(name) ?? [])
          .filter((option) => option !== 'signal' && !parameters.includes(toSnakeCase(option)))
          .map((option) => `${name}(${option})`);
      }),
    );
    expect(missing.filter((option) => !listed.has(option))).toEqual([]);
  });
});

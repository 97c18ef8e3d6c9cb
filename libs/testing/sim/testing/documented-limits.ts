import { readFileSync } from 'node:fs';

/** A row of docs/limits.md. */
interface DocumentedLimit {
  /** The source file, from the root of the repository. */
  readonly path: string;
  readonly name: string;
  /** In bytes or milliseconds if it has a unit. */
  readonly value: number;
}

const UNITS: Readonly<Record<string, number>> = {
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  s: 1000,
  min: 60_000,
  h: 3_600_000,
  day: 86_400_000,
  days: 86_400_000,
};

const page = readFileSync(new URL('../../../../docs/limits.md', import.meta.url), 'utf8');

const DOCUMENTED_LIMITS: readonly DocumentedLimit[] = Array.from(
  page.matchAll(/^\| \[`(\w+)`\]\(\.\.\/([^)]+)\) \| ([\d,]+) ?(\w*) \|/gm),
  ([, name, path, digits, unit]) => ({
    path,
    name,
    value: Number(digits.replaceAll(',', '')) * (UNITS[unit] ?? 1),
  }),
);

/** The documented value of one limit. @param id a part of the path, and the name: `wire/ KEY_BYTES_MAX` */
export function limitOf(id: string): number {
  const [part, wanted] = id.split(' ');
  const found = DOCUMENTED_LIMITS.filter(({ path, name }) => path.includes(part) && name === wanted);
  if (found.length !== 1) throw new Error(`docs/limits.md has ${found.length} rows for ${id}`);
  return found[0].value;
}

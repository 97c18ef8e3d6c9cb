import { environment } from './environment.ts';
import { median } from './statistics.ts';

/** The figures of one round of one build, by their names. */
export type Figures = Readonly<Record<string, number>>;

/** The values of one figure in the rounds that have it. */
export function listSamples(rounds: readonly Figures[], name: string): number[] {
  return rounds.flatMap((round) => round[name] ?? []);
}

/** Prints the machine, the median of each figure, and the median of its ratios to the same rounds of another build. */
export function printFigures(
  title: string,
  ours: readonly Figures[],
  other: { readonly revision: string; readonly rounds: readonly Figures[] } | undefined,
): void {
  console.log(`Ran on: ${JSON.stringify(environment())}\n${title}`);
  const typical = (values: number[]): number => Number(median(values).toPrecision(3));
  const table = [...new Set(ours.flatMap(Object.keys))].map((name) => {
    const [own, others] = [listSamples(ours, name), listSamples(other?.rounds ?? [], name)];
    const compared = other && {
      [other.revision]: typical(others),
      ratio: typical(own.map((value, i) => value / others[i])),
    };
    return [name, { 'this build': typical(own), ...compared }] as const;
  });
  console.table(Object.fromEntries(table));
}

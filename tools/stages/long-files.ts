import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const LINES = 500;

export interface LongFile {
  readonly path: string;
  readonly lines: number;
}

/** Sources of libraries and apps that are longer than 500 lines, longest first: is each of them still one concept? */
export function longFiles(root: string): readonly LongFile[] {
  return globSync('{apps/*,libs/*,libs/*/*}/src/**/*.ts', {
    cwd: root,
    exclude: (path) => path.endsWith('generated'),
  })
    .map((path) => ({ path, lines: readFileSync(join(root, path), 'utf8').split('\n').length - 1 }))
    .filter(({ lines }) => lines > LINES)
    .toSorted((a, b) => b.lines - a.lines);
}

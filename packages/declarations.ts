import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '..');
const COMPILER = join(ROOT, 'node_modules', '@typescript', 'native', 'bin', 'tsc');
/** The apps have decorators. */
export const TSCONFIG: string = join(ROOT, 'tsconfig.nest.json');

interface Manifest {
  readonly name: string;
  readonly exports?: Readonly<Record<string, { readonly 'holdfast-source'?: string }>>;
}

/**
 * The declarations of these source files and of all that they import, by the absolute path of the source. One run of the
 * native compiler, which checks no types, is several times as fast as the compiler that the bundler would call.
 */
export function emitDeclarations(entries: readonly string[]): ReadonlyMap<string, string> {
  if (entries.length === 0) return new Map();
  // In the repository, where the compiler finds `@types`.
  mkdirSync(join(ROOT, '.holdfast'), { recursive: true });
  const directory = mkdtempSync(join(ROOT, '.holdfast', 'declarations-'));
  try {
    const compilerOptions = {
      paths: listSources(),
      rootDir: ROOT,
      outDir: directory,
      emitDeclarationOnly: true,
      noCheck: true,
      composite: false,
      incremental: false,
      declarationMap: false,
    };
    const files = entries.map((entry) => join(ROOT, entry));
    writeFileSync(
      join(directory, 'tsconfig.json'),
      JSON.stringify({ extends: TSCONFIG, compilerOptions, files }),
    );
    // Each thread repeats the work for shared types. With one, and fewer collections, it takes half of the processor time.
    const env = { ...process.env, GOGC: '400' };
    execFileSync(process.execPath, [COMPILER, '--project', directory, '--singleThreaded'], {
      env,
      stdio: 'inherit',
    });
    const emitted = readdirSync(directory, { recursive: true, encoding: 'utf8' });
    return new Map(
      emitted
        .filter((path) => path.endsWith('.d.ts'))
        .map((path) => [
          join(ROOT, path.replace(/\.d\.ts$/, '.ts')),
          readFileSync(join(directory, path), 'utf8'),
        ]),
    );
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** The source of each entry point of the workspaces, because the compiler emits nothing for what it finds in `node_modules`. */
function listSources(): Record<string, readonly string[]> {
  const scope = join(ROOT, 'node_modules', '@holdfast');
  const sources: Record<string, readonly string[]> = {};
  for (const link of readdirSync(scope)) {
    const workspace = realpathSync(join(scope, link));
    const { name, exports = {} } = JSON.parse(
      readFileSync(join(workspace, 'package.json'), 'utf8'),
    ) as Manifest;
    for (const [entry, { 'holdfast-source': source }] of Object.entries(exports))
      if (source !== undefined) sources[name + entry.slice(1)] = [join(workspace, source)];
  }
  return sources;
}

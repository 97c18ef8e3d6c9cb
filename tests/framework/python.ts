import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const ROOT = join(import.meta.dirname, '..', '..');
export const PYTHON_SDK = join(ROOT, 'sdks', 'python');
/** The environment that `.ci/programs` creates. */
const VENV_PYTHON = join(ROOT, '.holdfast', 'python', 'bin', 'python');
export const PYTHON = existsSync(VENV_PYTHON) ? VENV_PYTHON : 'python3';
const CACHES = join(ROOT, '.holdfast', 'python-caches');
/** With these, a program can import the client without an installation. */
export const PYTHON_VARIABLES = {
  PYTHONPATH: join(PYTHON_SDK, 'src'),
  PYTHONUTF8: '1',
  PYTHONDONTWRITEBYTECODE: '',
  PYTHONPYCACHEPREFIX: join(CACHES, 'bytecode'),
  MYPY_CACHE_DIR: join(CACHES, 'mypy'),
  RUFF_NO_CACHE: 'true',
  // For the fixtures of the pytest plugin.
  HOLDFAST_TEST_COMMAND: `'${process.execPath}' '${join(ROOT, 'apps', 'cli', 'bin', 'holdfast.js')}'`,
};
/** Ends a program that hangs before its test times out. */
const RUN_MS_MAX = 600_000;

/** The reason to skip a test that needs the Python client and these further modules, or undefined if all are installed. */
export function pythonSkipReason(...modules: readonly string[]): string | undefined {
  const needed = ['httpx', ...modules];
  const check = `import sys, importlib.util as u; sys.exit(sys.version_info < (3, 15) or not all(map(u.find_spec, sys.argv[1:])))`;
  if (spawnSync(PYTHON, ['-c', check, ...needed]).status === 0) return undefined;
  return `needs Python 3.15 with ${needed.join(', ')}: see sdks/python/README.md`;
}

/**
 * Runs Python in the folder of the client, which it can import without an installation.
 * @returns the standard output
 * @throws Error with the whole output, if the program fails
 */
export async function runPython(
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  const env = { ...process.env, ...PYTHON_VARIABLES, ...variables };
  try {
    return (await promisify(execFile)(PYTHON, args, { cwd: PYTHON_SDK, env, timeout: RUN_MS_MAX })).stdout;
  } catch (error) {
    const { stdout = '', stderr = '' } = error as { stdout?: string; stderr?: string };
    throw new Error(`Python has failed:\n${stdout}${stderr}`, { cause: error });
  }
}

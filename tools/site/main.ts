/**
 * `npm run gen -- site [--serve]`: builds the documentation site into `.holdfast/site`, and fails on a broken link or
 * anchor. `SITE_BASE` is the path under which the site will be served, if that is not `/`. The Python reference needs `python3`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { pythonWith } from '../python-environment.ts';
import { ROOT } from '../root.ts';
import { findBrokenLinks } from './links.ts';
import { writeSources } from './sources.ts';

const HERE = import.meta.dirname;
/** Inside this package, where the compiled pages find Vue. */
const SOURCES = join(HERE, 'dist');
const SITE = join(ROOT, '.holdfast', 'site');
const VITEPRESS = join(HERE, 'node_modules', 'vitepress', 'bin', 'vitepress.js');
const MARK = join(ROOT, 'apps', 'admin', 'web', 'src', 'style', 'mark.svg');

const { values: options } = parseArgs({ options: { serve: { type: 'boolean' } } });
const { GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_SHA, SITE_BASE = '' } = process.env;
const repository = GITHUB_REPOSITORY === undefined ? undefined : `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}`;
const base = posix.join('/', SITE_BASE, '/');
const env = { ...process.env, SITE_BASE: base, SITE_REPOSITORY: repository };

async function run(program: string, args: readonly string[], cwd = ROOT): Promise<void> {
  const [status] = await once(spawn(program, args, { cwd, env, stdio: 'inherit' }), 'exit');
  if (status !== 0) throw new Error(`${program} ${args.join(' ')} failed`);
}

async function install(): Promise<void> {
  const lockfile = join(HERE, 'package-lock.json');
  const installed = join(HERE, 'node_modules', '.holdfast-lockfile');
  if (existsSync(installed) && readFileSync(installed).equals(readFileSync(lockfile))) return;
  await run('npm', ['ci', '--ignore-scripts', '--loglevel=error'], HERE);
  cpSync(lockfile, installed);
}

function buildTypeScriptReference(output: string): Promise<void> {
  const sources = `${repository}/blob/${GITHUB_SHA}/libs/clients/client/src/{path}#L{line}`;
  const overrides = {
    out: output,
    name: 'Holdfast TypeScript API',
    readme: join(HERE, 'typescript-reference.md'),
    customCss: join(HERE, 'typescript-reference.css'),
    favicon: MARK,
    titleLink: base,
    logLevel: 'Warn',
    treatWarningsAsErrors: 'true',
    ...(repository === undefined ? { disableSources: 'true' } : { sourceLinkTemplate: sources }),
  };
  const args = Object.entries(overrides).flatMap(([name, value]) => [`--${name}`, value]);
  return run(process.execPath, [join(ROOT, 'node_modules', 'typedoc', 'bin', 'typedoc'), ...args]);
}

function buildPythonReference(output: string): Promise<void> {
  // pdoc imports the modules that it documents.
  const python = pythonWith('site', ['pdoc', 'anyio', 'httpx', 'pytest']);
  return run(python, ['-B', join(HERE, 'python-reference', 'build.py'), output, base]);
}

function readSite(): Map<string, string | undefined> {
  const files = readdirSync(SITE, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name));
  return new Map(
    paths.map((path) => [
      relative(SITE, path),
      path.endsWith('.html') ? readFileSync(path, 'utf8') : undefined,
    ]),
  );
}

function failOn(problems: readonly string[]): void {
  if (problems.length === 0) return;
  console.error(problems.join('\n'));
  process.exit(1);
}

rmSync(SOURCES, { recursive: true, force: true });
failOn(writeSources(SOURCES, repository && `${repository}/blob/${GITHUB_SHA}`));
cpSync(join(HERE, 'home.md'), join(SOURCES, 'index.md'));
cpSync(MARK, join(SOURCES, 'public', 'mark.svg'));
for (const variant of ['', '-dark'])
  cpSync(
    join(ROOT, 'docs', 'images', `console${variant}.webp`),
    join(SOURCES, 'public', `console${variant}.webp`),
  );
cpSync(join(ROOT, 'docs', 'openapi.json'), join(SOURCES, 'public', 'openapi.json'));

// VitePress empties its output directory, so the reference that is built at the same time waits elsewhere.
const typescript = join(ROOT, '.holdfast', 'site-typescript');
await Promise.all([
  buildTypeScriptReference(typescript),
  install().then(() => run(process.execPath, [VITEPRESS, 'build', HERE])),
]);
cpSync(typescript, join(SITE, 'reference', 'typescript'), { recursive: true });
await buildPythonReference(join(SITE, 'reference', 'python-api'));
await run(process.execPath, [join(HERE, 'http-reference.mjs'), join(SITE, 'reference', 'http')]);

failOn(findBrokenLinks(readSite(), base));
console.log(`the site is in ${relative(ROOT, SITE)}`);
if (options.serve === true) await run(process.execPath, [VITEPRESS, 'preview', HERE]);

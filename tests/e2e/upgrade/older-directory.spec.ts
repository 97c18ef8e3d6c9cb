import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { BUNDLES } from '../../framework/launched-cluster.ts';
import { freePortSettings, Script, START } from '../../framework/npm-start.ts';
import { DIRECTORY, type Files } from '../../framework/single-node.ts';
import { CLUSTER_ID } from '../../framework/store-nodes.ts';

/** Written by a build of version 5. Its `identity.json` still has format 1, with which that build began every directory. */
const FILES = JSON.parse(
  gunzipSync(readFileSync(new URL('directory-v5.json.gz', import.meta.url))).toString(),
) as Files;

function writeDirectory(directory: string): void {
  for (const [name, content] of Object.entries(FILES)) {
    const path = join(directory, relative(DIRECTORY, name));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content, 'base64');
  }
}

/** With the times of changes, which also show a file that was created and removed again. */
function readDirectory(directory: string): unknown[] {
  return ['.', ...readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()].map((name) => {
    const path = join(directory, name);
    const stats = statSync(path);
    return [name, stats.mtimeMs, stats.isFile() && readFileSync(path, 'base64')];
  });
}

const recover = (path: string): string[] => [
  join(BUNDLES, 'dist', 'cli.js'),
  'cluster',
  'recover',
  '--yes',
  path,
];

it.each([
  ['npm start', ['node-1', 'node-2', 'node-3'], () => [START]],
  ['npm start -- --single', ['single'], () => [START, '--single']],
  ['holdfast cluster recover', ['node-1'], recover],
])(
  '`%s` refuses a data directory of an older format, and does not change it',
  async (_, names, toArguments) => {
    const root = mkdtempSync(join(tmpdir(), 'holdfast-older-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    writeFileSync(join(root, 'cluster-id'), CLUSTER_ID);
    const directories = names.map((name) => join(root, name));
    for (const directory of directories) writeDirectory(directory);
    const before = directories.map(readDirectory);

    const script = new Script(toArguments(directories[0]), {
      HOLDFAST_DATA_DIR: root,
      ...(await freePortSettings()),
    });
    onTestFinished(() => void script.process.kill());
    const { code } = await script.ended;
    expect(script.output).toContain(
      'identity.json has format 1, and the oldest that this release reads is 6',
    );
    expect(code).toBeGreaterThan(0);
    expect(directories.map(readDirectory)).toEqual(before);
  },
);

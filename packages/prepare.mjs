/**
 * The `prepare` script of the repository. For `npm install git+<URL>`, it bundles the client and the servers in npm's
 * temporary clone, and npm then packs the `files` of the root manifest. It does nothing when a clone installs its own dependencies.
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';

const { env } = process;
const root = dirname(import.meta.dirname);
const directories = ['client', 'server'].map((name) => join(import.meta.dirname, name));
/** npm lists the URLs of the git dependencies that it is preparing, the innermost one last. */
const url = env['_PACOTE_NO_PREPARE_']?.split('\n').at(-1);
const prepack = join(import.meta.dirname, 'prepack.ts');

// npm runs the script again in the installed package, because `@holdfast/client` links to it.
if (!existsSync(prepack)) process.exit(0);

if (env.npm_config_global === 'true' || env.npm_config_location === 'global') {
  // npm would link to its temporary clone, delete that, and report success.
  fail(
    'npm cannot install Holdfast globally from its repository. Pack it first:',
    `npm install --global "./$(npm pack --silent '${url ?? `git+file://${root}`}')"`,
  );
} else if (url !== undefined) {
  execFileSync(process.execPath, [prepack, ...directories], { stdio: 'inherit' });
} else if (
  (env.npm_config_local_prefix ?? root) !== root &&
  !directories.every((directory) => existsSync(join(directory, 'dist')))
) {
  fail(
    'A link to a clone of Holdfast has no built packages. Install it from git:',
    `npm install 'git+file://${root}'`,
  );
}

function fail(problem, command) {
  console.error(`${problem}\n\n  ${command}\n`);
  process.exit(1);
}

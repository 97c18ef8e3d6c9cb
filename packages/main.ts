/**
 * `npm run package [-- name …]`: the published packages as `npm publish` would send them, in `.holdfast/packages`. A name is that of
 * a directory, such as `client`. Default: all.
 *
 * `npm run package -- --install <project>`: packs the client, the command and the test cluster, and installs them in that directory.
 */
import { rmSync } from 'node:fs';
import { basename, relative, resolve } from 'node:path';
import { FOR_PROJECTS, installArchives, packAll, PACKED, PUBLISHED } from './pack-all.ts';

const args = process.argv.slice(2);
const known = PUBLISHED.map((path) => basename(path));
if (args[0] === '--install' && args.length === 2) {
  // npm runs scripts in the root of the clone, and reports the directory of the user in this variable.
  const project = resolve(process.env['INIT_CWD'] ?? '', args[1]);
  console.log(`building @holdfast/client, holdfast and @holdfast/testing, and installing them in ${project}`);
  installArchives(project, packAll(PACKED, FOR_PROJECTS));
} else if (args.every((name) => known.includes(name))) {
  if (args.length === 0) rmSync(PACKED, { recursive: true, force: true });
  const chosen = PUBLISHED.filter((path) => args.length === 0 || args.includes(basename(path)));
  for (const path of packAll(PACKED, chosen)) console.log(relative(process.cwd(), path));
} else {
  console.error(
    `usage: npm run package [-- ${known.join(' | ')} …]\n       npm run package -- --install <project>`,
  );
  process.exit(2);
}

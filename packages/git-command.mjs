#!/usr/bin/env node
/** The command `holdfast` of an installation from git, which has no bundles if npm was told to run no scripts. */
import { existsSync } from 'node:fs';

const command = new URL('server/dist/holdfast.js', import.meta.url);
if (!existsSync(command)) {
  console.error(
    'Holdfast was not built, because npm did not run its prepare script. Remove it, and install it again:\n\n' +
      '  npm uninstall holdfast && npm install --ignore-scripts=false git+<URL of the repository>\n',
  );
  process.exit(1);
}
await import(command.href);

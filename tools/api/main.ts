/** `npm run gen -- api`: derives everything from the schemas of the gateway's routes (ADR 0166). */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pythonWith } from '../python-environment.ts';
import { ROOT } from '../root.ts';
import { GENERATED_FILES } from './generated-files.ts';

// Vitest compiles the decorators of the controllers without checking types, which are out of date at this point.
execFileSync(
  process.execPath,
  ['node_modules/vitest/vitest.mjs', 'run', 'apps/gateway/src/rest/openapi/api-document.spec.ts'],
  {
    cwd: ROOT,
    env: { ...process.env, UPDATE: '1' },
    stdio: 'inherit',
  },
);
for (const [path, generate] of Object.entries(GENERATED_FILES))
  writeFileSync(join(ROOT, path), await generate());
const python = pythonWith('generators', ['datamodel-code-generator', 'ruff', 'unasync']);
execFileSync(python, ['-B', 'sdks/python/generate.py'], { cwd: ROOT, stdio: 'inherit' });

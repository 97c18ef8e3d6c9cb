/** openapi-python-client is the strictest of the generators. `npm run gen -- clients` checks all of them in the same way. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { findGaps } from '../../../tools/sdk/completeness.ts';
import { PYTHON_CLIENT_DEFINITIONS, pythonClientArguments } from '../../../tools/sdk/languages.ts';
import { pythonSkipReason, runPython } from '../../framework/python.ts';

const skipReason = pythonSkipReason('openapi_python_client');
const directory = mkdtempSync(join(tmpdir(), 'holdfast-generated-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

it('openapi-python-client generates every operation without a warning', async ({ skip }) => {
  skip(skipReason !== undefined, skipReason);
  const log = await runPython(pythonClientArguments(directory));
  expect(findGaps(directory, PYTHON_CLIENT_DEFINITIONS, log)).toEqual([]);

  rmSync(join(directory, 'client', 'holdfast_client', 'api', 'queries', 'query.py'));
  const warning = 'WARNING parsing POST /v1/query within queries. Endpoint will not be generated.';
  expect(findGaps(directory, PYTHON_CLIENT_DEFINITIONS, `${log}${warning}\n`)).toEqual([
    'the operation query is missing',
    warning,
  ]);
});

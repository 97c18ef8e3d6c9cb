import { expect, it } from 'vitest';
import { runPython } from '../../framework/python.ts';
import { CORE_FILES, describeScenarios, skipReason } from '../../framework/python-scenarios.ts';

it.for([
  { title: 'is formatted', args: ['-m', 'ruff', 'format', '--diff'] },
  { title: 'passes lint', args: ['-m', 'ruff', 'check'] },
  { title: 'passes mypy --strict', args: ['-m', 'mypy'] },
  { title: 'has current generated modules', args: ['generate.py', '--check'] },
])('the Python client $title', async ({ args }, { skip }) => {
  skip(skipReason !== undefined, skipReason);
  await expect(runPython(args)).resolves.toBeTypeOf('string');
});

describeScenarios(CORE_FILES);

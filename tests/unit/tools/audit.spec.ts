import { expect, it } from 'vitest';
import { parseVerdict } from '../../../tools/audit/verdict.ts';

/** As npm 11 prints it, without what is not read. */
const report = (...severities: readonly string[]): string =>
  JSON.stringify({
    auditReportVersion: 2,
    vulnerabilities: Object.fromEntries(
      severities.map((severity, i) => [`p${i}`, { name: `p${i}`, severity, range: '<1.2.3' }]),
    ),
  });

it.each([
  [['low', 'high'], true],
  [['critical'], true],
  [['low', 'moderate'], false],
  [[], false],
] as const)('vulnerabilities of severity %j fail a build: %s', (severities, failed) => {
  const verdict = parseVerdict(report(...severities));
  expect(verdict.failed).toBe(failed);
  expect(verdict.lines.join('\n')).toContain(
    failed ? `${severities.at(-1)}: p${severities.length - 1} <1.2.3` : 'no vulnerability',
  );
});

it.each([
  ['nothing', ''],
  ['a registry without audits', '{"message":"405 Method Not Allowed","statusCode":405,"error":{}}'],
  ['an error page', '<html>'],
  ['null', 'null'],
])('without a report nothing fails: %s', (_what, output) => {
  expect(parseVerdict(output)).toEqual({ failed: false, lines: [expect.stringContaining('not audited')] });
});

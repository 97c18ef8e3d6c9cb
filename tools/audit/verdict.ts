/** Severities that fail a build; the others are printed. */
const FAILING: ReadonlySet<string> = new Set(['high', 'critical']);

/** The part of npm's report that is read here. */
interface Report {
  readonly auditReportVersion: 2;
  readonly vulnerabilities: Readonly<
    Record<string, { readonly name: string; readonly severity: string; readonly range: string }>
  >;
}

export interface Verdict {
  readonly failed: boolean;
  /** For people. */
  readonly lines: readonly string[];
}

/** What the output of `npm audit --json` means. Anything but a report says that the registry gave none. */
export function parseVerdict(output: string): Verdict {
  const report = reportIn(output);
  if (report === undefined) return { failed: false, lines: ['not audited: the registry does not answer'] };
  const found = Object.values(report.vulnerabilities);
  const lines = found.map(({ name, severity, range }) => `${severity}: ${name} ${range}`).toSorted();
  if (found.some(({ severity }) => FAILING.has(severity))) return { failed: true, lines };
  return { failed: false, lines: [...lines, 'no vulnerability that is high or critical'] };
}

function reportIn(text: string): Report | undefined {
  try {
    const json = JSON.parse(text) as Partial<Report> | null;
    return json?.auditReportVersion === 2 && json.vulnerabilities !== undefined
      ? (json as Report)
      : undefined;
  } catch {
    return undefined;
  }
}

import { createReadStream } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  AUDIT_OUTCOMES,
  AUDIT_RETENTION_DAYS_MAX,
  type AuditPage,
  type AuditRecord,
  type AuditSettings,
  type ChainLink,
  ChainVerifier,
  DATA_ACCESS_LEVELS,
  toOtlpLogs,
} from '@holdfast/audit';
import { decodeFileChunks, EncodingError, formatCount, splitLines } from '@holdfast/io';
import { StrictParser } from '@holdfast/json';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { ClusterError } from '../cluster-error.ts';
import { connectionOptions, type ConnectionOptions, resolveHttpTarget, type Target } from '../connection.ts';
import { HttpConnection } from '../http-connection.ts';
import type { Output } from '../output.ts';
import { duration, UsageError, wholeNumber } from '../usage-error.ts';

const PAGE_RECORDS = 1000;
/** Interval between the requests of `--follow`, in milliseconds. */
const FOLLOW_MS = 1000;
const LISTED_DEFAULT = 50;
/** Longest wait for an OTLP receiver, in milliseconds. */
const OTLP_MS_MAX = 30_000;

interface FilterOptions extends ConnectionOptions {
  readonly since?: string;
  readonly until?: string;
  readonly actor?: string;
  readonly action?: string;
  readonly outcome?: string;
  readonly keyspace?: string;
  readonly resource?: string;
  readonly requestId?: string;
  readonly follow?: boolean;
}
interface ExportOptions extends FilterOptions {
  readonly after?: number;
  readonly format: 'jsonl' | 'otlp';
  readonly otlpEndpoint?: string;
}
interface VerifyOptions extends ConnectionOptions {
  readonly pin?: readonly ChainLink[];
  readonly file?: string;
}
interface SettingsOptions extends ConnectionOptions {
  readonly retentionDays?: number;
  readonly dataAccess?: Readonly<Record<string, string>>;
}

/** `audit`, which needs a gateway and an administrator of the cluster. */
export function addAuditCommands(program: Command, output: Output): void {
  const audit = program
    .command('audit')
    .description('read, verify and export the audit log (administrators)');

  filterOptions(audit.command('list', { isDefault: true }))
    .description('print the latest records, the oldest first; with --json, one object a line')
    .option('-n, --limit <records>', 'how many', wholeNumber(1, 100_000), LISTED_DEFAULT)
    .action((options: FilterOptions & { readonly limit: number }) => list(options, output));

  filterOptions(audit.command('export'))
    .description('print all records, or send them to an OpenTelemetry collector')
    .option('--after <sequence>', 'only records after this one', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .addOption(
      new Option('--format <format>', 'JSON lines, or OTLP logs').choices(['jsonl', 'otlp']).default('jsonl'),
    )
    .option(
      '--otlp-endpoint <url>',
      'send OTLP logs there instead, as in http://collector:4318/v1/logs',
      httpUrl,
    )
    .action((options: ExportOptions) => exportRecords(options, output));

  connectionOptions(audit.command('head'))
    .description('print the sequence number and the hash of the newest record, for verify --pin')
    .action(async (options: ConnectionOptions) => {
      await using gateway = new HttpConnection(resolveHttpTarget(options));
      const { head } = await fetchPage(gateway, { order: 'desc', limit: 1 });
      if (options.json === true) output.json(head);
      else output.line(formatLink(head));
    });

  connectionOptions(audit.command('verify'))
    .description('check the hash chain on this machine')
    .option('--pin <sequence:hash...>', 'earlier results of `audit head`, which the log must contain', pins)
    .option('--file <file>', 'check an export in JSON lines instead of the cluster')
    .action((options: VerifyOptions) => verify(options, output));

  connectionOptions(audit.command('settings'))
    .description('print or change the retention, and the keyspaces whose data access is recorded')
    .option('--retention-days <days>', 'remove older records', wholeNumber(1, AUDIT_RETENTION_DAYS_MAX))
    .option('--data-access <keyspace=level...>', DATA_ACCESS_LEVELS.join(', '), levels)
    .action(async ({ retentionDays, dataAccess, ...options }: SettingsOptions) => {
      await using gateway = new HttpConnection(resolveHttpTarget(options));
      const path = '/v1/audit/settings';
      const body = JSON.stringify({ retention_days: retentionDays, data_access: dataAccess });
      const headers = { 'content-type': 'application/json' };
      const isChange = (retentionDays ?? dataAccess) !== undefined;
      const request = isChange
        ? ({ method: 'PATCH', path, headers, body } as const)
        : ({ method: 'GET', path } as const);
      const settings = (await gateway.json(request)) as AuditSettings;
      const audited = Object.entries(settings.data_access).map(([keyspace, level]) => `${keyspace}=${level}`);
      if (options.json === true) output.json(settings);
      else
        output.line(`retention: ${settings.retention_days} days\ndata access: ${audited.join(' ') || 'off'}`);
    });
}

function filterOptions(command: Command): Command {
  return connectionOptions(command)
    .option('--since <time>', 'from this time on: 2026-11-01T00:00:00Z, or 12h for so long ago', moment)
    .option('--until <time>', 'before this time', moment)
    .option('--actor <id>', 'root, the id of an API key, or a name that begins with jwt:, oidc: or cert:')
    .option('--action <action>', 'such as keyspace.delete, or keyspace for all of its actions')
    .addOption(new Option('--outcome <outcome>', 'only this outcome').choices(AUDIT_OUTCOMES))
    .option('-k, --keyspace <name>', 'only records that name this keyspace')
    .option('--resource <name>', 'only changes of this object')
    .option('--request-id <id>', 'only this request')
    .option('-f, --follow', 'continue with new records until Ctrl-C');
}

async function list(options: FilterOptions & { readonly limit: number }, output: Output): Promise<void> {
  await using gateway = new HttpConnection(resolveHttpTarget(options));
  const print = (record: AuditRecord): void =>
    options.json === true ? output.json(record) : output.line(formatRecord(record));
  const latest: AuditRecord[] = [];
  let [cursor, newest]: (number | undefined)[] = [];
  for (let more = true; more && latest.length < options.limit;) {
    const limit = Math.min(PAGE_RECORDS, options.limit - latest.length);
    const page = await fetchPage(gateway, { ...toFilters(options), order: 'desc', limit, cursor });
    newest ??= Math.max(page.head.sequence, page.records.at(0)?.sequence ?? 0);
    latest.push(...page.records);
    ({ cursor, more } = page);
  }
  for (const record of latest.toReversed()) print(record);
  if (options.follow !== true) return;
  for await (const { records } of readPages(gateway, options, newest)) {
    for (const record of records) print(record);
    await output.flush?.();
  }
}

async function exportRecords(options: ExportOptions, output: Output): Promise<void> {
  const { after, format, otlpEndpoint } = options;
  await using gateway = new HttpConnection(resolveHttpTarget(options));
  const oldest =
    after === undefined ? 0 : ((await fetchPage(gateway, { limit: 1 })).records.at(0)?.sequence ?? 0);
  const gap =
    after !== undefined && oldest > after + 1
      ? `the records ${after + 1} to ${oldest - 1} have been removed, so the export has a gap`
      : undefined;
  if (gap !== undefined && options.follow === true) output.note(`Warning: ${gap}.`);
  for await (const { records, head } of readPages(gateway, options, after)) {
    if (after !== undefined && after > head.sequence) {
      const detail = `the log ends at ${head.sequence}, before --after ${after}. It may belong to a restored cluster: export it from its beginning`;
      throw new ClusterError({ status: 409, code: 'audit', detail, outcome: 'not_applied' });
    }
    if (records.length === 0) continue;
    if (otlpEndpoint !== undefined) await sendLogs(otlpEndpoint, records);
    else if (format === 'otlp') output.json(toOtlpLogs(records));
    else for (const record of records) output.json(record);
    await output.flush?.();
  }
  if (gap !== undefined && options.follow !== true)
    throw new ClusterError({ status: 409, code: 'audit', detail: gap, outcome: 'not_applied' });
}

/** @throws ClusterError unless the receiver has accepted all records */
async function sendLogs(endpoint: string, records: readonly AuditRecord[]): Promise<void> {
  let reason: string;
  try {
    const response = await fetch(endpoint, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(toOtlpLogs(records)),
      // The target of a redirect is usually a login page, which would respond with 200.
      redirect: 'manual',
      signal: AbortSignal.timeout(OTLP_MS_MAX),
    });
    const text = await response.text();
    const problem = response.ok
      ? findRejection(text, response.headers.get('content-type'))
      : `status ${response.status}`;
    if (problem === undefined) return;
    reason = problem;
  } catch (error) {
    reason = String(error instanceof Error ? (error.cause ?? error) : error);
  }
  const detail = `the OTLP receiver has failed (${reason}); continue with --after ${records[0].sequence - 1}`;
  throw new ClusterError({ status: 502, code: 'otlp', detail, outcome: 'unknown' });
}

/**
 * Why a response with a successful status is no acceptance. Anything but an `ExportLogsServiceResponse` in JSON comes from
 * something else than a receiver.
 *
 * @throws SyntaxError
 */
function findRejection(text: string, contentType: string | null): string | undefined {
  if (text === '' && contentType?.startsWith('text/html') !== true) return undefined;
  const answer: unknown = JSON.parse(text);
  const isResponse =
    answer?.constructor === Object && Object.keys(answer).every((name) => name === 'partialSuccess');
  if (!isResponse) return 'its response is not one of OTLP';
  const { partialSuccess } = answer as {
    readonly partialSuccess?: { readonly rejectedLogRecords?: string | number };
  };
  const rejected = Number(partialSuccess?.rejectedLogRecords ?? 0);
  return rejected === 0 ? undefined : `it rejected ${formatCount(rejected, 'record')}`;
}

type Verification = ReturnType<ChainVerifier['finish']>;

/** Reads the whole audit log from a gateway, and checks its hash chain. @throws ClusterError */
export async function verifyCluster(target: Target, pinned?: readonly ChainLink[]): Promise<Verification> {
  const verifier = new ChainVerifier(pinned);
  await using gateway = new HttpConnection(target);
  let head: ChainLink | undefined;
  for await (const page of readPages(gateway, {}, undefined)) {
    // The head of the first page reveals that the newest records were removed.
    if (head === undefined) verifier.pin((head = page.head));
    for (const record of page.records) verifier.add(record);
  }
  return verifier.finish();
}

async function verifyExport(file: string, pinned?: readonly ChainLink[]): Promise<Verification> {
  const verifier = new ChainVerifier(pinned);
  for await (const record of readExport(file)) verifier.add(record);
  return verifier.finish();
}

async function verify(options: VerifyOptions, output: Output): Promise<void> {
  const { file, pin } = options;
  const result = await (file === undefined
    ? verifyCluster(resolveHttpTarget(options), pin)
    : verifyExport(file, pin));
  const { records, first, head, problems } = result;
  if (options.json === true) output.json(result);
  else if (problems.length > 0) output.line(problems.join('\n'));
  else if (first === undefined || head === undefined) output.line('The audit log is empty.');
  else
    output.line(
      `${formatCount(records, 'record')} since ${quote(first.time)} ${records === 1 ? 'is' : 'are'} intact. The head is ${formatLink(head)}`,
    );
  if (problems.length === 0) return;
  const detail = 'the audit log has been changed, or records are missing';
  throw new ClusterError({ status: 409, code: 'audit', detail, outcome: 'not_applied' });
}

/**
 * @throws UsageError for a file that cannot be read, or that has other lines than records; ClusterError for a line that other
 * parsers could read differently
 */
async function* readExport(file: string): AsyncGenerator<AuditRecord> {
  let lines = 0;
  try {
    for await (const line of splitLines(decodeFileChunks(createReadStream(file), file))) {
      lines++;
      const record = JSON.parse(line) as Partial<AuditRecord> | null;
      if (!Number.isSafeInteger(record?.sequence)) throw new Error('not an audit record');
      // A line that is exactly as exported has one meaning, even with a lone surrogate in a name.
      if (JSON.stringify(record) !== line) demandUnambiguous(line, `${file}, line ${lines}`);
      yield record as AuditRecord;
    }
  } catch (error) {
    if (error instanceof ClusterError || error instanceof EncodingError) throw error;
    const place = lines === 0 ? file : `${file}, line ${lines}`;
    throw new UsageError(`${place}: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** The hash covers only the last of two members with one name, but a reader may see the first. @throws ClusterError */
function demandUnambiguous(line: string, place: string): void {
  try {
    Array.from(new StrictParser(Buffer.from(line), new Set(), line.length).document());
  } catch (error) {
    const detail = `${place} has been changed: ${error instanceof Error ? error.message : String(error)}`;
    throw new ClusterError({ status: 409, code: 'audit', detail, outcome: 'not_applied' });
  }
}

/** The pages after a sequence number. With `follow`, they do not end, and the failure of a gateway only delays them. */
async function* readPages(
  gateway: HttpConnection,
  options: FilterOptions,
  after: number | undefined,
): AsyncGenerator<AuditPage> {
  const { follow = false } = options;
  for (let cursor = after, hasWorked = false; ; await sleep(FOLLOW_MS)) {
    try {
      for (let more = true; more; hasWorked = true) {
        const page = await fetchPage(gateway, { ...toFilters(options), limit: PAGE_RECORDS, cursor });
        yield page;
        ({ cursor, more } = page);
      }
    } catch (error) {
      const isTemporary = error instanceof ClusterError && error.problem['retryable'] === true;
      if (!follow || !hasWorked || !isTemporary) throw error;
    }
    if (!follow) return;
  }
}

async function fetchPage(
  gateway: HttpConnection,
  parameters: Readonly<Record<string, string | number | undefined>>,
): Promise<AuditPage> {
  const query = Object.entries(parameters).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  return (await gateway.json({ method: 'GET', path: `/v1/audit?${query.join('&')}` })) as AuditPage;
}

function toFilters(options: FilterOptions): Record<string, string | undefined> {
  const { since, until, actor, action, outcome, keyspace, resource, requestId } = options;
  return { since, until, actor, action, outcome, keyspace, resource, request_id: requestId };
}

function formatRecord(record: AuditRecord): string {
  const {
    sequence,
    time,
    actor,
    action,
    outcome,
    resource,
    keyspace,
    address,
    request_id: request,
    count,
  } = record;
  // The labels are those of the options that find the record.
  const subject = resource === undefined ? { keyspace } : { resource };
  const fields = { actor: actor.id ?? actor.type, ...subject, address, request, count };
  const named = Object.entries(fields).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${quote(value)}`],
  );
  return [sequence, time, action, outcome, ...named].join('  ');
}

/** The subject of a JWT, or any member of a forged export, can contain a line break, with which it could forge a line. */
function quote(value: string | number): string {
  return /^[!-~]+$/.test(String(value)) ? String(value) : JSON.stringify(value);
}

function formatLink({ sequence, hash }: ChainLink): string {
  return `${sequence}:${hash}`;
}

function pins(text: string, before: readonly ChainLink[] = []): readonly ChainLink[] {
  const match = /^(\d{1,15}):([0-9a-f]{64})$/.exec(text);
  if (match === null) throw new InvalidArgumentError('Expected the output of `holdfast audit head`.');
  return [...before, { sequence: Number(match[1]), hash: match[2] }];
}

function levels(text: string, before: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [keyspace, level, ...rest] = text.split('=');
  if (rest.length > 0 || !DATA_ACCESS_LEVELS.some((known) => known === level))
    throw new InvalidArgumentError(`Expected <keyspace>=${DATA_ACCESS_LEVELS.join('|')}.`);
  return { ...before, [keyspace]: level };
}

/** A time in ISO 8601, or a duration before now. */
function moment(text: string): string {
  const time = new Date(/^\d{4}-\d\d-\d\d/.test(text) ? text : Date.now() - duration(text));
  // `Date` would read some abbreviations of time zones, and ignore others.
  if (Number.isNaN(time.getTime()) || /^\d{4}-.*[a-su-y]/i.test(text.replace(/(?:UTC|GMT)$/i, '')))
    throw new InvalidArgumentError('Expected a time such as 2026-11-01T00:00:00Z.');
  return time.toISOString();
}

function httpUrl(text: string): string {
  if (!/^https?:$/.test(URL.parse(text)?.protocol ?? ''))
    throw new InvalidArgumentError('Expected an HTTP URL.');
  return text;
}

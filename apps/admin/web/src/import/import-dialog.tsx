import {
  chooseColumn,
  COLUMN_TYPES,
  type ColumnType,
  createKeyPrefix,
  type CsvOptions,
  describeDoubt,
  inferColumns,
  type InferredColumn,
  type KeyedDocument,
  type Refusal,
  type Unreadable,
} from '@holdfast/import';
import { createDefinition, Schema } from '@holdfast/schema';
import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { describeError } from '../api/request.ts';
import { changes, type Resource } from '../api/resource.ts';
import { addSampledFields, type Field } from '../data/fields.ts';
import { findActive, findValueKind, useKeyspaceCheck, isStrong } from '../keyspaces/keyspaces.ts';
import { readSchema } from '../keyspaces/schema.ts';
import { download } from '../parts/download.ts';
import { bytes, quantity } from '../parts/format.ts';
import { splitMembers } from '../parts/json-text.ts';
import { useProblem } from '../parts/late-problems.tsx';
import { Modal } from '../parts/modal.tsx';
import { Problem } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { nameOption } from './name-option.ts';
import { checkKeys, type ImportPlan, isCsv, type Pass, readDocuments, readText } from './read-file.ts';
import { writeDocuments } from './write-documents.ts';

/** The records from which the fields of JSON come, and those that the preview shows. */
const SAMPLED = 100;
const PREVIEWED = 3;
const REFUSALS_SHOWN = 20;
const REFUSALS_KEPT = 100_000;
const LIKELY_KEY = /^(?:_?id|_?key|uuid)$/i;

const DIALECT_CHOICES = [
  ['delimiter', 'Delimiter', [',', ';', '\t', '|']],
  ['quotes', 'Quotes', ['csv', 'text']],
  ['decimal', 'Decimal separator', ['.', ',']],
  [
    'encoding',
    'Encoding',
    ['windows-1252', 'windows-1250', 'windows-1251', 'macintosh', 'shift_jis', 'gbk', 'utf-16le'],
  ],
] as const;

const DIALECT_SWITCHES = [
  ['trim', 'Remove spaces around fields'],
  ['unescapeFormulas', 'Remove apostrophes before formulas'],
] as const;

interface ImportDialogProps {
  readonly keyspace: string;
  readonly file: File;
  readonly onClose: () => void;
}

/** What a first pass has found. */
interface Contents {
  /** Of CSV. */
  readonly columns?: readonly InferredColumn[];
  /** Of JSON. */
  readonly fields?: readonly Field[];
  readonly schema?: Schema | undefined;
}

interface Run {
  readonly phase: 'Checking the keys' | 'Writing' | 'Done' | 'Stopped';
  readonly written: number;
  readonly refused: number;
}

async function readFirst(
  pass: Pass,
  plan: ImportPlan,
  count: number,
): Promise<readonly (KeyedDocument | Unreadable)[]> {
  const records: (KeyedDocument | Unreadable)[] = [];
  for await (const record of readDocuments(pass, plan)) if (records.push(record) === count) break;
  return records;
}

async function inspect(pass: Pass, keyspace: string, reading: CsvOptions): Promise<Contents> {
  if (!isCsv(pass.file)) {
    const records = await readFirst(pass, { csv: undefined, key: { prefix: '' } }, SAMPLED);
    return {
      fields: addSampledFields(
        [],
        records.flatMap((one) => ('text' in one ? (splitMembers(one.text) ?? []) : [])),
      ),
    };
  }
  const text = (await readSchema(keyspace, pass.signal))?.text;
  const schema = text === undefined ? undefined : Schema.compile(createDefinition(text));
  return { columns: await inferColumns(readText(pass), reading), schema };
}

/** The result of the latest work, which begins again when `inputs` change. */
function useWork<T>(work: (signal: AbortSignal) => Promise<T>, inputs: readonly unknown[]): Resource<T> {
  const result = useSignal<Resource<T>>({});
  useEffect(() => {
    const abort = new AbortController();
    void work(abort.signal)
      .then(
        (data) => ({ data }),
        (error: unknown) => ({ problem: describeError(error) }),
      )
      .then((next) => abort.signal.aborted || (result.value = next));
    return () => abort.abort();
  }, inputs);
  return result.value;
}

/** Previews the documents of a file, lets the user choose their types and their key, and writes them. */
export function ImportDialog({ keyspace, file, onClose }: ImportDialogProps) {
  const share = useSignal(0);
  const onProgress = (read: number): void => void (share.value = read);
  const csvOptions = useSignal<CsvOptions & { readonly encoding?: string }>({ nameOption });
  const types = useSignal<ReadonlyMap<string, ColumnType>>(new Map());
  const chosenKey = useSignal<readonly string[] | undefined>(undefined);
  const replaces = useSignal(false);
  const allowsRepeats = useSignal(false);
  const run = useSignal<Run | undefined>(undefined);
  const refusals = useMemo<Refusal[]>(() => [], []);
  const problem = useProblem(`The import of ${file.name}`);
  const stop = useMemo(() => new AbortController(), []);
  useEffect(() => () => stop.abort(), []);
  const checkKeyspace = useKeyspaceCheck(keyspace);
  const prefix = useMemo(() => createKeyPrefix(Date.now()), []);
  const { value: reading } = csvOptions;
  const { encoding } = reading;
  const inspected = useWork(
    async (signal) => ({
      ...(await inspect({ file, encoding, signal, onProgress }, keyspace, reading)),
      reading,
    }),
    [reading],
  );
  const contents = inspected.data?.reading === reading ? inspected.data : undefined;

  const names = (contents?.columns ?? contents?.fields ?? []).map(({ name }) => name);
  const table = findActive(keyspace)?.table?.key;
  const key =
    table?.map(({ name }) => name) ??
    chosenKey.value ??
    names.filter((name) => LIKELY_KEY.test(name)).slice(0, 1);
  const plan = useMemo((): ImportPlan => {
    const ofTable = (table ?? []).map(
      ({ name, type }) => [name, ({ S: 'string', N: 'number', B: 'json' } as const)[type]] as const,
    );
    const options = {
      key,
      types: new Map([...ofTable, ...types.value]),
      ...reading,
      schema: contents?.schema,
    };
    const columns = contents?.columns?.map((column) => chooseColumn(column, options));
    return {
      csv: columns && { columns, options },
      key: table ? { table } : key.length > 0 ? { fields: key } : { prefix },
    };
  }, [contents, types.value, chosenKey.value]);
  const preview = useWork(
    async (signal) => (contents === undefined ? [] : readFirst({ file, encoding, signal }, plan, PREVIEWED)),
    [plan],
  );
  const keepsAll = findValueKind(keyspace) === 'concurrent';
  const overwrite = keepsAll || key.length === 0 || replaces.value || allowsRepeats.value;

  /** A leaderless keyspace has no conditional writes. */
  const needsConsent = !overwrite && !isStrong(keyspace);
  const describeEffect = (): string => {
    if (keepsAll) return 'is added to the values of its key';
    if (key.length === 0) return 'is added under a new key';
    if (overwrite) return 'replaces any row that has its key';
    return needsConsent
      ? 'would replace any row that has its key, because a leaderless keyspace cannot tell which rows exist. To import, choose “Replace rows that exist”'
      : 'is refused if its key has another value';
  };

  const start = async (): Promise<void> => {
    const pass = { file, encoding, signal: stop.signal, onProgress };
    const counts = { written: 0, refused: 0 };
    const enter = (phase: Run['phase']): void => void (run.value = { phase, ...counts });
    problem.value = '';
    try {
      enter('Checking the keys');
      if (key.length > 0 && !allowsRepeats.value && !keepsAll) await checkKeys(pass, plan);
      await checkKeyspace((name) => name === keyspace);
    } catch (error) {
      if (stop.signal.aborted) return onClose();
      [run.value, problem.value] = [undefined, `Nothing was written: ${describeError(error)}`];
      return;
    }
    try {
      enter('Writing');
      await writeDocuments(readDocuments(pass, plan), {
        keyspace,
        overwrite,
        signal: stop.signal,
        onWritten(rows) {
          counts.written += rows;
          enter('Writing');
        },
        onRefused(refusal) {
          if (++counts.refused <= REFUSALS_KEPT) refusals.push(refusal);
        },
      });
      await checkKeyspace((name) => name === keyspace);
      enter('Done');
    } catch (error) {
      enter('Stopped');
      const reason = error === stop.signal.reason ? '' : ` ${describeError(error)}`;
      problem.value = `The import has stopped after ${quantity(counts.written, 'row')}, which stay in ${keyspace}.${reason}`;
    }
    changes.value++;
  };

  const title = `Import ${file.name} into ${keyspace}`;
  if (run.value !== undefined) {
    const { phase, written, refused } = run.value;
    const isOver = phase === 'Done' || phase === 'Stopped';
    return (
      <Modal title={title} isWide onClose={onClose}>
        {!isOver && <progress value={share.value} aria-label={phase} />}
        <p role="status">
          {phase}: {quantity(written, 'row')} written, {refused.toLocaleString('en')} refused.
        </p>
        <Problem text={problem.value} />
        {isOver && refused > 0 && <Report refusals={refusals} count={refused} name={file.name} />}
        <div class="buttons">
          <button
            type="button"
            class={isOver ? 'primary' : undefined}
            onClick={isOver ? onClose : () => stop.abort()}
          >
            {isOver ? 'Close' : 'Stop'}
          </button>
        </div>
      </Modal>
    );
  }
  const records = preview.data ?? [];
  const numbersAsText = (plan.csv?.columns ?? []).filter(
    ({ needsDecimal, type, source }) => needsDecimal && type === 'string' && source !== 'option',
  );
  const doubts = (plan.csv?.columns ?? []).flatMap(({ name, doubt }) =>
    doubt === undefined ? [] : [`${name} ${describeDoubt(doubt)}`],
  );
  const nullWords = reading.nullMarkers?.filter((word) => word !== '') ?? [];
  const isEmptyNull = reading.nullMarkers?.includes('') ?? false;
  const setNulls = (words: readonly string[], withEmpty: boolean): void => {
    const all = withEmpty ? [...words, ''] : words;
    csvOptions.value = { ...reading, nullMarkers: all.length > 0 ? all : undefined };
  };
  const documents = records.map((record) => ('text' in record ? splitMembers(record.text) : undefined));
  return (
    <Modal title={title} isWide onClose={onClose}>
      <p class="quiet-text">
        {bytes(file.size)} of {isCsv(file) ? 'CSV' : 'JSON'}.
        {contents !== undefined && ` Each record becomes a document, and ${describeEffect()}.`}
      </p>
      {contents === undefined && inspected.problem === undefined && (
        <progress class="loading" value={share.value} aria-label="Reading the file" />
      )}
      {names.includes('content_type') && names.some((name) => name.startsWith('key')) && (
        <p class="cost costly">
          This looks like a file of <code>holdfast export</code>. To get the same rows back, use{' '}
          <code>holdfast import</code>.
        </p>
      )}
      {contents !== undefined && (
        <div class="short-list import-fields">
          <Table
            label="Fields of the file"
            isGrid
            rows={names.map((name, i) => ({ name, i }))}
            idOf={({ i }) => i}
            empty="No field was found in the file."
            columns={[
              { title: 'Field', cell: ({ name }) => name || '""' },
              {
                title: 'Key',
                cell: ({ name }) => (
                  <input
                    type="checkbox"
                    aria-label={`Use ${name} in the key`}
                    disabled={table !== undefined}
                    checked={key.includes(name)}
                    onChange={() =>
                      (chosenKey.value = key.includes(name)
                        ? key.filter((one) => one !== name)
                        : [...key, name])
                    }
                  />
                ),
              },
              {
                title: 'Type',
                cell: ({ name, i }) =>
                  plan.csv === undefined ? (
                    (contents.fields?.[i].type ?? 'any')
                  ) : (
                    <>
                      <select
                        aria-label={`Type of ${name}`}
                        value={plan.csv.columns[i].doubt === undefined ? plan.csv.columns[i].type : ''}
                        onChange={({ currentTarget }) =>
                          (types.value = new Map(types.value).set(name, currentTarget.value as ColumnType))
                        }
                      >
                        {plan.csv.columns[i].doubt !== undefined && (
                          <option value="" disabled>
                            choose
                          </option>
                        )}
                        {COLUMN_TYPES.map((type) => (
                          <option key={type}>{type}</option>
                        ))}
                      </select>
                      {plan.csv.columns[i].source === 'schema' && <small> by schema</small>}
                    </>
                  ),
              },
              ...records.map(({ line }, at) => ({
                title: `Record ${at + 1}`,
                cell: ({ name }: { readonly name: string }) => (
                  <code title={`Line ${line}`}>{documents[at]?.get(name)?.slice(0, 100)}</code>
                ),
              })),
            ]}
          />
        </div>
      )}
      {doubts.length > 0 && (
        <p class="cost costly" role="alert">
          {doubts.join('; ')}. Choose the type of such a column, or the matching option below.
        </p>
      )}
      {numbersAsText.length > 0 && (
        <p class="cost costly">
          Read as text: {numbersAsText.map(({ name }) => name).join(', ')}. To read numbers like 19,99 or
          1.200, choose a decimal separator.
        </p>
      )}
      {contents !== undefined && (
        <div class="field">
          <b>
            {key.length === 0
              ? 'No key field is chosen, so each row gets a new UUID:'
              : `Keys from ${key.join(', ')}:`}
          </b>
          <ul aria-label="First keys">
            {records.map((record, i) => (
              <li key={i} class={'key' in record ? 'key' : 'problem'}>
                {'key' in record ? record.key : `Line ${record.line} will be refused: ${record.reason}`}
              </li>
            ))}
          </ul>
        </div>
      )}
      <div class="tools column-choice">
        {key.length > 0 && !keepsAll && (
          <label>
            <input
              type="checkbox"
              checked={overwrite}
              disabled={allowsRepeats.value}
              onChange={() => (replaces.value = !replaces.value)}
            />
            Replace rows that exist
          </label>
        )}
        {key.length > 0 && !keepsAll && (
          <label>
            <input
              type="checkbox"
              checked={allowsRepeats.value}
              onChange={() => (allowsRepeats.value = !allowsRepeats.value)}
            />
            If a key repeats, the last record wins
          </label>
        )}
        {isCsv(file) && (
          <>
            <label title="Separate several words by spaces.">
              Text for null
              <input
                size={6}
                placeholder="empty"
                spellcheck={false}
                onChange={({ currentTarget }) =>
                  setNulls(currentTarget.value.match(/\S+/g) ?? [], isEmptyNull)
                }
              />
            </label>
            <label>
              <input
                type="checkbox"
                checked={isEmptyNull}
                onChange={() => setNulls(nullWords, !isEmptyNull)}
              />
              Store empty fields as null
            </label>
            <label>
              Skip lines
              <input
                type="number"
                min={0}
                max={1000}
                placeholder="0"
                onChange={({ currentTarget }) => {
                  chosenKey.value = undefined;
                  csvOptions.value = {
                    ...reading,
                    skipLines: currentTarget.validity.valid ? Number(currentTarget.value) : 0,
                  };
                }}
              />
            </label>
            {DIALECT_SWITCHES.map(([option, label]) => (
              <label key={option}>
                <input
                  type="checkbox"
                  checked={reading[option] === true}
                  onChange={() => {
                    chosenKey.value = undefined;
                    csvOptions.value = { ...reading, [option]: reading[option] !== true };
                  }}
                />
                {label}
              </label>
            ))}
          </>
        )}
        {DIALECT_CHOICES.filter(([option]) => isCsv(file) || option === 'encoding').map(
          ([option, label, choices]) => (
            <label key={option}>
              {label}
              <select
                onChange={({ currentTarget }) => {
                  chosenKey.value = undefined;
                  csvOptions.value = { ...reading, [option]: currentTarget.value || undefined };
                }}
              >
                <option value="">{option === 'decimal' ? 'not set' : 'automatic'}</option>
                {choices.map((choice) => (
                  <option key={choice} value={choice}>
                    {choice === '\t' ? 'tab' : choice}
                  </option>
                ))}
              </select>
            </label>
          ),
        )}
      </div>
      <Problem text={inspected.problem ?? preview.problem ?? problem.value} />
      <div class="buttons">
        <button type="button" onClick={onClose}>
          Cancel
        </button>
        <button
          type="button"
          class="primary"
          disabled={contents === undefined || records.length === 0 || doubts.length > 0 || needsConsent}
          onClick={() => void start()}
        >
          Import
        </button>
      </div>
    </Modal>
  );
}

function Report({
  refusals,
  count,
  name,
}: {
  readonly refusals: readonly Refusal[];
  readonly count: number;
  readonly name: string;
}) {
  const sorted = refusals.toSorted((a, b) => a.line - b.line);
  return (
    <>
      <div class="short-list">
        <Table
          label="Refused records"
          isGrid
          rows={sorted.slice(0, REFUSALS_SHOWN).map((refusal, i) => ({ ...refusal, i }))}
          idOf={({ i }) => i}
          empty=""
          columns={[
            { title: 'Line', cell: ({ line }) => line },
            { title: 'Reason', kind: 'wrap', cell: ({ message }) => message },
          ]}
        />
      </div>
      <button
        type="button"
        class="link"
        onClick={() =>
          download(
            `${name}.refused.ndjson`,
            'application/x-ndjson',
            sorted.map((one) => `${JSON.stringify(one)}\n`).join(''),
          )
        }
      >
        Download the report of {count > sorted.length ? 'the first ' : ''}
        {quantity(sorted.length, 'refused record')}
      </button>
    </>
  );
}

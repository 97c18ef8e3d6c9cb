import { useMemo } from 'preact/hooks';
import { quantity, visibleText } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { displayText } from '../parts/json-text.ts';
import { PlanTree } from './plan-tree.tsx';
import { changesData } from './plan-step.ts';
import { toGrid } from './result-grid.ts';
import type { ResultPage } from './statements.ts';

/** Most characters of a cell and of its tooltip. */
const CELL_CHARS_MAX = 2000;

export interface StatementResult extends ResultPage {
  readonly statement: string;
}

export interface Result extends StatementResult {
  /** Of a change: the header with its idempotency key, and the check that its keyspace has not been replaced. */
  readonly identity?: Readonly<Record<string, string>> | undefined;
  readonly check?: (() => Promise<void>) | undefined;
  /** The user has agreed to batches. */
  readonly atomic?: false | undefined;
  /** The duration of the first page of a query, or of all pages of a change. */
  readonly ms: number;
  /** A change has a further page: the one at `cursor`, or its first one. */
  readonly isUnfinished?: boolean;
  /** Of a transaction: the result of each statement. */
  readonly parts?: readonly StatementResult[];
}

interface ResultPanelProps {
  /** A statement of a transaction has no duration of its own. */
  readonly result: StatementResult & Partial<Result>;
  readonly isBusy: boolean;
  readonly onMore: () => void;
  readonly onExport: (result: StatementResult, format: 'csv' | 'json') => void;
}

/** The result of a statement, or of each statement of a transaction. */
export function ResultPanel(props: ResultPanelProps) {
  const { parts, ms = 0 } = props.result;
  if (parts === undefined) return <StatementPanel {...props} />;
  return (
    <>
      <p role="status">
        Committed {quantity(parts.length, 'statement')}, in {Math.round(ms)} ms.
      </p>
      {parts.map((part, i) => (
        <div key={i} class="statement-result">
          <code class="clamped quiet-text">{part.statement}</code>
          <StatementPanel {...props} result={part} />
        </div>
      ))}
    </>
  );
}

function StatementPanel({ result, isBusy, onMore, onExport }: ResultPanelProps) {
  const { statement, rows, cursor, plan, changes, warnings = [] } = result;
  if (plan !== undefined) return <PlanTree plan={plan} />;
  return (
    <>
      <div class="heading">
        <p role="status">{summarize(result, isBusy)}</p>
        <div class="buttons">
          {rows.length > 0 &&
            (['csv', 'json'] as const).map((format) => (
              <button key={format} type="button" disabled={isBusy} onClick={() => onExport(result, format)}>
                Export {format.toUpperCase()}
              </button>
            ))}
        </div>
      </div>
      {warnings.map((warning) => (
        <p key={warning}>
          <Icon name="warning" label="Warning" /> {warning}
        </p>
      ))}
      {changes?.failures.map(({ key, keyspace, code, detail }) => (
        <p key={key}>
          <code>{key}</code> of <code>{keyspace}</code>: {detail} ({code})
        </p>
      ))}
      {rows.length > 0 && <Rows {...result} />}
      {(cursor !== undefined || result.isUnfinished === true) && !(isBusy && changesData(statement)) && (
        <button type="button" class="link" disabled={isBusy} onClick={onMore}>
          {changesData(statement) ? 'Continue the statement' : 'Load more rows'}
        </button>
      )}
    </>
  );
}

function summarize(
  { statement, rows, cursor, changes, ms, isUnfinished }: ResultPanelProps['result'],
  isBusy: boolean,
): string {
  const took = ms === undefined ? '' : `, in ${Math.round(ms)} ms`;
  const rest =
    isUnfinished === true && !isBusy
      ? 'The statement has not finished, and may have changed further rows. Running it again would start at the first row.'
      : '';
  if (changes !== undefined) {
    const { changed, failed, through } = changes;
    if (failed === 0) return `${changed.toLocaleString('en')} changed${took}. ${rest}`.trim();
    const cause = `because ${quantity(failed, 'row')} failed.`;
    return through === undefined
      ? `Nothing was changed, ${cause}`
      : `${changed.toLocaleString('en')} changed. The statement has stopped after the key ${through}, ${cause}`;
  }
  if (isUnfinished === true) return rest;
  if (changesData(statement)) return `Done${took}.`;
  return `${quantity(rows.length, 'row')}${cursor === undefined ? '' : ' so far'}${took}`;
}

function Rows({ rows: texts, columns: declared }: ResultPage) {
  // Memoized as a whole, because the view is rendered again with each keystroke in the editor.
  return useMemo(() => {
    const { columns, rows } = toGrid(
      texts,
      declared?.map(({ name }) => name),
    );
    const isNumeric = columns.map((_, i) => rows.every((row) => /^(?:-?\d|null$)/.test(row[i] ?? 'null')));
    return (
      <div class="scroll result" tabIndex={0} role="group" aria-label="Rows">
        <table class="rows">
          <thead>
            <tr>
              {columns.map((name, i) => (
                <th key={name} scope="col" class={isNumeric[i] === true ? 'number' : undefined}>
                  {visibleText(name)}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row, y) => (
              <tr key={y}>
                {row.map((json, x) => (
                  <Cell key={x} json={json} isNumeric={isNumeric[x] === true} />
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    );
  }, [texts]);
}

function Cell({ json, isNumeric }: { readonly json: string | undefined; readonly isNumeric: boolean }) {
  const whole = displayText(json ?? '');
  const head = whole.length > CELL_CHARS_MAX ? `${whole.slice(0, CELL_CHARS_MAX)}…` : whole;
  const text = json?.startsWith('"') === true ? visibleText(head) : head;
  const kind = json === undefined ? 'missing' : json === 'null' ? 'null' : '';
  return (
    <td class={`${kind} ${isNumeric ? 'number' : ''}`} title={text}>
      {text}
    </td>
  );
}

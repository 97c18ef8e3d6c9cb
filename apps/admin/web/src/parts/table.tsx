import type { ComponentChildren } from 'preact';

export interface Column<T> {
  readonly title: string;
  readonly cell: (row: T) => ComponentChildren;
  /** `actions` has buttons, and its title is only for screen readers. `wrap` allows line breaks. */
  readonly kind?: 'number' | 'actions' | 'wrap';
}

interface TableProps<T> {
  readonly label: string;
  readonly rows: readonly T[];
  readonly idOf: (row: T) => string | number;
  /** The first one names the row. */
  readonly columns: readonly Column<T>[];
  /** Shown in place of a table without rows. */
  readonly empty: ComponentChildren;
  /** It keeps its columns on a narrow screen. By default, each row becomes a list of labelled values there. */
  readonly isGrid?: boolean;
}

export function Table<T>({ label, rows, idOf, columns, empty, isGrid = false }: TableProps<T>) {
  if (rows.length === 0) return <p class="empty">{empty}</p>;
  return (
    <div class="scroll" tabIndex={0} role="group" aria-label={label}>
      <table class={isGrid ? undefined : 'stacked'}>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th key={title} scope="col" class={kind}>
                {kind === 'actions' ? <span class="hidden-text">{title}</span> : title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={idOf(row)}>
              {columns.map(({ title, cell, kind }, i) =>
                i === 0 ? (
                  <th key={title} scope="row" class={kind}>
                    {cell(row)}
                  </th>
                ) : (
                  <td key={title} class={kind} data-title={title}>
                    {cell(row)}
                  </td>
                ),
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

import { useSignal } from '@preact/signals';
import { navigate } from '../app/address.ts';
import { Problem } from '../parts/page.tsx';
import { HINTS } from './field-input.tsx';
import type { Field } from './fields.ts';
import {
  type Filter,
  listOperators,
  nameColumn,
  type Operator,
  takesOperand,
  toColumnId,
  toOperand,
} from './selection.ts';

function showFilters(filters: readonly Filter[]): void {
  navigate({ where: filters.length === 0 ? undefined : JSON.stringify(filters) });
}

function describeFilter([column, operator, operand]: Filter): string {
  return `${nameColumn(column)} ${operator}${takesOperand(operator) ? ` ${operand}` : ''}`;
}

/** The filters in force, each with a button that removes it. */
export function FilterList({ filters }: { readonly filters: readonly Filter[] }) {
  if (filters.length === 0) return null;
  return (
    <ul class="tools" aria-label="Filters">
      {filters.map((filter, i) => (
        <li key={i} class="chip">
          <code>{describeFilter(filter)}</code>
          <button
            type="button"
            class="quiet"
            aria-label={`Remove the filter ${describeFilter(filter)}`}
            onClick={() => showFilters(filters.toSpliced(i, 1))}
          >
            ×
          </button>
        </li>
      ))}
    </ul>
  );
}

interface FilterFormProps {
  readonly fields: readonly Field[];
  readonly filters: readonly Filter[];
  readonly onDone: () => void;
}

/** Adds a filter. A row must match all of them. */
export function FilterForm({ fields, filters, onDone }: FilterFormProps) {
  const types = new Map<string, Field['type']>([
    ...fields.map(({ name, type }) => [toColumnId(name), type] as const),
    ['_key', 'string'],
    ['_value', undefined],
  ]);
  const column = useSignal([...types.keys()][0]);
  const chosen = useSignal<Operator>('=');
  const text = useSignal('');
  const problem = useSignal('');
  const type = types.get(column.value);
  const operators = listOperators(type);
  const operator = operators.includes(chosen.value) ? chosen.value : operators[0];
  return (
    <form
      class="tools filter-form"
      aria-label="New filter"
      onInput={() => (problem.value = '')}
      onSubmit={(event) => {
        event.preventDefault();
        const operand = toOperand(text.value, operator, type);
        if (operand === undefined) return void (problem.value = HINTS[type ?? 'json'] ?? '');
        showFilters([...filters, [column.value, operator, operand]]);
        onDone();
      }}
    >
      <select
        aria-label="Field"
        value={column.value}
        onChange={({ currentTarget }) => (column.value = currentTarget.value)}
      >
        {[...types.keys()].map((id) => (
          <option key={id} value={id}>
            {id.startsWith('.') ? nameColumn(id) : `(${id})`}
          </option>
        ))}
      </select>
      <select
        aria-label="Operator"
        value={operator}
        onChange={({ currentTarget }) => (chosen.value = currentTarget.value as Operator)}
      >
        {operators.map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
      {takesOperand(operator) && (
        <input
          aria-label="Compared with"
          placeholder={type ?? 'value'}
          spellcheck={false}
          value={text.value}
          onInput={({ currentTarget }) => (text.value = currentTarget.value)}
        />
      )}
      <button type="submit" class="primary">
        Apply
      </button>
      <Problem text={problem.value} />
    </form>
  );
}

import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import {
  describeChangeError,
  describeError,
  mayHaveApplied,
  RequestError,
  type Violation,
} from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { useKeyspaceCheck } from '../keyspaces/keyspaces.ts';
import { useFreeze } from '../parts/freeze.ts';
import { setMember } from '../parts/json-text.ts';
import { useProblem } from '../parts/late-problems.tsx';
import { Modal } from '../parts/modal.tsx';
import { Problem } from '../parts/page.tsx';
import { SaveButton } from '../parts/save-button.tsx';
import { ConflictChoice, describeConflicts } from './conflict-choice.tsx';
import { FieldInput } from './field-input.tsx';
import { type Field, splitPointer } from './fields.ts';
import { type KeyName, shownKey } from './key-name.ts';
import type { Conflict, Resolution } from './merge-edit.ts';
import { saveEdit } from './save-edit.ts';
import { describeViolation } from './value-forms.ts';

/** A field of a JSON object in a strong keyspace. */
export interface EditedCell {
  readonly key: KeyName;
  /** Of its row, as the table shows it. */
  readonly members: ReadonlyMap<string, string>;
  readonly field: Field;
  readonly anchor: DOMRect;
}

interface CellEditorProps {
  readonly cell: EditedCell;
  readonly keyspace: string;
  readonly onClose: () => void;
}

/** Changes one field, if it still has the value that the table shows. */
export function CellEditor({ keyspace, cell, onClose }: CellEditorProps) {
  const { key, members, field, anchor } = cell;
  const initial = members.get(field.name);
  const json = useSignal(initial);
  const conflicts = useSignal<readonly Conflict[]>([]);
  const violation = useSignal<Violation | undefined>(undefined);
  const problem = useProblem(`${keyspace}/${shownKey(key)}`, json.value);
  const checkKeyspace = useKeyspaceCheck(keyspace);
  const isBusy = useSignal(false);
  const isSent = useSignal(false);
  const freeze = useFreeze(isBusy.value);
  const isClosed = useRef(false);
  /** An earlier attempt may have been applied, and would then be the change that a later one finds. */
  const mayBeSaved = useRef(false);
  const close = (): void => {
    isClosed.current = true;
    onClose();
  };
  const forgetRefusal = (): void => {
    [problem.value, violation.value, conflicts.value] = ['', undefined, []];
  };
  const save = async (resolution?: Resolution): Promise<void> => {
    forgetRefusal();
    const text = `{${Array.from(members, ([name, value]) => `${JSON.stringify(name)}:${value}`).join()}}`;
    const before = { text, contentType: 'application/json' };
    const mine = {
      ...before,
      text: setMember(text, field.name, json.value),
      ttl: 'keep',
      ifRevision: undefined,
      context: undefined,
    };
    try {
      await checkKeyspace((name) => name === keyspace);
      if (isClosed.current) return;
      isSent.value = true;
      // The table has neither the white space of a document nor its content type.
      conflicts.value = await saveEdit({ keyspace, key, before, mine, isApproximate: true }, resolution);
      if (conflicts.value.length > 0)
        problem.value = describeConflicts(conflicts.value, false, mayBeSaved.current);
      else if (!isClosed.current) close();
    } catch (error) {
      violation.value = error instanceof RequestError ? error.violation : undefined;
      if (violation.value !== undefined) problem.value = describeViolation(violation.value);
      else problem.value = isSent.value ? describeChangeError(error) : `Not saved: ${describeError(error)}`;
      mayBeSaved.current ||= isSent.value && mayHaveApplied(error);
      if (violation.value !== undefined) return;
    }
    changes.value++;
  };
  const submit = (resolution?: Resolution): void => {
    if (isBusy.value) return;
    isBusy.value = true;
    void save(resolution).finally(() => ([isBusy.value, isSent.value] = [false, false]));
  };
  const isAtField = splitPointer(violation.value?.pointer ?? '')?.name === field.name;
  return (
    <Modal
      title={shownKey(key)}
      anchor={anchor}
      isUnsaved={json.value !== initial && !isSent.value}
      onClose={close}
    >
      <form
        onInvalidCapture={forgetRefusal}
        onSubmit={(event) => {
          event.preventDefault();
          if (json.value === initial) close();
          else submit();
        }}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
        }}
      >
        <div {...freeze}>
          <FieldInput
            autofocus
            field={field}
            initial={initial}
            violation={violation.value}
            onChange={(next) => ([json.value, conflicts.value] = [next, []])}
          />
        </div>
        <div class={isAtField ? 'hidden-text' : undefined} hidden={problem.value === ''}>
          <Problem text={problem.value} />
        </div>
        <ConflictChoice conflicts={conflicts.value} onResolve={submit} />
        <div class="buttons">
          <button type="button" disabled={isSent.value} onClick={close}>
            Cancel
          </button>
          <SaveButton isSaving={isBusy.value} />
        </div>
      </form>
    </Modal>
  );
}

import { useSignal } from '@preact/signals';
import { useMemo, useRef } from 'preact/hooks';
import {
  describeChangeError,
  describeError,
  mayHaveApplied,
  RequestError,
  type Violation,
} from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { rememberKeyspaces } from '../keyspaces/keyspaces.ts';
import { setMember } from '../parts/json-text.ts';
import { useProblem } from '../parts/late-problems.tsx';
import { Modal } from '../parts/modal.tsx';
import { Problem } from '../parts/page.tsx';
import { FieldInput } from './field-input.tsx';
import { type Field, splitPointer } from './fields.ts';
import { readValues, staleKeys, writeValue } from './gateway.ts';
import { type KeyName, shownKey } from './key-name.ts';
import { decodeText, describeViolation } from './value-forms.ts';

const CHANGED = 'the row has changed since you read it. Cancel to see its new content.';

/** The latest change of a cell: the table shows one of the earlier revisions until it has been read again. */
let lastEdit:
  | { readonly row: string; readonly before: readonly string[]; readonly after: string }
  | undefined;

/** A field of a JSON object in a strong keyspace. */
export interface EditedCell {
  readonly key: KeyName;
  readonly revision: string;
  readonly field: Field;
  readonly json: string | undefined;
  readonly anchor: DOMRect;
}

interface CellEditorProps {
  readonly cell: EditedCell;
  readonly keyspace: string;
  readonly onClose: () => void;
}

/** Changes one field, if its row still has the revision that the table shows, or has only been changed by other cells since. */
export function CellEditor({ keyspace, cell, onClose }: CellEditorProps) {
  const { key, revision, field, anchor } = cell;
  const json = useSignal(cell.json);
  const violation = useSignal<Violation | undefined>(undefined);
  const problem = useProblem(`${keyspace}/${shownKey(key)}`, json.value);
  const checkKeyspace = useMemo(() => rememberKeyspaces(keyspace), []);
  const isBusy = useSignal(false);
  const isSent = useSignal(false);
  const isClosed = useRef(false);
  /** An earlier attempt may have been applied, and would then be the change that a later one finds. */
  const mayBeSaved = useRef(false);
  const close = (): void => {
    isClosed.current = true;
    onClose();
  };
  const save = async (): Promise<void> => {
    const value = json.value;
    [problem.value, violation.value] = ['', undefined];
    try {
      await checkKeyspace((name) => name === keyspace);
      // A statement does not return the white space of a document, or its content type.
      const stored = (await readValues(keyspace, key)).at(0);
      if (isClosed.current) return;
      const row = `${keyspace}/${key.base64url}`;
      const own = lastEdit?.row === row && lastEdit.before.includes(revision) ? lastEdit : undefined;
      if (stored === undefined || stored.revision !== (own?.after ?? revision))
        throw new RequestError(412, {});
      const text = setMember(decodeText(stored.bytes) ?? '', field.name, value);
      isSent.value = true;
      const after = await writeValue(keyspace, key, {
        text,
        contentType: stored.contentType,
        ttl: 'keep',
        ifRevision: stored.revision,
        context: undefined,
      });
      lastEdit = { row, before: [...(own?.before ?? []), stored.revision], after };
      if (!isClosed.current) close();
    } catch (error) {
      const refused = error instanceof RequestError ? error : undefined;
      violation.value = refused?.violation;
      if (refused?.status === 412)
        problem.value = `${mayBeSaved.current ? 'Your earlier attempt may have been saved' : 'Not saved'}: ${CHANGED}`;
      else if (refused?.violation !== undefined) problem.value = describeViolation(refused.violation);
      else problem.value = isSent.value ? describeChangeError(error) : `Not saved: ${describeError(error)}`;
      mayBeSaved.current ||= isSent.value && mayHaveApplied(error);
      if (refused?.violation !== undefined) return;
    }
    staleKeys.add(key.base64url);
    changes.value++;
  };
  const isAtField = splitPointer(violation.value?.pointer ?? '')?.name === field.name;
  return (
    <Modal title={shownKey(key)} anchor={anchor} onClose={close}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (json.value === cell.json) return close();
          if (isBusy.value) return;
          isBusy.value = true;
          void save().finally(() => ([isBusy.value, isSent.value] = [false, false]));
        }}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
        }}
      >
        <div inert={isBusy.value}>
          <FieldInput
            autofocus
            field={field}
            initial={cell.json}
            violation={violation.value}
            onChange={(next) => (json.value = next)}
          />
        </div>
        <div class={isAtField ? 'hidden-text' : undefined} hidden={problem.value === ''}>
          <Problem text={problem.value} />
        </div>
        <div class="buttons">
          <button type="button" disabled={isSent.value} onClick={close}>
            Cancel
          </button>
          <button type="submit" class="primary">
            Save
          </button>
        </div>
      </form>
    </Modal>
  );
}

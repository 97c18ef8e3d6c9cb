import { useSignal } from '@preact/signals';
import type { Violation } from '../api/request.ts';
import { setMember, splitMembers } from '../parts/json-text.ts';
import { FieldInput } from './field-input.tsx';
import { addSampledFields, type Field } from './fields.ts';

interface DocumentFormProps {
  readonly fields: readonly Field[];
  /** A valid JSON object. */
  readonly json: string;
  readonly violation: Violation | undefined;
  readonly onChange: (json: string) => void;
}

/** An input for each field of a document. The text of the members that are not touched stays as it is. */
export function DocumentForm({ fields, json, violation, onChange }: DocumentFormProps) {
  const members = splitMembers(json) ?? new Map<string, string>();
  // A member that is removed keeps its input.
  const first = useSignal(members);
  return (
    <div class="fields">
      {addSampledFields(fields, [first.value]).map((field) => (
        <FieldInput
          key={field.name}
          field={field}
          initial={members.get(field.name)}
          violation={violation}
          onChange={(value, isValid) => isValid && onChange(setMember(json, field.name, value))}
        />
      ))}
    </div>
  );
}

import { startJob } from '../jobs/jobs.ts';
import { activeKeyspaces } from '../keyspaces/keyspaces.ts';
import { Choice, Field, FormButton } from '../parts/form.tsx';
import type { FormValues } from '../parts/form-values.ts';
import { dateTime } from '../parts/format.ts';
import type { Question } from '../parts/question.tsx';
import type { Backup } from './backups.tsx';

const MODES = {
  copy: [
    'Copy into a new keyspace',
    'No existing row changes. Compare the copy with the current data, and take what you need.',
  ],
  overwrite: [
    'Overwrite the keyspace',
    'Rows of the backup replace those with the same keys. Other rows stay.',
  ],
  rollback: [
    'Roll the keyspace back',
    'It returns to the state of the backup. Rows that were added later are deleted.',
  ],
  cluster: [
    'Restore the whole cluster',
    'For disaster recovery. This works only while the cluster is new and empty.',
  ],
} as const;
type Mode = keyof typeof MODES;

function readMode(values: FormValues): Mode {
  return (values.text('mode') ?? 'copy') as Mode;
}

export function RestoreForm({ backup }: { readonly backup: Backup }) {
  return (
    <FormButton
      button="Restore …"
      title={`Restore the backup of ${dateTime(backup.created_at)}`}
      submit="Restore"
      toAction={(values) => startJob('restore', toParameters(backup, values))}
      toQuestion={(values) => toQuestion(backup, values)}
    >
      {(values) => (
        <>
          <fieldset>
            <legend>How to restore</legend>
            {Object.entries(MODES).map(([mode, [label, hint]]) => (
              <Choice
                key={mode}
                name="mode"
                value={mode}
                initial={mode === 'copy'}
                label={label}
                hint={hint}
              />
            ))}
          </fieldset>
          {readMode(values) === 'cluster' ? (
            <Choice
              label="Restore API keys too"
              name="api_keys"
              hint="Keys that were revoked after the backup become valid again."
            />
          ) : (
            <div class="row">
              <Field
                label="Keyspace in the backup"
                name="keyspace"
                required
                suggestions={activeKeyspaces().map(({ name }) => name)}
                hint="You can also type the name of a deleted one."
              />
              {readMode(values) === 'copy' && (
                <Field label="New keyspace" name="to" placeholder={defaultCopy(values)} />
              )}
            </div>
          )}
          <div class="row">
            {readMode(values) !== 'cluster' && (
              <Field label="Key prefix" name="prefix" placeholder="all keys" hint="Optional." />
            )}
            <Field
              label="Point in time"
              name="at"
              type="datetime-local"
              step={1}
              hint="Optional, in local time. Uses the backups that cover this moment instead of this one."
            />
          </div>
        </>
      )}
    </FormButton>
  );
}

/** A name that no keyspace has yet. */
function defaultCopy(values: FormValues): string {
  const taken = new Set(activeKeyspaces().map(({ name }) => name));
  const base = `${values.text('keyspace') ?? 'name'}-restored`;
  let name = base;
  for (let n = 2; taken.has(name); n++) name = `${base}-${n}`;
  return name;
}

function toParameters({ id, identity }: Backup, values: FormValues): object {
  const at = values.time('at');
  const source = at === undefined ? { backup: id } : { at, from_cluster: identity };
  const mode = readMode(values);
  if (mode === 'cluster') return { ...source, api_keys: values.isChecked('api_keys') };
  const part = { keyspace: values.text('keyspace') ?? '', prefix: values.text('prefix') };
  const target = mode === 'copy' ? { to: values.text('to') ?? defaultCopy(values) } : { [mode]: true };
  return { ...source, ...part, ...target };
}

function toQuestion(backup: Backup, values: FormValues): Omit<Question, 'lines'> | undefined {
  const keyspace = values.text('keyspace') ?? '';
  const prefix = values.text('prefix');
  const rows =
    prefix === undefined
      ? `the rows of ${keyspace}`
      : `the rows of ${keyspace} whose keys begin with “${prefix}”`;
  const time = dateTime(values.time('at') ?? backup.created_at);
  const effects =
    prefix === undefined
      ? 'All rows of the keyspace get new revisions, its watches end, its feeds can fail, and writes can be rejected during the switch.'
      : 'The rows change in place, and other keys are not affected.';
  switch (readMode(values)) {
    case 'copy': {
      const to = values.text('to');
      if (!activeKeyspaces().some(({ name }) => name === to)) return undefined;
      return {
        title: `Restore into the existing keyspace ${to}?`,
        text: `This adds ${rows}, as of ${time}, to ${to}. The restore fails if ${to} already has rows there.`,
        action: 'Restore',
      };
    }
    case 'overwrite':
      return {
        title: `Overwrite ${keyspace}?`,
        text: `This replaces ${rows} by their values of ${time}, and brings deleted ones back. Later changes to these rows are lost; rows that were added later stay. ${effects}`,
        action: 'Overwrite',
        typed: keyspace,
      };
    case 'rollback':
      return {
        title: `Roll back ${keyspace}?`,
        text: `This returns ${rows}${prefix === undefined ? ', its settings, its schema and its indexes' : ''} to the state of ${time}. Later changes are lost, and rows that were added later are deleted. ${effects}`,
        action: 'Roll back',
        typed: keyspace,
      };
    case 'cluster':
      return {
        title: 'Restore the whole cluster?',
        text: `This restores all keyspaces as of ${time}, and other writes are rejected until it ends. If the cluster is not empty, the restore fails and changes nothing.`,
        action: 'Restore everything',
      };
  }
}

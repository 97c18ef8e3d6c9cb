import { keyspacePath } from '../api/action.ts';
import { mayCluster } from '../api/rights.ts';
import { show } from '../app/address.ts';
import { Choice, Field, FormButton, Select } from '../parts/form.tsx';
import {
  DURATION,
  type Fields,
  formatDuration,
  type FormValues,
  parseDuration,
} from '../parts/form-values.ts';
import { readStored } from '../parts/stored-fields.ts';
import { type Keyspace, keyspaces } from './keyspaces.ts';

const VALUES = {
  latest: 'The latest write wins',
  counter: 'Counters',
  set: 'Sets',
  concurrent: 'Keep concurrent values',
};
const RETENTION_MS_DEFAULT = 600_000;

export function CreateKeyspace() {
  return (
    <FormButton
      button="Create keyspace"
      class="primary"
      title="Create a keyspace"
      submit="Create"
      toAction={(values) => ({
        method: 'POST',
        path: 'v1/gateway/keyspaces',
        body: { name: values.text('name') ?? '', replication: toReplication(values), ...toSettings(values) },
      })}
      onDone={(created) => openCreated(created as Keyspace)}
    >
      {(values) => (
        <>
          <Field
            label="Name"
            name="name"
            required
            format={{
              pattern: String.raw`[A-Za-z0-9][A-Za-z0-9._\-]*`,
              advice: 'Begin with a letter or a digit, and use only these, dots, underscores and hyphens.',
            }}
            hint={
              keyspaces.value.data?.some(({ name }) => name === values.text('name')) === true
                ? 'This name is taken. With the same settings, Create only opens that keyspace.'
                : 'Letters, digits, dots, underscores and hyphens. The name cannot be changed later.'
            }
          />
          <fieldset>
            <legend>Consistency</legend>
            <Choice
              label="Strong"
              name="mode"
              value="raft"
              initial
              hint="Linearizable, with transactions, indexes, locks and queues. Writes need a majority of the replicas."
            />
            <Choice
              label="Leaderless"
              name="mode"
              value="leaderless"
              hint="Eventually consistent. Any replica accepts writes, even without a majority."
            />
          </fieldset>
          {values.text('mode') === 'leaderless' && (
            <>
              <div class="row">
                <Field label="Replicas" name="factor" type="number" min={1} placeholder="3" />
                <Field label="Write quorum" name="write" type="number" min={1} placeholder="1" />
                <Field label="Read quorum" name="read" type="number" min={1} placeholder="1" />
              </div>
              <Select label="Conflict resolution" name="values" options={VALUES} />
            </>
          )}
          <SettingsFields />
        </>
      )}
    </FormButton>
  );
}

/** The list is still being read again, and the page must not say meanwhile that there is no such keyspace. */
function openCreated(created: Keyspace): void {
  keyspaces.value = {
    data: [...(keyspaces.value.data ?? []).filter(({ id }) => id !== created.id), created],
  };
  show('keyspaces', { keyspace: created.name });
}

export function EditKeyspace({ keyspace }: { readonly keyspace: Keyspace }) {
  const path = keyspacePath(keyspace.name);
  const before = toFields(keyspace);
  const retentionMs = (fields: Fields): number =>
    parseDuration(fields['retention_ms']) || RETENTION_MS_DEFAULT;
  /** Only what differs, so that a concurrent change of another setting stays. An empty field is the default, 0. */
  const toChanges = (values: FormValues, current: Fields): Partial<Settings> =>
    Object.fromEntries(
      Object.entries(toSettings(values))
        .filter(([name]) => values.over(current)[name] !== current[name])
        .map(([name, value = 0]) => [name, value] as const),
    );
  return (
    <FormButton
      button="Edit settings"
      title={`Settings of ${keyspace.name}`}
      submit="Save"
      stored={{ before, read: () => readStored<Keyspace, Fields>(`${path}?settings`, toFields) }}
      toAction={(values, current = before) => ({ method: 'PATCH', path, body: toChanges(values, current) })}
      toQuestion={(values, current = before) => {
        const wantedMs = retentionMs(values.over(current));
        if (wantedMs >= retentionMs(current)) return undefined;
        return {
          title: 'Shorten the retention?',
          text: `Old versions in ${keyspace.name} that were replaced more than ${formatDuration(wantedMs)} ago will be removed, and cannot be read again. Current values stay.`,
          action: 'Shorten',
        };
      }}
    >
      {() => <SettingsFields {...before} />}
    </FormButton>
  );
}

type Settings = Pick<
  Keyspace,
  'default_ttl_ms' | 'retention_ms' | 'key_bytes_max' | 'value_bytes_max' | 'quota_bytes'
>;

function toSettings(values: FormValues): { readonly [name in keyof Settings]: number | undefined } {
  return {
    default_ttl_ms: values.durationMs('default_ttl_ms'),
    retention_ms: values.durationMs('retention_ms'),
    key_bytes_max: values.number('key_bytes_max'),
    value_bytes_max: values.number('value_bytes_max'),
    quota_bytes: values.number('quota_bytes'),
  };
}

function toReplication(values: FormValues): object | undefined {
  if (values.text('mode') !== 'leaderless') return undefined;
  const [factor, write, read] = ['factor', 'write', 'read'].map((name) => values.number(name));
  return { mode: 'leaderless', factor, write, read, values: values.text('values') };
}

function toFields(settings: Settings): Readonly<Record<keyof Settings, string>> {
  const toText = (value: number | undefined, format: (value: number) => string = String): string =>
    value === undefined || value === 0 ? '' : format(value);
  return {
    default_ttl_ms: toText(settings.default_ttl_ms, formatDuration),
    retention_ms: toText(settings.retention_ms, formatDuration),
    key_bytes_max: toText(settings.key_bytes_max),
    value_bytes_max: toText(settings.value_bytes_max),
    quota_bytes: toText(settings.quota_bytes),
  };
}

function SettingsFields(initial: Partial<Record<keyof Settings, string>>) {
  return (
    <>
      <div class="row">
        <Field
          label="Default TTL"
          name="default_ttl_ms"
          initial={initial.default_ttl_ms}
          format={DURATION}
          placeholder="none"
          hint="For new values without a TTL: 90s, 15m, 12h or 30d."
        />
        {mayCluster('admin') && (
          <Field
            label="Retention of old versions"
            name="retention_ms"
            initial={initial.retention_ms}
            format={DURATION}
            placeholder="10m"
            hint="How far back reads and watches can begin."
          />
        )}
      </div>
      <div class="row">
        <Field
          label="Maximum key size, in bytes"
          name="key_bytes_max"
          initial={initial.key_bytes_max}
          type="number"
          min={1}
          placeholder="default"
        />
        <Field
          label="Maximum value size, in bytes"
          name="value_bytes_max"
          initial={initial.value_bytes_max}
          type="number"
          min={1}
          placeholder="default"
        />
      </div>
      {mayCluster('admin') && (
        <Field
          label="Quota, in bytes"
          name="quota_bytes"
          initial={initial.quota_bytes}
          type="number"
          min={1}
          placeholder="none"
          hint="For its keys, values and queued messages together."
        />
      )}
    </>
  );
}

import { hasRole } from '../api/grants.ts';
import { caller, mayCluster } from '../api/rights.ts';
import { Field, Select } from '../parts/form.tsx';
import { apiKeyLabel, useApiKeys } from './api-keys.ts';

interface OwnerProps {
  /** What gets the owner: `schedule`. */
  readonly noun: string;
  /** Where the owner needs the role `admin`. */
  readonly keyspace: string;
  /** The id of the present owner. */
  readonly initial?: string | undefined;
}

/** The field `owner`, for `owner_key`. Only administrators of the cluster can list API keys, and name one by its id. */
export function OwnerField(props: OwnerProps) {
  if (mayCluster('admin')) return <OwnerSelect {...props} />;
  return needsKey() ? <Field label="Owner" name="owner" required hint={toHint(props)} /> : null;
}

function OwnerSelect(props: OwnerProps) {
  const keys = (useApiKeys().data ?? []).filter(
    ({ state, grants }) =>
      state === 'active' &&
      hasRole(
        grants.filter(({ prefix }) => prefix === ''),
        'admin',
        props.keyspace,
      ),
  );
  const initial = keys.find(({ id }) => id === props.initial)?.id;
  const none = needsKey() ? 'Choose an API key' : 'The key that you have signed in with';
  return (
    <Select
      key={initial}
      label="Owner"
      name="owner"
      options={{ '': none, ...Object.fromEntries(keys.map((key) => [key.id, apiKeyLabel(key)])) }}
      initial={initial}
      hint={toHint(props)}
    />
  );
}

/** A session, a JWT or a certificate cannot be the owner. Their ids have a prefix with a colon. */
function needsKey(): boolean {
  return caller.value?.id.includes(':') === true;
}

function toHint({ noun, keyspace }: OwnerProps): string {
  return `An API key with the role admin for ${keyspace}. The ${noun} stops when that key is revoked or expires.`;
}

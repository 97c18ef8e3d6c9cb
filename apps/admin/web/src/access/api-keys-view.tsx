import type { ApiKey, RevokedApiKey } from '@holdfast/client';
import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { Action } from '../api/action.ts';
import { ROLES } from '../api/grants.ts';
import { caller } from '../api/rights.ts';
import { signIn } from '../api/session.ts';
import { activeKeyspaces } from '../keyspaces/keyspaces.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { Field, FormButton, Repeated, Select } from '../parts/form.tsx';
import { DURATION, type FormValues } from '../parts/form-values.ts';
import { ago, dateTime } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Link, Loaded, Page, Panel } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { formatGrant, apiKeyLabel, useApiKeys } from './api-keys.ts';
import { DynamoDbCredentialsPanel } from './dynamodb-credentials-panel.tsx';
import { showSecret } from './new-secrets.tsx';
import { isSuspended, Suspended } from './suspension.tsx';

const GRANTS_MAX = 64;
const DAY_SECONDS = 86_400;
const LIFETIMES = {
  '7': 'In 7 days',
  '30': 'In 30 days',
  '90': 'In 90 days',
  '365': 'In a year',
  '': 'Never',
};

const lastRevoked = signal<RevokedApiKey | undefined>(undefined);

export function ApiKeysView() {
  const list = useApiKeys();
  useEffect(() => () => void (lastRevoked.value = undefined), []);
  return (
    <Page
      title="API keys"
      lead="Give each application a key of its own, with only the grants that it needs."
      actions={<CreateApiKey />}
    >
      <div class="panel">
        <Loaded resource={list}>{(keys) => <KeyTable keys={keys} />}</Loaded>
      </div>
      {lastRevoked.value !== undefined && <OwnedPanel revoked={lastRevoked.value} />}
      <DynamoDbCredentialsPanel />
    </Page>
  );
}

function OwnedPanel({ revoked }: { readonly revoked: RevokedApiKey }) {
  const rows = (['schedule', 'feed', 'stream', 'webhook'] as const).flatMap((kind) =>
    revoked[`${kind}s`].map((owned) => ({ ...owned, kind })),
  );
  if (rows.length === 0) return null;
  return (
    <Panel
      title={`Owned by the revoked key ${apiKeyLabel(revoked)}`}
      lead="Its schedules, feeds and webhooks wait for another owner. Its streams continue."
    >
      <Table
        label="Resources of the revoked key"
        rows={rows}
        idOf={(row) => JSON.stringify(row)}
        empty=""
        columns={[
          { title: 'Kind', cell: ({ kind }) => kind },
          { title: 'Keyspace', cell: ({ keyspace }) => keyspace },
          { title: 'Name', cell: ({ name }) => name },
          { title: 'State', cell: ({ kind }) => (kind === 'schedule' ? 'stopped' : 'continues') },
        ]}
      />
    </Panel>
  );
}

function KeyTable({ keys }: { readonly keys: readonly ApiKey[] }) {
  const rank = ({ state }: ApiKey): number => (state === 'active' ? 0 : 1);
  return (
    <Table
      label="List of API keys"
      rows={keys.toSorted((a, b) => rank(a) - rank(b) || b.created_at.localeCompare(a.created_at))}
      idOf={({ id }) => id}
      empty="There is no API key yet. The root key is a setting of the cluster, and is not listed."
      columns={[
        { title: 'Name', cell: apiKeyLabel },
        { title: 'Key', cell: ({ prefix }) => <code>{prefix}…</code> },
        { title: 'Tenant', cell: ({ tenant }) => tenant },
        {
          title: 'Grants',
          cell: ({ grants }) =>
            grants.map((grant, i) => (
              <p key={i}>
                {grant.ended === true ? (
                  <>
                    <s>{formatGrant(grant)}</s>
                    <br />
                    ended with its keyspace
                  </>
                ) : (
                  <code>{formatGrant(grant)}</code>
                )}
              </p>
            )),
        },
        {
          title: 'State',
          kind: 'wrap',
          cell: (key) => <KeyState {...key} />,
        },
        { title: 'Last used', cell: ({ last_used_at: at }) => (at === undefined ? 'never' : ago(at)) },
        { title: 'Expires', cell: ({ expires_at: at }) => (at === undefined ? 'never' : dateTime(at)) },
        { title: 'Actions', kind: 'actions', cell: (key) => <KeyActions {...key} /> },
      ]}
    />
  );
}

function KeyState({ id, state, grants }: ApiKey) {
  if (state === 'active' && isSuspended(id)) return <Suspended />;
  const ended = grants.filter((grant) => grant.ended === true).length;
  const isImpaired = state === 'active' && ended > 0;
  return (
    <>
      <Icon name={isImpaired ? 'warning' : state === 'active' ? 'healthy' : 'note'} />{' '}
      {isImpaired && ended === grants.length ? 'without grants' : state}
    </>
  );
}

function KeyActions(key: ApiKey) {
  const { id, state, tenant } = key;
  const isOwn = caller.value?.id === id;
  const own = isOwn ? ' You are signed in with this key, and will be signed out.' : '';
  return (
    <>
      <Link
        view="audit"
        parameters={{ actor: id }}
        class="button"
        aria-label={`Activity of ${apiKeyLabel(key)}`}
      >
        Activity
      </Link>
      {state === 'active' && (
        <FormButton
          button="Rotate …"
          label={`Rotate ${apiKeyLabel(key)}`}
          title={`Rotate the API key ${apiKeyLabel(key)}`}
          submit="Rotate"
          toAction={(values) => ({
            method: 'POST',
            path: `v1/gateway/api-keys/${id}/rotations`,
            body: { overlapSeconds: Math.ceil((values.durationMs('overlap') ?? 0) / 1000) },
          })}
          onDone={(result) => {
            // The old secret of this tab may have ended already.
            if (isOwn) signIn((result as { readonly key: string }).key);
            showNewKey(result);
          }}
        >
          {() => (
            <Field
              label="Overlap"
              name="overlap"
              required
              initial="1d"
              format={DURATION}
              hint="The old secret stays valid for so long. The key keeps its id, its jobs and its schedules."
            />
          )}
        </FormButton>
      )}
      {state === 'active' && (
        <ActionButton
          class="destroy"
          label={`Revoke ${apiKeyLabel(key)}`}
          action={{ method: 'DELETE', path: `v1/gateway/api-keys/${id}` }}
          question={{
            title: `Revoke the API key ${apiKeyLabel(key)}?`,
            text: `Within seconds, all gateways reject this key of the tenant ${tenant}. Applications that use it stop working, and so do its jobs and schedules. This cannot be undone.${own}`,
            action: 'Revoke key',
          }}
          onDone={(result) => (lastRevoked.value = result as RevokedApiKey)}
        >
          Revoke …
        </ActionButton>
      )}
    </>
  );
}

function toAction(values: FormValues): Action {
  const days = values.number('days');
  const requestsPerSecond = values.number('rate');
  const [keyspaces, prefixes] = [values.all('keyspace'), values.all('prefix')];
  return {
    method: 'POST',
    path: 'v1/gateway/api-keys',
    body: {
      name: values.text('name'),
      tenant: values.text('tenant') ?? '',
      grants: values.all('role').map((role, i) => ({ role, keyspace: keyspaces[i], prefix: prefixes[i] })),
      limits: requestsPerSecond === undefined ? undefined : { requestsPerSecond },
      expiresInSeconds: days === undefined ? undefined : days * DAY_SECONDS,
    },
  };
}

function showNewKey(result: unknown): void {
  const created = result as ApiKey & { readonly key: string };
  const about = (
    <>
      <p>
        <b>{apiKeyLabel(created)}</b> of the tenant {created.tenant}, with{' '}
        <code>{created.grants.map(formatGrant).join(', ')}</code>
      </p>
      <p>This is the only time that the key is shown. The cluster stores only its hash.</p>
    </>
  );
  showSecret({ title: 'Copy your new API key', label: 'key', text: created.key, about });
}

function CreateApiKey() {
  return (
    <FormButton
      button="Create API key"
      class="primary"
      title="Create an API key"
      submit="Create"
      toAction={toAction}
      onDone={showNewKey}
    >
      {() => (
        <>
          <div class="row">
            <Field label="Name" name="name" required placeholder="checkout-service" />
            <Field
              label="Tenant"
              name="tenant"
              required
              placeholder="shop"
              hint="Keys of one tenant share their usage and idempotency keys."
            />
          </div>
          <fieldset>
            <legend>Grants</legend>
            <Repeated noun="grant" max={GRANTS_MAX}>
              {() => (
                <>
                  <Select
                    label="Role"
                    name="role"
                    initial="read"
                    options={Object.fromEntries(ROLES.map((role) => [role, role]))}
                  />
                  <Field
                    label="Keyspace"
                    name="keyspace"
                    required
                    suggestions={[...activeKeyspaces().map(({ name }) => name), '*']}
                  />
                  <Field label="Key prefix" name="prefix" placeholder="all keys" />
                </>
              )}
            </Repeated>
            <small>
              Each role includes those before it. The keyspace * stands for the whole cluster, and shop-* for
              all names with that prefix. To see the health of the cluster, a key needs monitor for *.
            </small>
          </fieldset>
          <div class="row">
            <Select label="Expires" name="days" options={LIFETIMES} initial="90" />
            <Field
              label="Requests per second"
              name="rate"
              type="number"
              min={1}
              placeholder="unlimited"
              hint="Each gateway counts separately."
            />
          </div>
        </>
      )}
    </FormButton>
  );
}

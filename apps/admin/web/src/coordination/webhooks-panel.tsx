import type { SetWebhookResult } from '@holdfast/transport/http-api';
import { showSecret } from '../access/new-secrets.tsx';
import { OwnerField } from '../access/owner-field.tsx';
import { isSuspended, Suspended } from '../access/suspension.tsx';
import { type Action, keyspacePath } from '../api/action.ts';
import { useResource } from '../api/resource.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { DURATION, type Fields, formatDuration, type FormValues } from '../parts/form-values.ts';
import { Choice, Field, FormButton, Select } from '../parts/form.tsx';
import { dateTime, NOTHING } from '../parts/format.ts';
import { Loaded, Panel } from '../parts/page.tsx';
import { readStored } from '../parts/stored-fields.ts';
import { Table } from '../parts/table.tsx';

const FORMATS = { plain: 'Plain JSON', cloudevents: 'CloudEvents' } as const;

const POLL_MS = 10_000;

type Webhook = SetWebhookResult;

function webhookPath(keyspace: string, queue: string): string {
  return `${keyspacePath(keyspace)}/webhooks/${encodeURIComponent(queue)}`;
}

function toAction(keyspace: string, queue: string, values: FormValues): Action {
  const body = {
    url: values.text('url'),
    format: values.text('format'),
    timeout_ms: values.durationMs('timeout'),
    concurrency: values.number('concurrency'),
    paused: values.isChecked('paused'),
    owner_key: values.text('owner'),
  };
  return { method: 'PUT', path: webhookPath(keyspace, queue), body };
}

function toFields({ url, format, timeout_ms: timeoutMs, concurrency, paused, owner }: Webhook): Fields {
  return {
    url,
    format,
    timeout: formatDuration(timeoutMs),
    concurrency: String(concurrency),
    paused: paused ? 'on' : '',
    owner: owner?.id ?? '',
  };
}

function showNewSecret(result: unknown): void {
  const { queue, secret } = result as Webhook;
  if (secret === undefined) return;
  const about = (
    <p>
      The receiver of the queue <b>{queue}</b> verifies its requests with this secret. This is the only time
      that it is shown.
    </p>
  );
  showSecret({ title: 'Copy the signing secret', label: 'secret', text: secret, about });
}

/** The webhooks of a keyspace, for administrators of the cluster. */
export function WebhooksPanel({ keyspace }: { readonly keyspace: string }) {
  const page = useResource<{ readonly webhooks: readonly Webhook[] }>(`${keyspacePath(keyspace)}/webhooks`, {
    pollMs: POLL_MS,
  });
  const add = (
    <FormButton
      button="Add a webhook"
      title="Push a queue to a URL"
      submit="Add"
      toAction={(values) => toAction(keyspace, values.text('queue') ?? '', values)}
      stored={{ read: (values) => readStored(webhookPath(keyspace, values.text('queue') ?? ''), toFields) }}
      onDone={showNewSecret}
    >
      {() => (
        <>
          <Field label="Queue" name="queue" required />
          <SettingsFields />
        </>
      )}
    </FormButton>
  );
  return (
    <Panel
      title="Webhooks"
      lead="Gateways send each message of these queues as a signed request."
      actions={add}
    >
      <Loaded resource={page}>
        {({ webhooks }) => (
          <Table
            label="List of webhooks"
            rows={webhooks}
            idOf={({ queue }) => queue}
            empty="No queue of this keyspace has a webhook."
            columns={[
              { title: 'Queue', cell: ({ queue }) => queue },
              { title: 'URL', kind: 'wrap', cell: ({ url }) => <code class="clamped">{url}</code> },
              { title: 'Format', cell: ({ format }) => FORMATS[format] },
              {
                title: 'State',
                cell: ({ paused, owner }) =>
                  paused ? 'paused' : isSuspended(owner.id) ? <Suspended /> : 'active',
              },
              {
                title: 'Old secret valid until',
                cell: ({ overlap_ends_at_ms: ms }) => (ms === undefined ? NOTHING : dateTime(ms)),
              },
              { title: 'Owner', kind: 'wrap', cell: ({ owner }) => owner?.id },
              { title: 'Actions', kind: 'actions', cell: (webhook) => <WebhookActions {...webhook} /> },
            ]}
          />
        )}
      </Loaded>
    </Panel>
  );
}

function SettingsFields({ url, format, timeout, concurrency, paused, owner }: Partial<Fields>) {
  return (
    <>
      <Field
        label="URL"
        name="url"
        required
        initial={url}
        hint="It must be on the allow-list of the gateways."
      />
      <div class="row">
        <Select label="Format" name="format" options={FORMATS} initial={format} />
        <Field label="Time limit" name="timeout" format={DURATION} placeholder="15s" initial={timeout} />
        <Field
          label="Concurrency"
          name="concurrency"
          type="number"
          min={1}
          placeholder="4"
          initial={concurrency}
        />
      </div>
      <OwnerField noun="webhook" keyspace="*" initial={owner} />
      <Choice label="Paused" name="paused" initial={paused === 'on'} hint="The messages wait in the queue." />
    </>
  );
}

function WebhookActions(webhook: Webhook) {
  const { keyspace, queue } = webhook;
  const path = webhookPath(keyspace, queue);
  const before = toFields(webhook);
  return (
    <>
      <FormButton
        button="Edit …"
        label={`Edit the webhook of ${queue}`}
        title={`Edit the webhook of ${queue}`}
        submit="Save"
        stored={{ before, read: () => readStored(path, toFields) }}
        toAction={(values) => toAction(keyspace, queue, values)}
        onDone={showNewSecret}
      >
        {() => <SettingsFields {...before} />}
      </FormButton>
      <FormButton
        button="Rotate …"
        label={`Rotate the secret of ${queue}`}
        title={`Rotate the secret of ${queue}`}
        submit="Rotate"
        toAction={(values) => ({
          method: 'POST',
          path: `${path}:rotate`,
          body: { overlap_ms: values.durationMs('overlap') },
        })}
        onDone={showNewSecret}
      >
        {() => (
          <Field
            label="Overlap"
            name="overlap"
            required
            initial="1d"
            format={DURATION}
            hint="For so long, requests are also signed with the old secret. 0s revokes it."
          />
        )}
      </FormButton>
      <ActionButton
        class="destroy"
        label={`Delete the webhook of ${queue}`}
        action={{ method: 'DELETE', path }}
        question={{
          title: `Delete the webhook of ${queue}?`,
          text: 'Its secrets are lost, and no further requests are sent. The queue keeps its messages.',
          action: 'Delete',
        }}
      >
        Delete …
      </ActionButton>
    </>
  );
}

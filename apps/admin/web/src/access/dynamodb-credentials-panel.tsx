import type { DynamoDbCredential } from '@holdfast/client';
import { readAll, useResource } from '../api/resource.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { ago, visibleText } from '../parts/format.ts';
import { Loaded, Panel } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { areCredentialsSuspended, Suspended } from './suspension.tsx';

const PATH = 'v1/gateway/dynamodb-credentials';
const POLL_MS = 10_000;

export function DynamoDbCredentialsPanel() {
  const list = useResource(PATH, {
    pollMs: POLL_MS,
    read: (path, abort) => readAll<DynamoDbCredential>(path, 'credentials', abort),
  });
  return (
    <Panel title="DynamoDB credentials">
      <Loaded resource={list}>
        {(credentials) => (
          <Table
            label="List of DynamoDB credentials"
            rows={credentials}
            idOf={({ access_key_id: id }) => id}
            empty="There is none yet. The command holdfast dynamodb env issues one for an API key."
            columns={[
              { title: 'Access key id', cell: ({ access_key_id: id }) => <code>{id}</code> },
              { title: 'Name', cell: ({ name }) => visibleText(name) },
              { title: 'Issued by', cell: ({ owner }) => <code>{owner}</code> },
              { title: 'Tenant', cell: ({ tenant }) => tenant },
              {
                title: 'State',
                cell: ({ state }) =>
                  state === 'active' && areCredentialsSuspended() ? <Suspended /> : state,
              },
              { title: 'Created', cell: ({ created_at: at }) => ago(at) },
              {
                title: 'Actions',
                kind: 'actions',
                cell: (credential) => credential.state !== 'revoked' && <Revoke {...credential} />,
              },
            ]}
          />
        )}
      </Loaded>
    </Panel>
  );
}

function Revoke({ access_key_id: id, tenant }: DynamoDbCredential) {
  return (
    <ActionButton
      class="destroy"
      label={`Revoke ${id}`}
      action={{ method: 'DELETE', path: `${PATH}/${id}` }}
      question={{
        title: 'Revoke this DynamoDB credential?',
        text: `Within seconds, all gateways reject ${id} of the tenant ${tenant}. The key that has issued it stays valid. This cannot be undone.`,
        action: 'Revoke credential',
      }}
    >
      Revoke …
    </ActionButton>
  );
}

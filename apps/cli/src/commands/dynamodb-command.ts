import { quoteForShell } from '@holdfast/io';
import { type Command, InvalidArgumentError } from 'commander';
import { columns } from '../columns.ts';
import {
  connectionOptions,
  type ConnectionOptions,
  openGateway,
  resolveHttpTarget,
  splitAddresses,
} from '../connection.ts';
import type { Output } from '../output.ts';

/** The SDKs need a region, and Holdfast accepts any. */
const REGION_DEFAULT = 'us-east-1';

interface EnvOptions extends ConnectionOptions {
  readonly name?: string;
  readonly prefix?: string;
}

/** `dynamodb env` and `dynamodb credential`. */
export function addDynamoDbCommand(program: Command, output: Output): void {
  const parent = program.command('dynamodb').description('use the cluster through the API of DynamoDB');
  connectionOptions(parent.command('env'))
    .description('print the endpoint and credentials for the SDKs of AWS: eval "$(holdfast dynamodb env)"')
    .option(
      '--name <name>',
      'of the credential; the same token and name get the same one until it is revoked',
    )
    .option(
      '--prefix <text>',
      'put this before the name of each variable, so that the credentials for other services of AWS stay in place',
      parsePrefix,
    )
    .action((options: EnvOptions) => printEnvironment(options, output));

  const credential = parent
    .command('credential')
    .description('list and revoke the credentials that env has issued');
  connectionOptions(credential.command('list'))
    .description('list those of the token, or all for an administrator of the cluster')
    .action(async (options: ConnectionOptions) => {
      await using gateway = await openGateway(options);
      const all = await gateway.access.listDynamoDbCredentials();
      // Any caller chooses names, which must not control the terminal of an administrator.
      const rows = all.map((each) => [
        each.access_key_id,
        each.name.replaceAll(/\p{Cc}/gu, '?'),
        each.owner,
        each.tenant,
        each.state,
        each.created_at,
      ]);
      if (options.json === true) output.json(all);
      else output.line(columns(['id', 'name', 'owner', 'tenant', 'state', 'created'], rows));
    });

  connectionOptions(credential.command('revoke'))
    .description('revoke a credential; every gateway rejects it within seconds')
    .argument('<id>', 'its access key id')
    .action(async (id: string, options: ConnectionOptions) => {
      await using gateway = await openGateway(options);
      const revoked = await gateway.access.revokeDynamoDbCredential(id);
      if (options.json === true) output.json(revoked);
      else output.line(`${revoked.access_key_id} ${revoked.state}`);
    });
}

function parsePrefix(text: string): string {
  if (/^[A-Za-z_]\w{0,63}$/.test(text)) return text;
  throw new InvalidArgumentError(
    'Use up to 64 letters, digits and underscores, and do not begin with a digit.',
  );
}

async function printEnvironment(options: EnvOptions, output: Output): Promise<void> {
  const target = resolveHttpTarget(options);
  await using gateway = await openGateway(options);
  const credentials = await gateway.access.issueDynamoDbCredential({ name: options.name });
  // The SDKs of AWS take one endpoint.
  const endpoint = `${splitAddresses(target.url)[0].replace(/\/$/, '')}/dynamodb`;
  const region = process.env['AWS_REGION'] ?? process.env['AWS_DEFAULT_REGION'] ?? REGION_DEFAULT;
  const variables = {
    AWS_ENDPOINT_URL_DYNAMODB: endpoint,
    AWS_ENDPOINT_URL_DYNAMODB_STREAMS: endpoint,
    AWS_ACCESS_KEY_ID: credentials.access_key_id,
    AWS_SECRET_ACCESS_KEY: credentials.secret_access_key,
    // boto3 reads only the second one.
    AWS_REGION: region,
    AWS_DEFAULT_REGION: region,
  };
  const entries = Object.entries(variables).map(
    ([name, value]) => [`${options.prefix ?? ''}${name}`, value] as const,
  );
  if (options.json === true) output.json(Object.fromEntries(entries));
  else for (const [name, value] of entries) output.line(`export ${name}=${quoteForShell(value)}`);
}

import type { Command } from 'commander';
import { connectionOptions, type ConnectionOptions, resolveHttpTarget } from '../connection.ts';
import { HttpConnection } from '../http-connection.ts';
import type { Output } from '../output.ts';

/** The SDKs need a region, and Holdfast accepts any. */
const REGION_DEFAULT = 'us-east-1';

/** `dynamodb env`. */
export function addDynamoDbCommand(program: Command, output: Output): void {
  const parent = program.command('dynamodb').description('use the cluster through the API of DynamoDB');
  connectionOptions(parent.command('env'))
    .description('print the endpoint and credentials for the SDKs of AWS: eval "$(holdfast dynamodb env)"')
    .action((options: ConnectionOptions) => printEnvironment(options, output));
}

async function printEnvironment(options: ConnectionOptions, output: Output): Promise<void> {
  const target = resolveHttpTarget(options);
  await using connection = new HttpConnection(target);
  const credentials = (await connection.json({ method: 'POST', path: '/dynamodb/credentials' })) as Readonly<
    Record<'access_key_id' | 'secret_access_key', string>
  >;
  const endpoint = `${target.url.replace(/\/$/, '')}/dynamodb`;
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
  if (options.json === true) output.json(variables);
  else
    for (const [name, value] of Object.entries(variables))
      output.line(`export ${name}='${value.replaceAll("'", "'\\''")}'`);
}

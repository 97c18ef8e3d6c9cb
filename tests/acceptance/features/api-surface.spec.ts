import { join } from 'node:path';
import { Prng } from '@holdfast/io';
import { TestRun } from '@holdfast/sim';
import { expect, it, onTestFinished } from 'vitest';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { Http } from '../../framework/http.ts';
import { createModelOverHttp } from '../../framework/model-over-http.ts';
import { API_SURFACE, RecordingProxy } from './api-surface.ts';
import { PipelineProxy } from '../../framework/pipeline-proxy.ts';

/**
 * What the model test does not send, and why. An entry that names an operation also stands for its options. A new
 * operation or option of the OpenAPI document fails the test until the generator uses it or it is listed here.
 */
const NOT_GENERATED: Readonly<Record<string, RegExp>> = {
  'does not change or return data':
    /^(getHealth|getReadiness|getMetrics|getUsage|listSlowQueries|getCluster|getGateway)\b| X-Request-Id$/,
  'access control, which has tests of its own':
    /^(createApiKey|listApiKeys|getApiKey|rotateApiKey|revokeApiKey|resumeApiKeys|createToken)\b|^watchKeys access_token$/,
  'webhooks, whose requests leave the cluster, and which have a simulation of their own':
    /^(\w+Webhooks?|rotateWebhookSecret)\b/,
  'stored secrets, which have tests of their own': /^(\w+DynamoDbCredentials?|rewrapSecrets)\b/,
  'the audit log, which has tests of its own and contains no data of keyspaces':
    /^(listAuditRecords|(get|update)AuditSettings)\b/,
  'exists only in test servers, and the fixtures of the Python client test it': /^resetCluster\b/,
  'the simulator changes members, which needs more machines': /^(changeCluster|cancelClusterChange)\b/,
  'the simulator changes ranges over its connection to the nodes':
    /^(listRanges|(get|split|merge|move)Range)\b/,
  'coordination: other runs of the model send its main operations, and it has tests of its own':
    /^(\w+(Lease|Lock|Election|Leadership|Messages?|Queues?|QueueSchedules?|RateLimit)|campaign|resign)\b|[ .](Holdfast-(Fence|Lease|Acknowledges)|lease|fences?|enqueue|acknowledge|cancel|reschedule)\b/,
  'schemas: other runs of the model change them, and they have tests of their own':
    /^(\w+Schema|listViolations)\b/,
  'lists of statements and batches of rows: other runs of the model send them, and they have tests of their own':
    /^(executeStatements|putKeys)\b/,
  'sent only for times and decimals, which have tests of their own': /[ .]parameter_types$/,
  'sent only for the later batches of a large change': /^query Holdfast-Read-Ahead$/,
  'change feeds: other runs of the model consume them, and they have tests of their own': /^\w+Feeds?\b/,
  'sent only for concurrent calls, as in the last test of this file': /^executePipeline\b/,
  'another spelling of an option that is generated': new RegExp(
    [
      '^(putKey|patchKey|incrementKey) ttl$',
      '^(getKey|headKey|listKeys|executeBatch|query) at$',
      '^watchKeys (prefix|Last-Event-ID)$',
      '^executeBatch (Idempotency-Key|revision|operations\\.(key|value|text))$',
      '^executeTransaction (\\w+\\.(value|text)|(checks|else)\\.key_base64url)$',
    ].join('|'),
  ),
  'the client library has no way to send it':
    /^(getKey|headKey) If-None-Match$|^executeBatch operations\.(if_exists|return)$|^query Holdfast-Idempotency-Window$|^updateKeyspace If-Match$/,
  'the operations of a JSON Patch, which the proxy does not read':
    /^patchKey (op|path|from|value|known|definitions|carried|partial)$/,
  'sent only for the zod or pydantic model of a client, which has tests of its own':
    /^(putKey |execute(Batch|Transaction) \w+\.)patch$/,
  'sent only with a retry, so only in runs with faults':
    / Holdfast-(After-Revision|Repeated|Repeated-Since)$/,
  'sent only by a transaction that keeps failing, so only by concurrent sessions':
    /^executeTransaction retry_of$/,
  'sent only when a page of the result is too small': /^listKeyspaces after$| Holdfast-Keyspace-Id$/,
  'estimates, which the model cannot predict': /^listKeyspaces sizes$/,
  'migrations, whose statements the model sends by themselves, and which have tests of their own':
    /^(\w+Migrations|getMigrationStatus|compareDeclaration)\b/,
  'the batches of migrations, which have a simulation of their own':
    /^query transaction\.(read_committed|pinned)$/,
  'sent only by a transaction with many written keys, or after its commit could not evaluate a step':
    /^query transaction\.(partial|checked)$/,
  'where the leaders are, which changes no result': /^(create|update)Keyspace leader_zone$/,
  'a quota lags behind the writes, so the model cannot predict its refusals':
    /^(create|update)Keyspace quota_bytes$/,
  'the model assumes that these settings are constant':
    /^updateKeyspace (replication|default_ttl_ms|retention_ms)/,
};

const isGenerated = (name: string): boolean =>
  !Object.values(NOT_GENERATED).some((pattern) => pattern.test(name));

it('lists no exception that the OpenAPI document does not have', () => {
  const unused = Object.entries(NOT_GENERATED).filter(
    ([, pattern]) => !API_SURFACE.some((name) => pattern.test(name)),
  );
  expect(unused).toEqual([]);
});

it('the model test sends every operation and option of the OpenAPI document, and the cluster agrees with the model', async () => {
  await using cluster = await LaunchedCluster.start();
  await using proxy = await RecordingProxy.start(cluster.gatewayUrl);
  const http = new Http(proxy.url, cluster.rootKey);
  onTestFinished(() => http.close());
  const model = createModelOverHttp(cluster, {
    random: new Prng(1),
    gatewayUrl: proxy.url,
    token: cluster.rootKey,
    http,
    backupDirectory: join(cluster.directory, 'model-backups'),
    thinkMs: 10,
    deadlineMs: WAIT_MS_MAX,
    hasOnlyKeys: true,
  });
  await model.setUp();
  await model.sendEveryOption();
  expect(API_SURFACE.filter((name) => isGenerated(name) && !proxy.used.has(name))).toEqual([]);
  await new TestRun({ cluster, workloads: [model] }).check();
});

it(
  'the cluster agrees with the model through pipelines whose responses break off',
  async () => {
    await using cluster = await LaunchedCluster.start();
    const random = new Prng(2);
    await using proxy = await PipelineProxy.start(cluster.gatewayUrl);
    proxy.breaksOff = () => random.nextU32() % 4 === 0;
    const model = createModelOverHttp(cluster, {
      random: random.fork(),
      gatewayUrl: proxy.url,
      token: cluster.rootKey,
      http: cluster.http,
      backupDirectory: join(cluster.directory, 'model-backups'),
      thinkMs: 10,
      deadlineMs: WAIT_MS_MAX,
      hasOnlyKeys: true,
      turnMs: 50,
    });
    await model.setUp();
    for (const worker of model.workers) worker.start();
    await cluster.pass(2 * WAIT_MS_MAX, () => proxy.brokenOff >= 25);
    await new TestRun({ cluster, workloads: [model] }).check();
    expect(proxy.brokenOff).toBeGreaterThan(0);
  },
  10 * WAIT_MS_MAX,
);

import {
  type ApiKeyRecord,
  describeApiKey,
  newApiKey,
  newApiKeySchema,
  newRecord,
  RequireCluster,
  rotationSchema,
} from '@holdfast/access';
import { digestToken, Endpoint, Resource } from '@holdfast/http';
import { parameter, ref, REQUEST_ID, success, text } from '@holdfast/http/openapi';
import type { Clock } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { Controller, Delete, Get, Header, HttpCode, Inject, Param, Post, Query } from '@nestjs/common';
import { z } from 'zod';
import { JsonBody } from '../../core/json-body.ts';
import { PROBLEMS, WRITE_PROBLEMS } from '../openapi/parts.ts';
import { CLOCK } from '../../core/tokens.ts';
import { ACCESS_SCHEMAS, OWNED_RESOURCES } from './access-docs.ts';
import type { Administration, CallerClient } from '../../core/caller/caller-client.ts';
import { Store } from '../../core/exchange/request-context.ts';

const BODY_BYTES_MAX = 64 * 1024;
const API_KEY_ID = /^[0-9a-f]{16}$/;
const PAGE_MAX = 1000;
const pageSchema = z.object({
  limit: z.coerce.number().int().min(1).max(PAGE_MAX).default(100).describe('Keys of one page.'),
  after: z.string().max(64).optional().describe('`next` of the page before.'),
});
const WITH_SECRET = {
  allOf: [ref('ApiKey'), { type: 'object', required: ['key'], properties: { key: text } }],
};
const ID = parameter('path', 'id', 'Id of the key: what stands between `hf_` and the next `_`.', text);

/** `/v1/api-keys`: for administrators of the cluster. */
@Controller('v1/api-keys')
@Resource({ tag: 'Access', schemas: ACCESS_SCHEMAS })
export class ApiKeyController {
  constructor(@Inject(CLOCK) private readonly clock: Clock) {}

  /** Creates a key. No other response contains it. */
  @Post()
  @HttpCode(201)
  @Header('cache-control', 'no-store')
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'createApiKey',
    summary: 'Make an API key',
    description: 'For administrators of the cluster. Only this response contains the key.',
    parameters: [REQUEST_ID],
    responses: {
      ...WRITE_PROBLEMS,
      201: success('The key.', WITH_SECRET),
    },
  })
  async create(
    @Store() client: CallerClient,
    @JsonBody(newApiKeySchema, { bytesMax: BODY_BYTES_MAX }) asked: z.output<typeof newApiKeySchema>,
  ): Promise<Record<string, unknown>> {
    const { apiKeys } = client.asAdministrator();
    const { id, token } = newApiKey();
    const nowMs = this.clock.wallMs();
    const record = {
      ...newRecord(id, digestToken(token), asked, nowMs),
      createdBy: client.caller.principal.id,
    };
    await apiKeys.store.create(record);
    apiKeys.ring.forget(id);
    return { ...describeApiKey(record, nowMs), key: token };
  }

  @Get()
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'listApiKeys',
    summary: 'List API keys',
    description: 'For administrators of the cluster, in the order of ids.',
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('A page.', {
        type: 'object',
        required: ['keys'],
        properties: {
          keys: { type: 'array', items: ref('ApiKey') },
          next: { type: 'string', description: 'For the next page; absent on the last one.' },
        },
      }),
    },
  })
  async list(
    @Store() client: CallerClient,
    @Query({ schema: pageSchema }) { limit, after }: z.output<typeof pageSchema>,
  ): Promise<Record<string, unknown>> {
    const { apiKeys } = client.asAdministrator();
    const records = await apiKeys.store.list(after, limit + 1);
    const page = records.slice(0, limit);
    return {
      keys: await this.#describeAll(apiKeys, page),
      ...(records.length > limit ? { next: page.at(-1)?.id } : {}),
    };
  }

  @Get(':id')
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'getApiKey',
    summary: 'Describe an API key',
    parameters: [ID, REQUEST_ID],
    responses: { ...PROBLEMS, 200: success('The key, without its secret.', ref('ApiKey')) },
  })
  async describe(@Store() client: CallerClient, @Param('id') id: string): Promise<Record<string, unknown>> {
    const { apiKeys } = client.asAdministrator();
    const record = await apiKeys.store.find(known(id));
    if (record === undefined) throw new HoldfastError('HF_NOT_FOUND');
    return (await this.#describeAll(apiKeys, [record]))[0];
  }

  /** Revokes a key: for this gateway immediately, for others within five seconds. */
  @Delete(':id')
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'revokeApiKey',
    summary: 'Revoke an API key',
    description:
      'Rejected by this gateway at once, by all others within 5 s; listed for 90 more days. Its jobs and schedules stop, and its feeds and webhooks pause. The request can be repeated.',
    parameters: [ID, REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('The revoked key, and what it owns.', { allOf: [ref('ApiKey'), OWNED_RESOURCES] }),
    },
  })
  async revoke(@Store() client: CallerClient, @Param('id') id: string): Promise<Record<string, unknown>> {
    const { apiKeys, endOwner } = client.asAdministrator();
    const nowMs = this.clock.wallMs();
    const record = await apiKeys.store.revoke(known(id), nowMs);
    apiKeys.ring.forget(id);
    const owned = await endOwner(id).catch((cause: unknown) => {
      const detail = 'the key is revoked, but what it owns cannot be listed now: repeat the request';
      throw new HoldfastError('HF_UNAVAILABLE', { detail, outcome: 'applied', cause });
    });
    return { ...describeApiKey(record, nowMs), ...owned };
  }

  @Post('resume')
  @HttpCode(200)
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'resumeApiKeys',
    summary: 'Resume the credentials after a recovery',
    description:
      'For administrators of the cluster. A recovery from the loss of a majority suspends all API keys, temporary tokens, sessions and DynamoDB credentials, because it can lose their revocations. Repeat those first.',
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('They are accepted.', {
        type: 'object',
        required: ['resumed'],
        properties: { resumed: { type: 'boolean', description: 'False if they were not suspended.' } },
      }),
    },
  })
  async resume(@Store() client: CallerClient): Promise<object> {
    return { resumed: await client.asAdministrator().apiKeys.store.resume() };
  }

  @Post(':id/rotations')
  @HttpCode(200)
  @Header('cache-control', 'no-store')
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'rotateApiKey',
    summary: 'Rotate the secret of an API key',
    description:
      'For administrators of the cluster. The key keeps its id and all that it owns. If it expires, its lifetime begins anew. Only this response contains the new secret, which all gateways accept at once. `HF_CONFLICT` if the key has ended, or has four valid secrets.',
    parameters: [ID, REQUEST_ID],
    responses: { ...WRITE_PROBLEMS, 200: success('The key with its new secret.', WITH_SECRET) },
  })
  async rotate(
    @Store() client: CallerClient,
    @Param('id') id: string,
    @JsonBody(rotationSchema, { bytesMax: BODY_BYTES_MAX }) rotation: z.output<typeof rotationSchema>,
  ): Promise<Record<string, unknown>> {
    const { apiKeys } = client.asAdministrator();
    const { token } = newApiKey(known(id));
    const nowMs = this.clock.wallMs();
    const record = await apiKeys.store.rotate(id, digestToken(token), rotation, nowMs);
    apiKeys.ring.forget(id);
    return { ...describeApiKey(record, nowMs), key: token };
  }

  async #describeAll(
    apiKeys: Administration['apiKeys'],
    records: readonly ApiKeyRecord[],
  ): Promise<Record<string, unknown>[]> {
    const ended = await apiKeys.store.findEndedGrants(records);
    const keys = await Promise.all(records.map((record, i) => this.#withLastUse(apiKeys, record, ended[i])));
    if (!(await apiKeys.store.isSuspended())) return keys;
    return keys.map((key) => (key['state'] === 'active' ? { ...key, suspended: true } : key));
  }

  /** The uses at this gateway are known at once, and those at others after a minute. */
  async #withLastUse(
    apiKeys: Administration['apiKeys'],
    record: ApiKeyRecord,
    ended: readonly boolean[],
  ): Promise<Record<string, unknown>> {
    const times = [apiKeys.ring.uses.get(record.id), await apiKeys.store.findLastUse(record.id)].filter(
      (ms) => ms !== undefined,
    );
    return describeApiKey(
      record,
      this.clock.wallMs(),
      times.length === 0 ? undefined : Math.max(...times),
      ended,
    );
  }
}

/** Returns a valid id. @throws HoldfastError HF_NOT_FOUND for anything else. */
function known(id: string): string {
  if (!API_KEY_ID.test(id)) throw new HoldfastError('HF_NOT_FOUND');
  return id;
}

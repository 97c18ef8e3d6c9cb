import { RequireCluster, RequireKeyspace, RequireToken } from '@holdfast/access';
import {
  type KeyspaceJson,
  keyspaceJson,
  type KeyspaceRepair,
  type ReplicaJson,
  replicaJson,
} from '@holdfast/client';
import { Endpoint, Resource, readIfVersion } from '@holdfast/http';
import {
  flag,
  header,
  type Json,
  parameter,
  ref,
  REQUEST_ID,
  toJsonSchema,
  success,
  text,
  IF_VERSION,
} from '@holdfast/http/openapi';
import { HoldfastError, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { Controller, Delete, Get, HttpCode, Param, Patch, Post, Query, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { JsonBody } from '../../core/json-body.ts';
import { FENCE, readFence } from '../coordination/write-conditions.ts';
import { DEADLINE, PROBLEMS, RECORDED_CALL, WRITE_PROBLEMS, CONDITION_PROBLEM } from '../openapi/parts.ts';
import { readDeadline } from '../../core/request-options.ts';
import { keyspaceSchema, keyspaceSettingsSchema, newKeyspaceSchema, toSettings } from './keyspace-schema.ts';
import { repairSchema, replicasSchema } from './replica-schema.ts';
import { Store } from '../../core/exchange/request-context.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { runOnce } from '../../core/run-once.ts';

const BODY = { bytesMax: 16 * 1024 };
const PAGE_MAX = 1000;
const sizesSchema = z.object({
  sizes: z
    .enum(['true', 'false'])
    .optional()
    .describe('`true` adds `size`, which takes a request to each range.'),
});
const pageSchema = sizesSchema.extend({
  limit: z.coerce.number().int().min(1).max(PAGE_MAX).default(100).describe('Keyspaces of one page.'),
  after: z.string().max(KEYSPACE_NAME_BYTES_MAX).optional().describe('`next` of the page before.'),
});

/** A hint for requests that were meant for a key. */
const DOTS = 'keys such as ".." are sent as base64url, with ?key_encoding=base64url';

const NAME = parameter('path', 'name', 'Name of the keyspace.', text);
const LOCATION: Json = { Location: header('Where the keyspace is described.') };

/** `/v1/keyspaces`: keyspaces and their settings. */
@Controller('v1/keyspaces')
@Resource({ tag: 'Keyspaces', schemas: { Keyspace: toJsonSchema(keyspaceSchema, 'output') } })
export class KeyspaceController {
  @Post()
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'createKeyspace',
    summary: 'Make a keyspace',
    description:
      'For administrators of the cluster. Sent again with the same settings, it gives the same answer; with others, 409.',
    parameters: [DEADLINE, FENCE, ...RECORDED_CALL, REQUEST_ID],
    responses: { ...WRITE_PROBLEMS, 201: success('The keyspace.', ref('Keyspace'), LOCATION) },
  })
  async create(
    @JsonBody(newKeyspaceSchema, BODY) { name, ...settings }: z.output<typeof newKeyspaceSchema>,
    @Store() client: CallerClient,
    @Req() request: FastifyRequest,
    @Res({ passthrough: true }) reply: FastifyReply,
  ): Promise<KeyspaceJson> {
    const options = {
      deadlineMs: readDeadline(request),
      ...client.permitFence(readFence(request.headers, 'default')),
    };
    const created = await runOnce(
      request,
      async () => keyspaceJson(await client.keyspaces.create(name, toSettings(settings), options)),
      { isRepeatable: true },
    );
    void reply.header('location', `/v1/keyspaces/${name}?settings`);
    return created;
  }

  @Get()
  @RequireToken()
  @Endpoint({
    operationId: 'listKeyspaces',
    summary: 'List keyspaces',
    description: 'Those in which the token has a right, by name.',
    parameters: [DEADLINE, REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('A page.', {
        type: 'object',
        required: ['keyspaces'],
        properties: {
          keyspaces: { type: 'array', items: ref('Keyspace') },
          next: { type: 'string', description: 'For the next page; absent on the last one.' },
        },
      }),
    },
  })
  async list(
    @Query({ schema: pageSchema }) { limit, after = '', sizes }: z.output<typeof pageSchema>,
    @Store() { keyspaces }: CallerClient,
    @Req() request: FastifyRequest,
  ): Promise<Record<string, unknown>> {
    const options = { deadlineMs: readDeadline(request), sizes: sizes === 'true' };
    const seen = await keyspaces.list(options, { after, limit: limit + 1 });
    const page = seen.slice(0, limit);
    return {
      keyspaces: page.map((info) => keyspaceJson(info)),
      ...(seen.length > limit ? { next: page.at(-1)?.name } : {}),
    };
  }

  /** The replicas of a leaderless keyspace. Their reports count all its keys. */
  @Get(':name/replicas')
  @RequireKeyspace('read', 'name')
  @Endpoint({
    operationId: 'getKeyspaceReplicas',
    summary: 'Describe the replicas of a leaderless keyspace',
    description: 'What each replica lacks, as far as known. Strong keyspaces: 501.',
    parameters: [NAME, DEADLINE, REQUEST_ID],
    responses: { ...PROBLEMS, 200: success('The replicas.', toJsonSchema(replicasSchema, 'output')) },
  })
  async replicas(
    @Store() { keyspaces }: CallerClient,
    @Req() request: FastifyRequest,
    @Param('name') name: string,
  ): Promise<{ replicas: ReplicaJson[] }> {
    const options = { deadlineMs: readDeadline(request) };
    return { replicas: (await keyspaces.replicas(name, options)).map(replicaJson) };
  }

  /** Makes the replicas of a leaderless keyspace equal. */
  @Post(':name/repair')
  @HttpCode(200)
  @RequireKeyspace('admin', 'name')
  @Endpoint({
    operationId: 'repairKeyspace',
    summary: 'Make the replicas of a leaderless keyspace equal',
    description:
      'For administrators of the keyspace. Replicas also do this by themselves. What takes longer than the deadline continues.',
    parameters: [NAME, DEADLINE, REQUEST_ID],
    responses: { ...PROBLEMS, 200: success('What was missing.', toJsonSchema(repairSchema, 'output')) },
  })
  async repair(
    @Store() { keyspaces }: CallerClient,
    @Req() request: FastifyRequest,
    @Param('name') name: string,
  ): Promise<KeyspaceRepair> {
    const options = { deadlineMs: readDeadline(request) };
    return keyspaces.repair(name, options);
  }

  /** Requires `?settings`, because clients that remove dot segments send this request for the key `..`. */
  @Get(':name')
  @RequireToken()
  @Endpoint({
    operationId: 'getKeyspace',
    summary: 'Describe a keyspace',
    parameters: [
      NAME,
      {
        ...parameter(
          'query',
          'settings',
          'Required: distinguishes this request from one for the key `..`.',
          flag,
        ),
        required: true,
      },
      DEADLINE,
      REQUEST_ID,
    ],
    responses: { ...PROBLEMS, 200: success('The keyspace.', ref('Keyspace')) },
  })
  async describe(
    @Store() { keyspaces }: CallerClient,
    @Req() request: FastifyRequest,
    @Param('name') name: string,
    @Query('settings') settings: unknown,
    @Query({ schema: sizesSchema }) { sizes }: z.output<typeof sizesSchema>,
  ): Promise<KeyspaceJson> {
    const info = await keyspaces.describe(name, {
      deadlineMs: readDeadline(request),
      sizes: sizes === 'true',
    });
    if (settings !== '' && settings !== 'true') {
      throw new HoldfastError('HF_BAD_REQUEST', {
        detail: `the settings of a keyspace are at ?settings; ${DOTS}`,
      });
    }
    return keyspaceJson(info);
  }

  @Patch(':name')
  @RequireKeyspace('admin', 'name')
  @Endpoint({
    operationId: 'updateKeyspace',
    summary: 'Change settings of a keyspace',
    description:
      'For administrators of the keyspace. What is not given stays. Values that exist keep their time to live.',
    parameters: [NAME, IF_VERSION, DEADLINE, FENCE, ...RECORDED_CALL, REQUEST_ID],
    responses: {
      ...WRITE_PROBLEMS,
      ...CONDITION_PROBLEM,
      200: success('The keyspace as it is now.', ref('Keyspace')),
    },
  })
  async update(
    @JsonBody(keyspaceSettingsSchema, BODY) settings: z.output<typeof keyspaceSettingsSchema>,
    @Store() client: CallerClient,
    @Req() request: FastifyRequest,
    @Param('name') name: string,
  ): Promise<KeyspaceJson> {
    const options = {
      deadlineMs: readDeadline(request),
      ...client.permitFence(readFence(request.headers, name)),
      ifVersion: readIfVersion(request.headers),
    };
    return runOnce(request, async () =>
      keyspaceJson(await client.keyspaces.update(name, toSettings(settings), options)),
    );
  }

  /**
   * Requires `?confirm=<name>`, because clients that remove dot segments send this request for the key `..`. After the
   * response, the keyspace is inaccessible and its name is free; its values are removed in the background.
   */
  @Delete(':name')
  @HttpCode(202)
  @RequireKeyspace('admin', 'name')
  @Endpoint({
    operationId: 'deleteKeyspace',
    summary: 'Delete a keyspace with all its values',
    description:
      'For administrators of the keyspace. When this answers, nothing is read or written in it any more, its watches have ended, and its name is free; the values are removed afterwards, whatever fails meanwhile. After an error with the outcome `unknown`, send it again, without the same `Idempotency-Key`.',
    parameters: [
      NAME,
      { ...parameter('query', 'confirm', 'The name once more.', text), required: true },
      DEADLINE,
      FENCE,
      ...RECORDED_CALL,
      REQUEST_ID,
    ],
    responses: {
      ...WRITE_PROBLEMS,
      202: success('What it was; its values are being removed.', ref('Keyspace')),
    },
  })
  async delete(
    @Store() client: CallerClient,
    @Req() request: FastifyRequest,
    @Param('name') name: string,
    @Query('confirm') confirm: unknown,
  ): Promise<KeyspaceJson> {
    if (confirm !== name) {
      throw new HoldfastError('HF_BAD_REQUEST', {
        detail: `deleting a keyspace deletes all its values: confirm with ?confirm=<name>; ${DOTS}`,
      });
    }
    const options = {
      deadlineMs: readDeadline(request),
      ...client.permitFence(readFence(request.headers, name)),
    };
    return runOnce(request, async () => keyspaceJson(await client.keyspaces.delete(name, options)));
  }
}

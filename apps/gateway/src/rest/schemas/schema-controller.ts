import { RequireKeyspace } from '@holdfast/access';
import type { SchemaInfo } from '@holdfast/client';
import { Endpoint, readIfVersion, Resource } from '@holdfast/http';
import {
  json,
  type Json,
  parameter,
  ref,
  REQUEST_ID,
  success,
  text,
  toJsonSchema,
  IF_VERSION,
} from '@holdfast/http/openapi';
import { badRequest, HoldfastError } from '@holdfast/wire';
import { Controller, Delete, Get, HttpCode, Param, Post, Put, Query, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { Store } from '../../core/exchange/request-context.ts';
import { readJsonText } from '../../core/json-body.ts';
import { readDeadline } from '../../core/request-options.ts';
import { runOnce } from '../../core/run-once.ts';
import {
  CONDITION_PROBLEM,
  DEADLINE,
  KEYSPACE,
  PROBLEMS,
  RECORDED_CALL,
  WRITE_PROBLEMS,
} from '../openapi/parts.ts';
import { describedSchema, pageJson, pageSchema, schemaJson } from './schema-json.ts';
import { FENCE, readFence } from '../coordination/write-conditions.ts';

const SCHEMAS: Readonly<Record<string, Json>> = {
  KeyspaceSchema: toJsonSchema(describedSchema, 'output'),
  ViolationPage: toJsonSchema(pageSchema, 'output'),
};
const pageQuery = z.object({ after: z.string().optional().describe('`next` of the previous page.') });
const setQuery = pageQuery.extend({
  dry_run: z
    .enum(['true', 'false', ''])
    .optional()
    .describe('Change nothing, and list the rows that the schema would not allow.'),
});

type Described = z.output<typeof describedSchema>;
type Page = z.output<typeof pageSchema>;

/** `/v1/keyspaces/{keyspace}/schema`: for administrators of the keyspace, and visible to readers of all its keys. */
@Controller('v1/keyspaces/:keyspace/schema')
@Resource({ tag: 'Schemas', schemas: SCHEMAS })
export class SchemaController {
  @Put()
  @RequireKeyspace('admin')
  @Endpoint({
    operationId: 'setSchema',
    summary: 'Set the schema of a keyspace',
    description:
      'From the response on, a write that would store a violating value fails with 422. Up to 10,000 existing rows are checked at once, and the others in the background.',
    parameters: [KEYSPACE, IF_VERSION, DEADLINE, FENCE, ...RECORDED_CALL, REQUEST_ID],
    requestBody: {
      required: true,
      // Given both types, OpenAPI Generator keeps only the boolean.
      content: json({ description: 'A JSON Schema of draft 2020-12: an object, or a boolean.' }),
    },
    responses: {
      ...WRITE_PROBLEMS,
      ...CONDITION_PROBLEM,
      200: success('The schema; for a dry run, a page of invalid rows.', {
        anyOf: [ref('KeyspaceSchema'), ref('ViolationPage')],
      }),
    },
  })
  async set(
    @Req() request: FastifyRequest,
    @Store() client: CallerClient,
    @Param('keyspace') keyspace: string,
    @Query({ schema: setQuery }) { dry_run: dryRun = 'false', after }: z.output<typeof setQuery>,
  ): Promise<Described | Page> {
    const schema = readJsonText(request);
    const deadlineMs = readDeadline(request);
    if (dryRun !== 'false')
      return pageJson(await client.schemas.check(keyspace, { schema, after, deadlineMs }));
    if (after !== undefined) throw badRequest('"after" continues a dry run, and needs dry_run=true');
    const fenced = client.permitFence(readFence(request.headers, keyspace));
    const options = { deadlineMs, ...fenced, ifVersion: readIfVersion(request.headers) };
    return changeOnce(request, () => client.schemas.set(keyspace, schema, options));
  }

  @Get()
  @RequireKeyspace('read')
  @Endpoint({
    operationId: 'getSchema',
    summary: 'Describe the schema of a keyspace',
    parameters: [KEYSPACE, DEADLINE, REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('The schema, and what its validation has found.', ref('KeyspaceSchema')),
    },
  })
  async describe(
    @Req() request: FastifyRequest,
    @Store() client: CallerClient,
    @Param('keyspace') keyspace: string,
  ): Promise<Described> {
    const info = await client.schemas.describe(keyspace, { deadlineMs: readDeadline(request) });
    if (info === undefined) throw new HoldfastError('HF_SCHEMA_NOT_FOUND');
    return schemaJson(info);
  }

  @Delete()
  @HttpCode(204)
  @RequireKeyspace('admin')
  @Endpoint({
    operationId: 'deleteSchema',
    summary: 'Remove the schema of a keyspace',
    parameters: [
      KEYSPACE,
      { ...parameter('query', 'confirm', 'The name of the keyspace once more.', text), required: true },
      DEADLINE,
      FENCE,
      ...RECORDED_CALL,
      REQUEST_ID,
    ],
    responses: { ...WRITE_PROBLEMS, 204: { description: 'The keyspace has no schema.' } },
  })
  async delete(
    @Req() request: FastifyRequest,
    @Store() client: CallerClient,
    @Param('keyspace') keyspace: string,
    @Query('confirm') confirm: unknown,
  ): Promise<void> {
    // URL parsers turn the path of the key `../schema` into this one.
    if (confirm !== keyspace) throw badRequest('confirm the removal of the schema with ?confirm=<keyspace>');
    const fenced = client.permitFence(readFence(request.headers, keyspace));
    const remove = (): Promise<null> =>
      client.schemas.delete(keyspace, { deadlineMs: readDeadline(request), ...fenced }).then(() => null);
    await runOnce(request, remove, { isRepeatable: true });
  }

  @Post('validation')
  @HttpCode(200)
  @RequireKeyspace('admin')
  @Endpoint({
    operationId: 'validateSchema',
    summary: 'Validate the existing rows again',
    description: 'Send it after invalid rows have been repaired. A validation that is running is continued.',
    parameters: [KEYSPACE, DEADLINE, ...RECORDED_CALL, REQUEST_ID],
    responses: { ...WRITE_PROBLEMS, 200: success('The schema.', ref('KeyspaceSchema')) },
  })
  validate(
    @Req() request: FastifyRequest,
    @Store() client: CallerClient,
    @Param('keyspace') keyspace: string,
  ): Promise<Described> {
    return changeOnce(request, () =>
      client.schemas.validate(keyspace, { deadlineMs: readDeadline(request) }),
    );
  }

  @Get('violations')
  @RequireKeyspace('read')
  @Endpoint({
    operationId: 'listViolations',
    summary: 'List the rows that violate the schema',
    description:
      'A page ends after 100 invalid rows or 10,000 rows, so it can be empty although further pages follow.',
    parameters: [KEYSPACE, DEADLINE, REQUEST_ID],
    responses: { ...PROBLEMS, 200: success('In the order of their keys.', ref('ViolationPage')) },
  })
  async listViolations(
    @Req() request: FastifyRequest,
    @Store() client: CallerClient,
    @Param('keyspace') keyspace: string,
    @Query({ schema: pageQuery }) { after }: z.output<typeof pageQuery>,
  ): Promise<Page> {
    return pageJson(await client.schemas.check(keyspace, { after, deadlineMs: readDeadline(request) }));
  }
}

/** The recorded result has the schema as text only, which keeps the digits of its numbers. */
async function changeOnce(request: FastifyRequest, change: () => Promise<SchemaInfo>): Promise<Described> {
  const run = async (): Promise<Omit<SchemaInfo, 'schema'>> => {
    const { schema: _, ...info } = await change();
    return info;
  };
  return schemaJson(await runOnce(request, run, { isRepeatable: true }));
}

import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { markAdministrative, RequireKeyspace } from '@holdfast/access';
import type { MigrationEvent, MigrationFile } from '@holdfast/client';
import { fromJsonForm } from '@holdfast/coordination';
import { Endpoint, Resource, toHoldfastError, toProblem } from '@holdfast/http';
import { type Json, parameter, ref, REQUEST_ID, success, text, toJsonSchema } from '@holdfast/http/openapi';
import { Prng } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import {
  listMigrations,
  migrate,
  type Migration,
  type MigrationClient,
  readMigrationsInSteps,
  resolveMigrations,
} from '@holdfast/migrate';
import { HoldfastError } from '@holdfast/wire';
import { Controller, Get, HttpCode, Inject, Param, Post, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { getRequestContext } from '../../core/exchange/request-context.ts';
import { JsonBody } from '../../core/json-body.ts';
import { readDeadline } from '../../core/request-options.ts';
import { CoordinationExchange } from '../coordination/coordination-exchange.ts';
import { Waits } from '../coordination/waits.ts';
import { DEADLINE, PROBLEMS, WRITE_PROBLEMS } from '../openapi/parts.ts';
import {
  MIGRATION_BODY,
  migrationSchema,
  resolutionSchema,
  runSchema,
  statusSchema,
} from './migration-schema.ts';
import { EVENT_STREAM, RunEvents } from './run-events.ts';

/** The longest pause of a run whose caller is over its rate limits, after which it notices the end of its request, in milliseconds. */
const PACE_MS = 250;

/** Most numbers of each mark in an audit record. */
const AUDITED_NUMBERS_MAX = 100;

const PARAMETERS = [
  parameter(
    'path',
    'keyspace',
    'The keyspace of the records and the lock, usually `migrations`. A run creates it.',
    text,
  ),
  DEADLINE,
  REQUEST_ID,
];
const MIGRATIONS: Json = {
  type: 'array',
  items: ref('Migration'),
  description: 'In the order of their numbers.',
};
const LIST: Json = { type: 'object', required: ['migrations'], properties: { migrations: MIGRATIONS } };
const RESULT: Json = {
  type: 'object',
  required: ['applied'],
  properties: {
    applied: { type: 'integer', description: 'The migrations that were completed during the request.' },
  },
};

/**
 * `/v1/keyspaces/{keyspace}/migrations`. The routes need the right to read the records. Each statement and each change of a record
 * is checked like a request of its own (ADR 0159).
 */
@Controller('v1/keyspaces/:keyspace/migrations')
@Resource({ tag: 'Migrations', schemas: { Migration: toJsonSchema(migrationSchema, 'output') } })
export class MigrationController {
  constructor(@Inject(Waits) private readonly waits: Waits) {}

  @Post()
  @HttpCode(200)
  @RequireKeyspace('read')
  @Endpoint({
    operationId: 'applyMigrations',
    summary: 'Apply the pending migrations',
    description:
      'Runs each statement with the rights of the caller, who also needs `write` for the records. The run lasts as long as the request, and the deadline applies to each of its steps. After a failure, the same request continues from the checkpoint at any gateway. While another run has the lock, the request follows that one. With `Accept: text/event-stream`, the response has the events `waiting`, `progress` and `applied`, and finally `result`, or `end` with a problem document.',
    parameters: PARAMETERS,
    responses: {
      ...WRITE_PROBLEMS,
      200: {
        ...success('The run is complete.', RESULT),
        content: { 'application/json': { schema: RESULT }, [EVENT_STREAM]: { schema: text } },
      },
    },
  })
  async apply(
    @JsonBody(runSchema, MIGRATION_BODY) { files, ...options }: z.output<typeof runSchema>,
    @Param('keyspace') keyspace: string,
    @Req() request: FastifyRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    markAdministrative(request, keyspace);
    const exchange = new CoordinationExchange(request, reply);
    const { context } = exchange;
    const run = (onEvent?: (event: MigrationEvent) => void): Promise<number> =>
      this.waits.run(exchange, Number.POSITIVE_INFINITY, async ({ signal }) =>
        migrate(openClient(request), await parseFiles(request, files), {
          ...fromJsonForm(options),
          keyspace,
          signal,
          onEvent,
          onCompleted: ({ version }) =>
            context.noteChange({ action: 'migration.apply', resource: String(version) }),
          clock: new SystemClock(),
          random: new Prng(randomInt(2 ** 32)),
          async pace() {
            while (context.debtMs > 0 && signal?.aborted !== true)
              await sleep(Math.min(context.debtMs, PACE_MS));
          },
        }),
      );
    if (request.headers.accept?.includes(EVENT_STREAM) !== true) {
      void reply.send({ applied: await run() });
      return;
    }
    using events = new RunEvents(reply);
    try {
      const applied = await run((event) =>
        events.send(event.kind, 'migration' in event ? event.migration : {}),
      );
      events.send('result', { applied });
    } catch (thrown) {
      if (!events.hasBegun) throw thrown;
      if (!(thrown instanceof HoldfastError)) request.server.faults.note('stream', thrown, request.id);
      const error = toHoldfastError(thrown);
      context.noteRefusal(error, true);
      events.send('end', toProblem(error, request.id));
    }
  }

  @Get()
  @RequireKeyspace('read')
  @Endpoint({
    operationId: 'listMigrations',
    summary: 'List the migrations that have begun',
    parameters: PARAMETERS,
    responses: {
      ...PROBLEMS,
      200: success('The history. It is empty if the keyspace does not exist.', LIST),
    },
  })
  async list(
    @Param('keyspace') keyspace: string,
    @Req() request: FastifyRequest,
    @Res({ passthrough: true }) reply: FastifyReply,
  ): Promise<string> {
    const migrations = await listMigrations(openClient(request), [], { keyspace });
    return new CoordinationExchange(request, reply).respond({ migrations });
  }

  @Post('status')
  @HttpCode(200)
  @RequireKeyspace('read')
  @Endpoint({
    operationId: 'getMigrationStatus',
    summary: 'Compare files with the history',
    description: 'Changes nothing. Fails with 400 if a file is invalid, or has changed since it was applied.',
    parameters: PARAMETERS,
    responses: {
      ...PROBLEMS,
      413: WRITE_PROBLEMS[413],
      415: WRITE_PROBLEMS[415],
      200: success('Each file, and each record without a file.', LIST),
    },
  })
  async status(
    @JsonBody(statusSchema, MIGRATION_BODY) { files, accept_edit: acceptEdit }: z.output<typeof statusSchema>,
    @Param('keyspace') keyspace: string,
    @Req() request: FastifyRequest,
    @Res({ passthrough: true }) reply: FastifyReply,
  ): Promise<string> {
    const parsed = await parseFiles(request, files);
    const migrations = await listMigrations(openClient(request), parsed, { keyspace, acceptEdit });
    return new CoordinationExchange(request, reply).respond({ migrations });
  }

  @Post('resolution')
  @HttpCode(200)
  @RequireKeyspace('write')
  @Endpoint({
    operationId: 'resolveMigrations',
    summary: 'Mark migrations as applied or pending',
    description:
      'Runs no statement. One request must mark all migrations that are in doubt. While none is, a migration that has run cannot be marked as pending.',
    parameters: PARAMETERS,
    responses: { ...WRITE_PROBLEMS, 200: success('The state of each migration afterwards.', LIST) },
  })
  async resolve(
    @JsonBody(resolutionSchema, MIGRATION_BODY) { files, ...marks }: z.output<typeof resolutionSchema>,
    @Param('keyspace') keyspace: string,
    @Req() request: FastifyRequest,
    @Res({ passthrough: true }) reply: FastifyReply,
  ): Promise<string> {
    markAdministrative(request, keyspace);
    const options = { ...marks, keyspace, clock: new SystemClock() };
    const migrations = await resolveMigrations(
      openClient(request),
      await parseFiles(request, files),
      options,
    );
    const details = Object.fromEntries(
      Object.entries(marks).map(([mark, numbers]) => [
        mark,
        [...new Set(numbers)].slice(-AUDITED_NUMBERS_MAX),
      ]),
    );
    getRequestContext(request).noteChange({ action: 'migration.resolve', details });
    return new CoordinationExchange(request, reply).respond({ migrations });
  }
}

function openClient(request: FastifyRequest): MigrationClient {
  return getRequestContext(request).client.openMigrations(readDeadline(request));
}

/** Parses in steps, between which the gateway serves other requests. Each statement counts as an operation of the caller. */
export async function parseFiles(
  request: FastifyRequest,
  files: readonly MigrationFile[],
): Promise<readonly Migration[]> {
  const migrations = await request.server.longWork.begin(readMigrationsInSteps(files));
  getRequestContext(request).spendOperations(migrations.reduce((sum, { steps }) => sum + steps.length, 0));
  return migrations;
}

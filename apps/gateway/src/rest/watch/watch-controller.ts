import { RequireToken } from '@holdfast/access';
import { Endpoint, Resource, RouteOptions } from '@holdfast/http';
import { header, oneOf, parameter, REQUEST_ID, text } from '@holdfast/http/openapi';
import { Controller, Get, Inject, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { DEADLINE, KEYSPACE, READ_PROBLEMS, VALUE_ENCODING } from '../openapi/parts.ts';
import { EventStreams } from './event-streams.ts';
import { Store } from '../../core/exchange/request-context.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { Streams } from '../../core/access-gate.ts';

const REVISION = { type: 'integer', minimum: 1 };

/** Changes as server-sent events. */
@Controller('v1/keyspaces/:keyspace/watch')
@Resource({ tag: 'Watch' })
export class WatchController {
  constructor(@Inject(EventStreams) private readonly streams: EventStreams) {}

  @Get()
  @RequireToken()
  @Streams('events')
  @RouteOptions({ exposeHeadRoute: false })
  @Endpoint({
    operationId: 'watchKeys',
    summary: 'Follow changes',
    description:
      'Server-sent events in the order of revisions, each change once. `put`: `{key, revision, content_type, value | ' +
      'text | base64}`, the value as in a listing. `delete`, `expire`: `{key, revision}`. `progress`, about every ' +
      'second: nothing at or below `revision` is missing. `compacted`: changes up to `oldest` are no longer kept and ' +
      'are missing; the stream ends and can resume from there. `end`: why the stream ends, as a problem document. ' +
      'The id of an event is the revision to resume from, so a reader that reconnects with `Last-Event-ID` gets ' +
      'every change exactly once. The gateway sends something at least every three seconds, if only a comment: a stream ' +
      'that is silent for longer is broken. A reader that accepts nothing for ten seconds is disconnected.',
    parameters: [
      KEYSPACE,
      parameter('query', 'prefix', 'Keys that begin with this; instead of `start` and `end`.', text),
      parameter('query', 'key', 'This key alone.', text),
      parameter('query', 'start', 'First key.', text),
      parameter('query', 'end', 'Key behind the last.', text),
      parameter(
        'query',
        'key_encoding',
        'Keys are given, and shown, as base64url without padding.',
        oneOf('base64url'),
      ),
      parameter('query', 'from', 'Changes behind this revision; by default, from now on.', REVISION),
      parameter('header', 'Last-Event-ID', 'Goes before `from`.', REVISION),
      parameter(
        'query',
        'access_token',
        'A token of `POST /v1/tokens`, where no header field can be sent.',
        text,
      ),
      VALUE_ENCODING,
      DEADLINE,
      REQUEST_ID,
    ],
    responses: {
      ...READ_PROBLEMS,
      200: {
        description: 'Events, until one side ends the stream.',
        headers: { 'X-Request-Id': header('The name of the request.') },
        content: { 'text/event-stream': { schema: text } },
      },
    },
  })
  watch(@Store() client: CallerClient, @Req() request: FastifyRequest, @Res() reply: FastifyReply): void {
    this.streams.open(client, request, reply);
  }
}

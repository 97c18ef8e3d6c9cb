import { RequireToken } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { json, problem, REQUEST_ID, text, toJsonSchema } from '@holdfast/http/openapi';
import { Controller, HttpCode, Inject, Post, Res } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import type { z } from 'zod';
import { badRequest } from '@holdfast/wire';
import { JsonBody } from '../../core/json-body.ts';
import { NDJSON } from '../listing/prefers-lines.ts';
import { PROBLEMS } from '../openapi/parts.ts';
import { PipelineReply } from './pipeline-reply.ts';
import { envelopeSchema, PIPELINE_BYTES_MAX, PIPELINE_SCHEMAS, pipelineSchema } from './pipeline-schema.ts';
import { PipelineServices } from './pipeline-services.ts';
import { PipelinedExchange } from './pipelined-exchange.ts';
import { Streams } from '../../core/access-gate.ts';

const BODY = { bytesMax: PIPELINE_BYTES_MAX, rawMembers: new Set(['value']) };

/** Executes independent requests concurrently, and streams their responses. */
@Controller('v1/pipeline')
@Resource({ tag: 'Batch', schemas: PIPELINE_SCHEMAS })
export class PipelineController {
  constructor(@Inject(PipelineServices) private readonly services: PipelineServices) {}

  @Post()
  @HttpCode(200)
  @RequireToken()
  @Streams('responses')
  @Endpoint({
    operationId: 'executePipeline',
    summary: 'Send several requests at once',
    description:
      'For single keys, listings, transactions, statements, enqueues and acknowledgements. Each request is authorized, charged and executed as if ' +
      'it had been sent alone, in no order. If the response breaks off, the outcome of the requests without a line is unknown.',
    parameters: [REQUEST_ID],
    requestBody: { required: true, content: json(toJsonSchema(pipelineSchema, 'input')) },
    responses: {
      ...PROBLEMS,
      200: {
        description:
          'One `PipelinedResponse` for each request, as lines in the order of their completion. `Accept: text/plain` changes only their media type.',
        // openapi-python-client 0.29 leaves out a response that has only the first type.
        content: { [NDJSON]: { schema: text }, 'text/plain': { schema: text } },
      },
      413: problem('The body is too large.'),
      415: problem('The body is not JSON.'),
    },
  })
  execute(
    @JsonBody(envelopeSchema, BODY) { requests }: z.output<typeof envelopeSchema>,
    @Res() reply: FastifyReply,
  ): void {
    if (reply.request.headers['idempotency-key'] !== undefined)
      throw badRequest('a pipeline has no Idempotency-Key: give one to each of its requests');
    const pipeline = new PipelineReply(reply, requests.length);
    // All in one turn, so that they share frames and commits. The admission queues bound the work that starts in it.
    for (const [index, request] of requests.entries())
      new PipelinedExchange(this.services, pipeline, index).admit(request);
  }
}

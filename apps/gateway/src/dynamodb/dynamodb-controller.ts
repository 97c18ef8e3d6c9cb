import { RequireToken } from '@holdfast/access';
import { formatBody, parseBody, REQUEST_BYTES_MAX } from '@holdfast/dynamodb';
import { RouteOptions } from '@holdfast/http';
import { assert } from '@holdfast/io';
import { Controller, Post, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { getRequestContext } from '../core/exchange/request-context.ts';
import { replyError, replyJson, translateProblem } from './dynamodb-reply.ts';

/** The API of DynamoDB: `docs/reference/dynamodb.md`. `SignatureGate` has verified the request before. */
@Controller('dynamodb')
export class DynamoDbController {
  @Post()
  @RequireToken()
  @RouteOptions({
    onSend: translateProblem,
    errorHandler: replyError,
    bodyLimit: REQUEST_BYTES_MAX,
    allowTrailingSlash: true,
  })
  async execute(@Req() request: FastifyRequest, @Res() reply: FastifyReply): Promise<void> {
    try {
      const { signed, headers } = request;
      assert(signed !== undefined, 'the route is behind the signature gate');
      const exchange = getRequestContext(request);
      exchange.arrived(signed.body.length);
      exchange.holdLarge(signed.body.length);
      const target = String(headers['x-amz-target']);
      const id = headers['amz-sdk-invocation-id'];
      // Not every SDK signs the id, so it counts only together with what the signature covers.
      const invocation = id === undefined ? undefined : `${String(id)} ${target} ${signed.digest}`;
      const options = { region: signed.region, host: headers.host, invocation };
      const { longWork } = request.server;
      const output = await exchange.client.executeDynamoDb(
        target,
        await longWork.begin(parseBody(signed.body)),
        options,
      );
      replyJson(reply, await longWork.begin(formatBody(output)));
    } catch (error) {
      replyError(error, request, reply);
    }
  }
}

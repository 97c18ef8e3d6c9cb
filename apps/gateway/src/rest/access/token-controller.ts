import { newTokenSchema, RequireToken } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { REQUEST_ID, success, text } from '@holdfast/http/openapi';
import { Controller, Post } from '@nestjs/common';
import type { z } from 'zod';
import { JsonBody } from '../../core/json-body.ts';
import { WRITE_PROBLEMS } from '../openapi/parts.ts';
import { TIME, TOKEN_GRANTS } from './access-docs.ts';
import { Store } from '../../core/exchange/request-context.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';

const BODY_BYTES_MAX = 64 * 1024;

/** `/v1/tokens`: for all callers with an API key or a JWT. */
@Controller('v1/tokens')
@Resource({ tag: 'Access' })
export class TokenController {
  /** Creates a token. No other response contains it. */
  @Post()
  @RequireToken()
  @Endpoint({
    operationId: 'createToken',
    summary: 'Create a temporary token',
    description:
      'For a browser: with a part of the rights of the caller, and with its limits. It is a bearer token like others, and ' +
      'GET also takes it as the parameter `access_token`, which `EventSource` needs. It ends with the key that made it, ' +
      'and makes no tokens itself.',
    parameters: [REQUEST_ID],
    responses: {
      ...WRITE_PROBLEMS,
      201: success('The token.', {
        type: 'object',
        required: ['token', 'expires_at', 'grants'],
        properties: { token: text, expires_at: TIME, grants: TOKEN_GRANTS },
      }),
    },
  })
  async create(
    @Store() client: CallerClient,
    @JsonBody(newTokenSchema, { bytesMax: BODY_BYTES_MAX }) asked: z.output<typeof newTokenSchema>,
  ): Promise<Record<string, unknown>> {
    const { token, expiresAtMs } = await client.createToken(asked);
    return { token, expires_at: new Date(expiresAtMs).toISOString(), grants: asked.grants };
  }
}

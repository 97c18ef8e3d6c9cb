import { CREDENTIAL_STATES, type DynamoDbCredential, RequireToken } from '@holdfast/access';
import { bearerToken, Endpoint, Resource } from '@holdfast/http';
import { type Json, parameter, ref, REQUEST_ID, success, text } from '@holdfast/http/openapi';
import { badRequest } from '@holdfast/wire';
import { Controller, Delete, Get, Header, HttpCode, Param, Post, Query, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { Store } from '../../core/exchange/request-context.ts';
import { JsonBody } from '../../core/json-body.ts';
import { PROBLEMS, WRITE_PROBLEMS } from '../openapi/parts.ts';
import { TIME } from './access-docs.ts';

const newCredentialSchema = z.strictObject({
  name: z
    .string()
    .max(128)
    .default('')
    .describe('Distinguishes the credentials of one token, for example by application.'),
});
const pageSchema = z.object({
  limit: z.coerce.number().int().min(1).max(1000).default(100).describe('Credentials of one page.'),
  after: z
    .string()
    .regex(/^\w{0,64}$/)
    .optional()
    .describe('`next` of the page before.'),
});

const CREDENTIAL: Json = {
  type: 'object',
  description: 'A credential for the API of DynamoDB, without its secret.',
  required: ['access_key_id', 'name', 'owner', 'tenant', 'state', 'created_at'],
  properties: {
    access_key_id: text,
    name: text,
    owner: { ...text, description: 'The id of the principal that has issued it, and as which it acts.' },
    tenant: text,
    state: {
      type: 'string',
      enum: [...CREDENTIAL_STATES],
      description:
        '`ended`: the token that has issued it is no longer valid. `unreadable`: the gateway lacks its wrapping key.',
    },
    created_at: TIME,
    expires_at: { ...TIME, description: 'Only if a JWT has issued it.' },
    revoked_at: TIME,
  },
};

/** `/v1/dynamodb-credentials`: callers manage their own, and administrators of the cluster all. */
@Controller('v1/dynamodb-credentials')
@Resource({ tag: 'Access', schemas: { DynamoDbCredential: CREDENTIAL } })
export class DynamoDbCredentialController {
  @Post()
  @HttpCode(200)
  @Header('cache-control', 'no-store')
  @RequireToken()
  @Endpoint({
    operationId: 'issueDynamoDbCredential',
    summary: 'Issue a DynamoDB credential',
    description:
      'For an API key, a JWT or the root key. The credential has the rights and limits of that token, and ends with it. The same token and name get the same credential until it is revoked.',
    parameters: [REQUEST_ID],
    responses: {
      ...WRITE_PROBLEMS,
      200: success('The credential with its secret.', {
        allOf: [
          ref('DynamoDbCredential'),
          { type: 'object', required: ['secret_access_key'], properties: { secret_access_key: text } },
        ],
      }),
    },
  })
  async issue(
    @Store() client: CallerClient,
    @Req() { headers }: FastifyRequest,
    @JsonBody(newCredentialSchema, { bytesMax: 1024 }) { name }: z.output<typeof newCredentialSchema>,
  ): Promise<object> {
    const { owner } = client.caller;
    // Without authentication, any credential is accepted, so none has to be stored.
    if (owner.id === 'anonymous')
      return show({
        id: 'anonymous',
        secretAccessKey: 'anonymous',
        name,
        owner,
        state: 'active',
        createdAtMs: 0,
      });
    const token = bearerToken(headers.authorization);
    if (token === undefined)
      throw badRequest('credentials for DynamoDB need a bearer token, and not a certificate');
    return show(await client.dynamoDbCredentials.issue(token, name));
  }

  @Get()
  @RequireToken()
  @Endpoint({
    operationId: 'listDynamoDbCredentials',
    summary: 'List DynamoDB credentials',
    description:
      'Those of the caller, or all for an administrator of the cluster, in the order of their ids.',
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('A page.', {
        type: 'object',
        required: ['credentials'],
        properties: {
          credentials: { type: 'array', items: ref('DynamoDbCredential') },
          next: { ...text, description: 'For the next page; absent on the last one.' },
        },
      }),
    },
  })
  async list(
    @Store() client: CallerClient,
    @Query({ schema: pageSchema }) { limit, after }: z.output<typeof pageSchema>,
  ): Promise<object> {
    const found = await client.dynamoDbCredentials.list(after, limit + 1);
    return {
      credentials: found.slice(0, limit).map(show),
      next: found.length > limit ? found[limit - 1].id : undefined,
    };
  }

  @Delete(':id')
  @RequireToken()
  @Endpoint({
    operationId: 'revokeDynamoDbCredential',
    summary: 'Revoke a DynamoDB credential',
    description:
      'For its owner and for administrators of the cluster. This gateway rejects it at once, and all others within 5 s.',
    parameters: [parameter('path', 'id', 'The access key id.', text), REQUEST_ID],
    responses: { ...PROBLEMS, 200: success('The revoked credential.', ref('DynamoDbCredential')) },
  })
  async revoke(@Store() client: CallerClient, @Param('id') id: string): Promise<object> {
    return show(await client.dynamoDbCredentials.revoke(id));
  }
}

/** Names each member, so that no stored secret can become a part of a response. */
function show(credential: DynamoDbCredential): object {
  const { id, secretAccessKey, name, owner, state, createdAtMs, expiresAtMs, revokedAtMs } = credential;
  const toTime = (ms: number | undefined): Date | undefined => (ms === undefined ? undefined : new Date(ms));
  return {
    access_key_id: id,
    secret_access_key: secretAccessKey,
    name,
    owner: owner.id,
    tenant: owner.tenant,
    state,
    created_at: toTime(createdAtMs),
    expires_at: toTime(expiresAtMs),
    revoked_at: toTime(revokedAtMs),
  };
}

import { RequireCluster } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { REQUEST_ID, success, text } from '@holdfast/http/openapi';
import { Controller, HttpCode, Post } from '@nestjs/common';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { Store } from '../../core/exchange/request-context.ts';
import { PROBLEMS } from '../openapi/parts.ts';

/** `/v1/secrets`: for administrators of the cluster. */
@Controller('v1/secrets')
@Resource({ tag: 'Access' })
export class SecretController {
  @Post('rewrap')
  @HttpCode(200)
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'rewrapSecrets',
    summary: 'Rewrap the stored secrets',
    description:
      'For administrators of the cluster. Encrypts the secrets of all webhooks and DynamoDB credentials with the active wrapping key, so that the other keys can be retired. The secrets themselves do not change.',
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('All readable secrets are under the active key.', {
        type: 'object',
        required: ['rewrapped', 'unreadable'],
        properties: {
          key_id: { ...text, description: 'Of the active wrapping key. Absent if the gateway has none.' },
          rewrapped: {
            type: 'integer',
            description: 'The webhooks and credentials that this request has changed.',
          },
          unreadable: {
            type: 'array',
            items: text,
            description: 'Those whose wrapping key the gateway lacks.',
          },
        },
      }),
    },
  })
  async rewrap(@Store() client: CallerClient): Promise<object> {
    const { keyId, rewrapped, unreadable } = await client.asAdministrator().secrets.rewrap();
    return { key_id: keyId, rewrapped, unreadable };
  }
}

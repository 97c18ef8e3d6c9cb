import { RequireToken } from '@holdfast/access';
import { Resource, RouteOptions } from '@holdfast/http';
import { count, parameter } from '@holdfast/http/openapi';
import { base64Url, decodeUtf8 } from '@holdfast/io';
import { Controller, Delete, Get, HttpCode, Param, Post } from '@nestjs/common';
import { z } from 'zod';
import { CoordinationEndpoint } from '../coordination/coordination-docs.ts';
import { type CoordinationExchange, Exchange } from '../coordination/coordination-exchange.ts';
import {
  emptySchema,
  integerText,
  leaseIdSchema,
  leaseTtlSchema,
} from '../coordination/coordination-schema.ts';
import { readMember } from '../../core/json-body.ts';

const ID = [parameter('path', 'id', 'The id of the lease.', count())];

const newLeaseSchema = z.strictObject({
  ttl_ms: leaseTtlSchema.describe('The lease ends when it has not been renewed for so many milliseconds.'),
});
const grantSchema = z.object({
  id: z.int(),
  ttl_ms: z
    .int()
    .describe('The lease lasts for at least so many milliseconds from the moment when the request was sent.'),
});
const leaseSchema = grantSchema.extend({
  renewed_at_ms: z.int().describe('When it was granted or last renewed, in milliseconds since 1970.'),
  keys: z.array(
    z.object({
      keyspace: z.string(),
      key: z.string().optional().describe('Absent when the key is not UTF-8.'),
      key_base64url: z.string(),
    }),
  ),
  locks: z.array(z.object({ keyspace: z.string(), name: z.string(), is_election: z.boolean().optional() })),
});

/** A lease belongs to the tenant of the token that has requested it, and does not exist for other tenants. */
@Controller('v1/leases')
@Resource({ tag: 'Leases' })
export class LeaseController {
  @Post()
  @HttpCode(200)
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'grantLease',
    summary: 'Create a lease',
    description:
      'Keys and locks that are attached to the lease end with it. Needs the right to write any key.',
    path: [],
    body: newLeaseSchema,
    recordedAs: 'write',
    result: grantSchema,
  })
  async grant(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const { ttlMs } = exchange.body(newLeaseSchema);
    return exchange.respond(await exchange.coordination.grantLease(ttlMs, exchange.writeOptions()));
  }

  @Get(':id')
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'getLease',
    summary: 'Describe a lease',
    description: 'Lists the keys and locks of the lease that the caller can read.',
    path: ID,
    result: leaseSchema,
  })
  async inspect(@Exchange() exchange: CoordinationExchange, @Param('id') id: string): Promise<string> {
    const lease = await exchange.coordination.inspectLease(readId(id), exchange.options());
    const keys = lease.keys.map(({ keyspace, key }) => ({
      keyspace,
      key: decodeUtf8(key),
      keyBase64url: base64Url(key),
    }));
    return exchange.respond({ ...lease, keys });
  }

  @Delete(':id')
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'revokeLease',
    recordedAs: 'call',
    summary: 'End a lease',
    description:
      'Deletes its keys and releases its locks at one revision. Needs the right to write all of them.',
    path: ID,
    result: z.object({ revision: z.int() }),
  })
  async revoke(@Exchange() exchange: CoordinationExchange, @Param('id') id: string): Promise<string> {
    return exchange.respond(
      await exchange.runOnce((options) => exchange.coordination.revokeLease(readId(id), options), {
        permit: (caller) => caller.permitSomewhere('write'),
      }),
    );
  }

  /** `:id` includes the action. */
  @Post(':id')
  @HttpCode(200)
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'renewLease',
    action: 'renew',
    summary: 'Renew a lease',
    description: 'Its time to live begins again. Its keys are not rewritten, and watches see no event.',
    path: ID,
    result: grantSchema,
  })
  async renew(@Exchange() exchange: CoordinationExchange, @Param('id') target: string): Promise<string> {
    const id = readId(target.slice(0, -`:${exchange.action('renew')}`.length));
    exchange.body(emptySchema);
    return exchange.respond(await exchange.coordination.renewLease(id, exchange.options()));
  }
}

const idSchema = integerText(leaseIdSchema);

function readId(text: string): number {
  return readMember(idSchema, text, ['id']);
}

import { RequireCluster } from '@holdfast/access';
import { type AuditPage, type AuditSettings, SCANNED_RECORDS_MAX } from '@holdfast/audit';
import { Endpoint, Resource } from '@holdfast/http';
import { ref, REQUEST_ID, success } from '@holdfast/http/openapi';
import { Controller, Get, Patch, Query } from '@nestjs/common';
import type { z } from 'zod';
import { JsonBody } from '../../core/json-body.ts';
import { PROBLEMS, WRITE_PROBLEMS } from '../openapi/parts.ts';
import { AUDIT_SCHEMAS, auditQuerySchema, settingsChangeSchema } from './audit-schema.ts';
import { Store } from '../../core/exchange/request-context.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';

const BODY_BYTES_MAX = 64 * 1024;

/** `/v1/audit`: for administrators of the cluster. */
@Controller('v1/audit')
@Resource({ tag: 'Access', schemas: AUDIT_SCHEMAS })
export class AuditController {
  @Get()
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'listAuditRecords',
    summary: 'Read the audit log',
    description: `For administrators of the cluster. A request examines at most ${SCANNED_RECORDS_MAX} records, so a filtered page can be empty although \`more\` is true. To follow the log, repeat the request with the latest \`cursor\`.`,
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('A page.', {
        type: 'object',
        required: ['records', 'more', 'head'],
        properties: {
          records: { type: 'array', items: ref('AuditRecord') },
          cursor: { type: 'integer', description: 'For the next page. Absent while the log is empty.' },
          more: { type: 'boolean', description: 'There are further records to examine.' },
          head: ref('AuditHead'),
        },
      }),
    },
  })
  list(
    @Store() client: CallerClient,
    @Query({ schema: auditQuerySchema }) query: z.output<typeof auditQuerySchema>,
  ): Promise<AuditPage> {
    const { since, until, request_id: requestId, ...others } = query;
    const [sinceMs, untilMs] = [since, until].map((time) =>
      time === undefined ? undefined : Date.parse(time),
    );
    return client.asAdministrator().auditLog.read({ ...others, sinceMs, untilMs, requestId });
  }

  @Get('settings')
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'getAuditSettings',
    summary: 'Get the settings of the audit log',
    parameters: [REQUEST_ID],
    responses: { ...PROBLEMS, 200: success('The settings.', ref('AuditSettings')) },
  })
  settings(@Store() client: CallerClient): Promise<AuditSettings> {
    return client.asAdministrator().auditLog.readSettings();
  }

  @Patch('settings')
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'updateAuditSettings',
    summary: 'Change the settings of the audit log',
    description: 'This gateway applies them at once, and all others within five seconds.',
    parameters: [REQUEST_ID],
    responses: { ...WRITE_PROBLEMS, 200: success('The new settings.', ref('AuditSettings')) },
  })
  configure(
    @Store() client: CallerClient,
    @JsonBody(settingsChangeSchema, { bytesMax: BODY_BYTES_MAX }) change: z.output<
      typeof settingsChangeSchema
    >,
  ): Promise<AuditSettings> {
    return client.asAdministrator().auditLog.configure(change);
  }
}

import type { AuditRecord } from './record.ts';

const INFO = { severityNumber: 9, severityText: 'INFO' };
const WARN = { severityNumber: 13, severityText: 'WARN' };

/**
 * Records as an `ExportLogsServiceRequest` in the JSON encoding of OTLP 1.x, for `POST /v1/logs` or a line of an OTLP file. The body
 * of each log record is the JSON text of the audit record, so that the chain can be verified at the destination.
 */
export function toOtlpLogs(records: readonly AuditRecord[]): object {
  const logRecords = records.map((record) => ({
    timeUnixNano: `${Date.parse(record.time)}000000`,
    ...(['denied', 'failed', 'unknown'].includes(record.outcome) ? WARN : INFO),
    eventName: `holdfast.audit.${record.action}`,
    body: { stringValue: JSON.stringify(record) },
    attributes: toAttributes({
      'log.record.uid': record.hash,
      'user.id': record.actor.id,
      'client.address': record.address,
      'error.type': record.code,
      'db.namespace': record.keyspace,
      'holdfast.audit.sequence': record.sequence,
      'holdfast.audit.action': record.action,
      'holdfast.audit.outcome': record.outcome,
      'holdfast.request_id': record.request_id,
    }),
  }));
  const resource = { attributes: toAttributes({ 'service.name': 'holdfast' }) };
  return { resourceLogs: [{ resource, scopeLogs: [{ scope: { name: 'holdfast.audit' }, logRecords }] }] };
}

function toAttributes(values: Readonly<Record<string, string | number | undefined>>): object[] {
  return Object.entries(values).flatMap(([key, value]) => {
    if (value === undefined) return [];
    return [{ key, value: typeof value === 'number' ? { intValue: String(value) } : { stringValue: value } }];
  });
}

import { setTimeout as sleep } from 'node:timers/promises';
import { KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';
import type { JobKind } from './job-kind.ts';
import { ON_KEYSPACE } from './on-keyspace.ts';

const POLL_MS = 250;
/** The result of a job is part of its record, so it has only some of the violations that the schema lists. */
const SHOWN_VIOLATIONS = 10;

const parameters = z.strictObject({
  keyspace: z.string().min(1).max(KEYSPACE_NAME_BYTES_MAX),
  keyspace_id: z.int().optional().describe('Set by the cluster: id of the keyspace when the job is created.'),
});

/** Validates the rows of a keyspace. The progress is in the records of the schema, so gateways can continue it too. */
export function schemaKind(): JobKind<z.output<typeof parameters>> {
  return {
    name: 'schema-validate',
    description: 'Checks the existing rows of a keyspace against its schema, and lists violations.',
    parameters,
    target: ({ keyspace }) => `schema/${keyspace}`,
    ...ON_KEYSPACE,
    async run(context) {
      const { client, signal } = context;
      const { keyspace } = context.parameters;
      const { schemas } = client;
      let info = await schemas.validate(keyspace, { signal });
      while (!info.complete) {
        context.progress({ done: info.rows, unit: 'rows' });
        if (!(await client.continueValidation(keyspace, signal))) await sleep(POLL_MS, undefined, { signal });
        info =
          (await schemas.describe(keyspace, { signal })) ?? (await schemas.validate(keyspace, { signal }));
      }
      client.spendReads(info.rows);
      const violations = info.violations.slice(0, SHOWN_VIOLATIONS).map((one) => ({ ...one }));
      return { state: info.state, rows: info.rows, invalid_rows: info.invalidRows, violations };
    },
  };
}

import { createLogger } from '@holdfast/telemetry';
import { afterAll, describe, it } from 'vitest';
import { BullmqQueue } from '../../../apps/admin/src/jobs/queue/bullmq-queue.ts';
import { jobConformance } from './job-conformance.ts';
import { startPostgres, startRedis } from '../../framework/queue-servers.ts';

const log = createLogger({ app: 'admin', level: 'silent' });

for (const [name, start] of [
  ['BullMQ on Redis', startRedis],
  ['BullMQ on PostgreSQL', startPostgres],
] as const) {
  const server = await start();
  if ('missing' in server) {
    describe(`jobs over ${name}`, () => {
      it('run', ({ skip }) => skip(server.missing));
    });
    continue;
  }
  afterAll(() => server.stop());
  let count = 0;
  jobConformance(name, () => BullmqQueue.open(server.url, `test-${Math.floor(count++ / 2)}`, log));
}

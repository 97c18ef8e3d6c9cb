import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { expectJobThroughQueue, NEEDS_REDIS } from '../../framework/deployed-queue.ts';

it('runs a job through the queue of compose.bullmq.yaml', NEEDS_REDIS, async () => {
  const file = new URL('../../../infra/docker/compose.bullmq.yaml', import.meta.url);
  const { services } = parse(readFileSync(file, 'utf8')) as {
    services: Record<string, { command: string[]; environment: Record<string, string>; depends_on: object }>;
  };
  const url = new URL(services['admin'].environment['HOLDFAST_QUEUE_URL']);
  expect(services['admin'].depends_on).toHaveProperty(url.hostname);
  await expectJobThroughQueue(services[url.hostname].command.slice(1), url.href, [
    'job',
    'start',
    'integrity-scan',
  ]);
});

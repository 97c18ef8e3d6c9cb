import { LocalQueue } from '../../../apps/admin/src/jobs/queue/local-queue.ts';
import { jobConformance } from './job-conformance.ts';

jobConformance('the store itself', () => Promise.resolve(new LocalQueue()));

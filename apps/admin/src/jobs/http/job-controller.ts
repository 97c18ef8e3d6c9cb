import { type Caller, CurrentCaller, RequireToken } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { parameter, problem, ref, REQUEST_ID, toJsonSchema, success, text } from '@holdfast/http/openapi';
import { HoldfastError } from '@holdfast/wire';
import { Body, Controller, Get, Headers, HttpCode, Inject, Param, Post, Query, Res } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import { JOBS } from '../../tokens.ts';
import { JOB_PAGE_MAX, type Jobs } from '../jobs.ts';
import { JOB_ID, JOB_STATES } from '../record/job-record.ts';
import {
  CHANGE_PROBLEMS,
  checkIdempotencyKey,
  IDEMPOTENCY_KEY,
  listSchema,
  MISSING,
  PROBLEMS,
} from './job-docs.ts';
import { jobJson, type JobJson, jobSchema, newJobSchema } from './job-schema.ts';

/** The parameters of `GET /v1/jobs`. */
const jobPageSchema = z.strictObject({
  state: z.enum(JOB_STATES).optional().describe('Only jobs in this state.'),
  kind: z.string().max(64).optional().describe('Only jobs of this kind.'),
  before: z
    .string()
    .regex(JOB_ID, 'not the id of a job')
    .optional()
    .describe('Only jobs that are older than the one with this id.'),
  limit: z.coerce.number().int().min(1).max(JOB_PAGE_MAX).default(50).describe('Jobs at most.'),
});
const ID = parameter('path', 'id', 'Id of the job.', text);

/** `/v1/jobs`: for callers with the rights that the job needs. */
@Controller('v1/jobs')
@Resource({ tag: 'Jobs', schemas: { Job: toJsonSchema(jobSchema, 'output') } })
export class JobController {
  constructor(@Inject(JOBS) private readonly jobs: Jobs) {}

  @Post()
  @RequireToken()
  @Endpoint({
    operationId: 'startJob',
    summary: 'Start a job',
    description:
      'It runs in one of the admin processes, and continues in another one when that ends. Jobs that have ended are kept for 30 days.',
    parameters: [IDEMPOTENCY_KEY, REQUEST_ID],
    responses: { ...CHANGE_PROBLEMS, 201: success('The job waits for its turn.', ref('Job')) },
  })
  async create(
    @Body({ schema: newJobSchema }) { kind, parameters, due_at: dueAt }: z.output<typeof newJobSchema>,
    @CurrentCaller() caller: Caller,
    @Headers('idempotency-key') key: string | undefined,
    @Res({ passthrough: true }) reply: FastifyReply,
  ): Promise<JobJson> {
    const dueAtMs = dueAt === undefined ? undefined : Date.parse(dueAt);
    const job = await this.jobs.start(caller, kind, parameters, {
      dueAtMs,
      idempotencyKey: checkIdempotencyKey(key),
    });
    void reply.header('location', `/v1/jobs/${job.id}`);
    return jobJson(job);
  }

  /** The newest first. A page can have fewer jobs than requested, or none, and still have a `next`. */
  @Get()
  @RequireToken()
  @Endpoint({
    operationId: 'listJobs',
    summary: 'List jobs',
    description:
      'The newest first, those that the caller may see. A page may have fewer jobs than asked for and still a `next`: the next value for `before`.',
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      400: problem('The request is malformed.'),
      200: success('The jobs.', listSchema('jobs', ref('Job'), { next: text })),
    },
  })
  async list(
    @CurrentCaller() caller: Caller,
    @Query({ schema: jobPageSchema }) query: z.output<typeof jobPageSchema>,
  ): Promise<{ readonly jobs: readonly JobJson[]; readonly next?: string | undefined }> {
    const page = await this.jobs.list(caller, query);
    return { ...page, jobs: page.jobs.map(jobJson) };
  }

  @Get(':id')
  @RequireToken()
  @Endpoint({
    operationId: 'getJob',
    summary: 'Describe a job',
    parameters: [ID, REQUEST_ID],
    responses: { ...PROBLEMS, ...MISSING, 200: success('The job.', ref('Job')) },
  })
  async describe(@CurrentCaller() caller: Caller, @Param('id') id: string): Promise<JobJson> {
    return jobJson(await this.jobs.find(caller, known(id)));
  }

  /** `:id` includes the action after a colon, which ids cannot contain. */
  @Post(':id')
  @HttpCode(200)
  @RequireToken()
  @Endpoint({
    operationId: 'cancelJob',
    action: 'cancel',
    summary: 'Cancel a job',
    description: 'A running job ends at its next checkpoint. Its effects so far remain.',
    parameters: [ID, REQUEST_ID],
    responses: { ...CHANGE_PROBLEMS, ...MISSING, 200: success('The job.', ref('Job')) },
  })
  @Endpoint({
    operationId: 'retryJob',
    action: 'retry',
    summary: 'Run a failed or cancelled job again',
    description: 'It continues from its checkpoint. A job that waits for its next attempt runs at once.',
    parameters: [ID, REQUEST_ID],
    responses: { ...CHANGE_PROBLEMS, ...MISSING, 200: success('The job.', ref('Job')) },
  })
  async act(@CurrentCaller() caller: Caller, @Param('id') target: string): Promise<JobJson> {
    const [id = '', action] = target.split(':');
    switch (action) {
      case 'cancel':
        return jobJson(await this.jobs.cancel(caller, known(id)));
      case 'retry':
        return jobJson(await this.jobs.retry(caller, known(id)));
      default:
        throw new HoldfastError('HF_BAD_REQUEST', { detail: 'a job takes :cancel and :retry' });
    }
  }
}

/** Returns a valid id. @throws HoldfastError HF_NOT_FOUND for anything else. */
function known(id: string): string {
  if (!JOB_ID.test(id)) throw new HoldfastError('HF_NOT_FOUND');
  return id;
}

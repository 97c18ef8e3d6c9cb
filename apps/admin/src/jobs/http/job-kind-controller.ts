import { RequireToken } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { REQUEST_ID, success, text } from '@holdfast/http/openapi';
import { Controller, Get, Inject } from '@nestjs/common';
import { z } from 'zod';
import { JOBS } from '../../tokens.ts';
import type { Jobs } from '../jobs.ts';
import { listSchema, PROBLEMS } from './job-docs.ts';

interface KindJson {
  readonly name: string;
  readonly description: string;
  /** A JSON Schema. */
  readonly parameters: object;
}

/** `/v1/job-kinds`: the kinds of jobs, with their parameters. */
@Controller('v1/job-kinds')
@Resource({ tag: 'Jobs' })
export class JobKindController {
  constructor(@Inject(JOBS) private readonly jobs: Jobs) {}

  @Get()
  @RequireToken()
  @Endpoint({
    operationId: 'listJobKinds',
    summary: 'List the kinds of jobs',
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success(
        'The kinds; `parameters` is the JSON Schema of what a kind takes.',
        listSchema('kinds', {
          type: 'object',
          required: ['name', 'description', 'parameters'],
          properties: { name: text, description: text, parameters: { type: 'object' } },
        }),
      ),
    },
  })
  list(): { readonly kinds: readonly KindJson[] } {
    const kinds = [...this.jobs.kinds.values()].map(({ name, description, parameters }) => {
      const { $schema: _, ...schema } = z.toJSONSchema(parameters, { io: 'input' });
      return { name, description, parameters: schema };
    });
    return { kinds };
  }
}

import { z } from 'zod';

/** Largest body of a request with the files of migrations, in bytes. */
const MIGRATION_BODY_BYTES_MAX = 4 * 1024 * 1024;
/** Most entries of a directory of migrations, with its schemas. */
const MIGRATION_FILES_MAX = 10_000;
/** Longest name of such an entry, and longest text, in characters. */
const MIGRATION_NAME_CHARS_MAX = 512;
const MIGRATION_FILE_CHARS_MAX = 1024 * 1024;

/** How the bodies are parsed. */
export const MIGRATION_BODY = { bytesMax: MIGRATION_BODY_BYTES_MAX, rawMembers: new Set<string>() };

/** The files of a directory. */
export const filesSchema = z
  .array(
    z.strictObject({
      name: z
        .string()
        .min(1)
        .max(MIGRATION_NAME_CHARS_MAX)
        .describe('Its path from the directory, such as `0001_create_users.sql` or `schemas/user.json`.'),
      text: z.string().max(MIGRATION_FILE_CHARS_MAX),
    }),
  )
  .max(MIGRATION_FILES_MAX)
  .describe('All migrations of the application, including the applied ones, and the schemas that they name.');

const number = z.int().min(0);
const numbers = (description: string) =>
  z.array(number).max(MIGRATION_FILES_MAX).optional().describe(description);

/** The body of a request for the status. */
export const statusSchema = z.strictObject({
  files: filesSchema,
  accept_edit: z
    .boolean()
    .optional()
    .describe('Continue a statement that was edited after it had changed some of its rows. Default: false.'),
});

/** The body of a request for a run. */
export const runSchema = statusSchema.extend({
  to: number.optional().describe('Apply no migration with a higher number.'),
  on_request: z
    .boolean()
    .optional()
    .describe('Also apply the files that have the comment `-- holdfast:on-request`. Default: false.'),
  wait_ms: z
    .int()
    .min(0)
    .optional()
    .describe('Longest wait for another run that has the lock, in milliseconds. Default: until it ends.'),
});

/** The body of a request that marks migrations. */
export const resolutionSchema = z.strictObject({
  files: filesSchema,
  applied: numbers('The migrations whose effects the data have. They will not run.'),
  pending: numbers('The migrations whose effects the data lack. They will run from their first statement.'),
  partial: numbers('The interrupted migrations whose checkpoints match the data. They will continue there.'),
});

/** A migration in responses. */
export const migrationSchema = z.object({
  version: z.int().describe('The number with which the name of its file begins.'),
  file: z.string(),
  state: z
    .enum(['pending', 'partial', 'applied', 'in_doubt'])
    .describe(
      '`partial`: it is running, or it has failed or was interrupted. `in_doubt`: one of its keyspaces was restored, created again, or migrated with other records, and it must be marked before any migration can run.',
    ),
  on_request: z.boolean().optional().describe('Its file has the comment `-- holdfast:on-request`.'),
  todo: z.boolean().optional().describe('Its file has a comment `-- holdfast:todo`, and cannot be applied.'),
  started_at: z.string().optional().describe('When its first statement began, in ISO 8601.'),
  applied_at: z.string().optional().describe('When it was completed or marked as applied, in ISO 8601.'),
  changed: z.int().optional().describe('The rows that its statements have changed so far.'),
  progress: z
    .object({
      statement: z.int().describe('The position of the last statement that has begun, from 1.'),
      scanned: z.int().describe('The keys that its batches have passed.'),
      total: z.int().describe('The number of all keys when it began; 0 unless it runs in batches.'),
    })
    .optional()
    .describe('Only of a migration that has begun and is not complete.'),
  failure: z.string().optional().describe('The error of its last run, until another run makes progress.'),
  restored: z.array(z.string()).optional().describe('The keyspaces because of which it is in doubt.'),
});

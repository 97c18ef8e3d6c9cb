import { z } from 'zod';
import { newIndexSchema } from '../indexes/index-schema.ts';
import { keyspaceSettingsSchema, newKeyspaceSchema } from '../keyspaces/keyspace-schema.ts';
import { filesSchema } from './migration-schema.ts';

/** Most keyspaces of a declaration, and most decisions of each kind. */
const DECLARED_MAX = 1000;
const INDEXES_MAX = 32;
const NAME_CHARS_MAX = 64;
const SUBJECT_CHARS_MAX = 1024;
/** Twice the limit of a schema, which does not count white space. */
const SCHEMA_CHARS_MAX = 256 * 1024;

const subject = z.string().min(1).max(SUBJECT_CHARS_MAX);
const word = (pattern: RegExp) => z.string().max(NAME_CHARS_MAX).regex(pattern);

const declaredSchema = z.strictObject({
  name: newKeyspaceSchema.shape.name.regex(/^[A-Za-z0-9][A-Za-z0-9._-]*$/),
  schema: z
    .string()
    .min(1)
    .max(SCHEMA_CHARS_MAX)
    .optional()
    .describe('The JSON text of its JSON Schema. Default: none.'),
  indexes: z
    .array(newIndexSchema.extend({ name: word(/^[\w-]+$/) }))
    .max(INDEXES_MAX)
    .optional(),
  settings: keyspaceSettingsSchema
    .extend({ replication: z.enum(['raft', 'leaderless']).optional() })
    .optional(),
});

/** The body of a request for a comparison. */
export const comparisonRequestSchema = z.strictObject({
  files: filesSchema,
  keyspaces: z
    .array(declaredSchema)
    .max(DECLARED_MAX)
    .describe('All keyspaces of the application, as it wants them.'),
  name: word(/^\w+$/)
    .optional()
    .describe('The description in the names of the new files. Default: one that names the keyspaces.'),
  drop: z
    .array(subject)
    .max(DECLARED_MAX)
    .optional()
    .describe('The subjects of the questions whose answer is a drop.'),
  rename: z
    .array(z.strictObject({ subject, to: subject }))
    .max(DECLARED_MAX)
    .refine(
      (all) => new Set(all.map((one) => one.subject)).size === all.length,
      'a subject has two new names',
    )
    .optional()
    .describe(
      'The fields that have a new name. The application must be stopped for the migrations of a rename.',
    ),
  count_violations: z
    .boolean()
    .optional()
    .describe(
      'Check the rows against each changed schema, for up to half of the deadline. It needs `admin` on their keyspace. Default: false.',
    ),
});

/** The result of a comparison. */
export const comparisonSchema = z.object({
  obstacles: z
    .array(z.string())
    .describe(
      'How the files and the cluster differ, in sentences. With any of them, all other members are empty.',
    ),
  differences: z.array(z.string()).describe('How the declaration differs from both, in sentences.'),
  violations: z
    .array(
      z.object({
        keyspace: z.string(),
        rows: z.int().describe('The number of rows that were checked.'),
        invalid_rows: z.int().describe('The number of those that violate the declared schema.'),
        complete: z.boolean().describe('All rows were checked.'),
      }),
    )
    .describe('With `count_violations`: each existing keyspace whose schema changes.'),
  questions: z
    .array(
      z.object({
        subject: z.string().describe('Such as `users`, `users.age`, `index:users.by_age` or `schema:users`.'),
        candidates: z.array(z.string()).describe('The new fields to one of which it may have been renamed.'),
      }),
    )
    .describe('What the declaration no longer has. Each needs an entry in `drop` or `rename`.'),
  files: z
    .array(z.object({ name: z.string(), text: z.string() }))
    .describe('The next migrations and their schemas. Empty while there are questions.'),
});

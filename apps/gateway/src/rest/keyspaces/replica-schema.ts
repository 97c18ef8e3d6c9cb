import { z } from 'zod';

const ago = (description: string) => z.int().optional().describe(`${description} Milliseconds ago.`);

/** The replicas of a leaderless keyspace. */
export const replicasSchema = z.object({
  replicas: z.array(
    z.object({
      node: z.int(),
      error: z.string().optional().describe('Why the node has not answered. Then the rest is absent.'),
      complete: z
        .boolean()
        .optional()
        .describe('It has had everything that the others had. Until then it answers no reads.'),
      keys: z.int().optional().describe('With deleted ones of which a record is kept.'),
      settled_ms: ago('Everything that was written before is at every replica.'),
      others: z
        .array(
          z.object({
            node: z.int(),
            connected: z.boolean(),
            owed_ms: ago('Since when writes wait for this node.'),
            compared_ms: ago('The last comparison of all versions.'),
            comparison_took_ms: z.int().optional().describe('Its duration.'),
            differences: z.int().optional().describe('What it has found, and repaired.'),
          }),
        )
        .optional()
        .describe('The other replicas, as this one sees them.'),
    }),
  ),
});

export const repairSchema = z.object({
  differences: z.int().describe('Versions that some replica lacked, and has now.'),
  unreachable: z.array(z.int()).describe('Nodes that did not answer.'),
});

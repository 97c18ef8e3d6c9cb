import { expect, it } from 'vitest';
import { toTypeScript } from './typescript-types.ts';

it('declares a type for the document and for each definition', () => {
  const schema = {
    type: 'object',
    description: 'A ticket. */',
    properties: {
      status: { $ref: '#/$defs/ticket-status' },
      'due at': { anyOf: [{ type: 'string' }, { type: 'null' }], description: 'In UTC.' },
      children: { type: 'array', items: { anyOf: [{ $ref: '#' }, { type: 'integer' }] } },
      point: {
        type: 'array',
        prefixItems: [{ type: 'number' }, { type: 'number' }],
        minItems: 2,
        maxItems: 2,
      },
      counts: { type: 'object', additionalProperties: { type: 'integer' } },
    },
    required: ['status'],
    $defs: { 'ticket-status': { enum: ['open', 'closed'] } },
  };
  expect(toTypeScript(schema, '2-tickets')).toBe(`/** A ticket. *\\/ */
export type Type2Tickets = {
  status: TicketStatus;
  /** In UTC. */
  "due at"?: string | null;
  children?: (Type2Tickets | number)[];
  point?: [number, number];
  counts?: {
    [name: string]: number;
  };
};

export type TicketStatus = "open" | "closed";`);
});

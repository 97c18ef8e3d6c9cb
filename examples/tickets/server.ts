/**
 * A help desk in which no agent ever has more than five open tickets, however many processes serve it. `server.py` is the same
 * service in Python.
 *
 * ```
 * export HOLDFAST_URL=http://127.0.0.1:7700 HOLDFAST_TOKEN=$(cat .holdfast/data/development-key)
 * node examples/tickets/server.ts
 * curl -X PUT 'http://127.0.0.1:8080/tickets/printer?agent=ada'
 * curl -X POST http://127.0.0.1:8080/tickets/printer/close
 * ```
 */
import { env } from 'node:process';
import { sql } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import fastify from 'fastify';

const OPEN_TICKETS_MAX = 5;

class AgentIsBusy extends Error {
  readonly statusCode = 409;
}

const db = await connect();
await db.keyspaces.create('tickets');
await db.query('CREATE INDEX IF NOT EXISTS by_agent ON tickets (agent, status)');

const app = fastify();

/** Opens a ticket, or gives it to another agent. */
app.put<{ Params: { id: string }; Querystring: { agent: string } }>(
  '/tickets/:id',
  {
    schema: {
      querystring: { type: 'object', required: ['agent'], properties: { agent: { type: 'string' } } },
    },
  },
  async ({ params: { id }, query: { agent } }, reply) => {
    await db.transaction(async (tx) => {
      tx.in(db.keyspace('tickets')).set(id, { agent, status: 'open' });
      // The count includes that write. If another ticket of the agent is opened before the commit, the function runs again.
      const [{ open }] = await tx.query<{ open: number }>(
        sql`SELECT COUNT(*) AS open FROM tickets WHERE agent = ${agent} AND status = 'open'`,
      );
      if (open > OPEN_TICKETS_MAX) throw new AgentIsBusy(`${agent} has ${OPEN_TICKETS_MAX} open tickets`);
    });
    return reply.code(204).send();
  },
);

app.post<{ Params: { id: string } }>('/tickets/:id/close', async ({ params: { id } }, reply) => {
  const closed = await db.query(sql`UPDATE tickets SET status = 'closed' WHERE _key = ${id} RETURNING _key`);
  return reply.code(closed.length === 0 ? 404 : 204).send();
});

console.log(await app.listen({ port: Number(env['PORT'] ?? 8080), host: '127.0.0.1' }));

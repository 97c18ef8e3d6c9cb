import type { Named } from '@holdfast/client';
import { parseMessageId } from '@holdfast/coordination';
import type { CoordinationRequest } from '../coordination/coordination-exchange.ts';
import { acknowledgeSchema, enqueueSchema } from './queue-schema.ts';

/** Executes `:enqueue`, and returns the members of its response. @throws HoldfastError */
export async function enqueue(request: CoordinationRequest, queue: Named): Promise<object> {
  const { messages } = request.body(enqueueSchema);
  const options = request.writeOptions();
  request.context.admitOperations(messages.length);
  const enqueued = await request.coordination.enqueue(queue, messages, options);
  return { revision: parseMessageId(enqueued[0].id).revision, messages: enqueued };
}

/** Executes `:acknowledge`, whose response has no members. @throws HoldfastError */
export async function acknowledge(request: CoordinationRequest, queue: Named): Promise<object> {
  await request.coordination.acknowledge(
    { ...queue, ...request.body(acknowledgeSchema) },
    request.writeOptions(),
  );
  return {};
}

import { RequireToken } from '@holdfast/access';
import type { Named } from '@holdfast/client';
import { type MessageInfo } from '@holdfast/coordination';
import { Resource, RouteOptions } from '@holdfast/http';
import { Controller, Delete, Get, HttpCode, Inject, Param, Post } from '@nestjs/common';
import { CoordinationEndpoint } from '../coordination/coordination-docs.ts';
import { type CoordinationExchange, Exchange } from '../coordination/coordination-exchange.ts';
import { emptySchema } from '../coordination/coordination-schema.ts';
import { Waits } from '../coordination/waits.ts';
import {
  acknowledgeSchema,
  cancelSchema,
  changedSchema,
  enqueuedSchema,
  enqueueSchema,
  extendSchema,
  listMessagesSchema,
  listQueuesSchema,
  messagePageSchema,
  namesSchema,
  purgedSchema,
  receivedSchema,
  receiveSchema,
  replacedSchema,
  replaceSchema,
  rescheduleSchema,
  retriedSchema,
  retrySchema,
  selectedSchema,
  selectionSchema,
  statsSchema,
} from './queue-schema.ts';
import { KEYSPACE } from '../openapi/parts.ts';
import { acknowledge, enqueue } from './queue-writes.ts';

const ACTIONS = [
  'enqueue',
  'receive',
  'extend',
  'acknowledge',
  'retry',
  'redrive',
  'discard',
  'cancel',
  'reschedule',
  'replace',
  'purge',
] as const;

/**
 * Queues, which exist from their first message on. Each message costs one operation of the caller's limit, and a receive also pays for
 * the acknowledgements.
 */
@Controller('v1/keyspaces/:keyspace/queues/*')
@Resource({ tag: 'Queues' })
export class QueueController {
  constructor(@Inject(Waits) private readonly waits: Waits) {}

  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'getQueue',
    summary: 'Read the depth and the age of a queue',
    description: 'A queue that has never been used is empty.',
    result: statsSchema,
  })
  @CoordinationEndpoint({
    operationId: 'listMessages',
    action: 'messages',
    summary: 'List the messages in one state',
    description: 'They are not received. Ready and delayed ones are in the order of delivery.',
    query: listMessagesSchema,
    result: messagePageSchema,
  })
  async inspect(@Exchange() exchange: CoordinationExchange): Promise<string> {
    if (exchange.hasAction('messages')) {
      const request = { ...exchange.target(), ...exchange.query(listMessagesSchema) };
      const { messages, cursor } = await exchange.coordination.listMessages(request, exchange.options());
      exchange.context.spendOperations(Math.max(0, messages.length - 1));
      return exchange.respond({ ...showMessages(messages), cursor });
    }
    const queue = exchange.target();
    exchange.query(emptySchema);
    return exchange.respond(await exchange.coordination.queueStats(queue, exchange.options()));
  }

  @Delete()
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'deleteQueue',
    recordedAs: 'call',
    summary: 'Delete a queue',
    description: 'Like `:purge`, and also forgets the queue and its deduplication ids.',
    result: purgedSchema,
  })
  async delete(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const request = { ...exchange.target(), deletesQueue: true };
    return exchange.respond(
      await exchange.runOnce((options) => exchange.coordination.purge(request, options)),
    );
  }

  @Post()
  @HttpCode(200)
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'enqueueMessages',
    action: 'enqueue',
    summary: 'Add messages to a queue',
    description: 'All of them are added, or none.',
    body: enqueueSchema,
    recordedAs: 'write',
    result: enqueuedSchema,
  })
  @CoordinationEndpoint({
    operationId: 'receiveMessages',
    action: 'receive',
    summary: 'Receive messages',
    description:
      'A message that is not acknowledged within its visibility timeout is delivered again. The result is empty if no message became ready during the wait.',
    body: receiveSchema,
    result: receivedSchema,
  })
  @CoordinationEndpoint({
    operationId: 'extendMessage',
    action: 'extend',
    summary: 'Set the visibility timeout of a delivery anew',
    description: 'Fails with `HF_RECEIPT_STALE` when the delivery has ended.',
    body: extendSchema,
    result: emptySchema,
  })
  @CoordinationEndpoint({
    operationId: 'acknowledgeMessage',
    action: 'acknowledge',
    summary: 'Remove a delivered message',
    description: 'Fails with `HF_RECEIPT_STALE` when the delivery has ended.',
    body: acknowledgeSchema,
    recordedAs: 'write',
    result: emptySchema,
  })
  @CoordinationEndpoint({
    operationId: 'retryMessage',
    action: 'retry',
    recordedAs: 'call',
    summary: 'Return a delivered message to its queue',
    description: 'After its last attempt, the message becomes a dead letter instead.',
    body: retrySchema,
    result: retriedSchema,
  })
  @CoordinationEndpoint({
    operationId: 'redriveMessages',
    action: 'redrive',
    recordedAs: 'call',
    summary: 'Return dead letters to their queue',
    description:
      'They keep their ids, and have all their attempts again. Large ones are moved in smaller numbers.',
    body: selectionSchema,
    result: selectedSchema,
  })
  @CoordinationEndpoint({
    operationId: 'discardMessages',
    action: 'discard',
    recordedAs: 'call',
    summary: 'Delete dead letters',
    description: 'The result has the ids of those that were deleted.',
    body: selectionSchema,
    result: selectedSchema,
  })
  @CoordinationEndpoint({
    operationId: 'cancelMessage',
    action: 'cancel',
    recordedAs: 'call',
    summary: 'Remove a waiting message',
    description: 'A message that is in flight or dead is not changed.',
    body: cancelSchema,
    result: changedSchema,
  })
  @CoordinationEndpoint({
    operationId: 'rescheduleMessage',
    action: 'reschedule',
    recordedAs: 'call',
    summary: 'Change when a waiting message is due',
    description: 'It keeps its id, and its place in its group.',
    body: rescheduleSchema,
    result: changedSchema,
  })
  @CoordinationEndpoint({
    operationId: 'replaceMessage',
    action: 'replace',
    recordedAs: 'call',
    summary: 'Add a message in place of a waiting one',
    description: 'Atomically cancels the last message with this deduplication id, if that is still waiting.',
    body: replaceSchema,
    result: replacedSchema,
  })
  @CoordinationEndpoint({
    operationId: 'purgeQueue',
    action: 'purge',
    recordedAs: 'call',
    summary: 'Remove all messages',
    description:
      'Including those in flight and dead letters. It is not atomic. Repeat it until `is_complete` is true.',
    body: emptySchema,
    result: purgedSchema,
  })
  async act(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const action = exchange.action(...ACTIONS);
    return exchange.respond(await this.#execute(action, exchange.target(), exchange));
  }

  async #execute(
    action: (typeof ACTIONS)[number],
    queue: Named,
    exchange: CoordinationExchange,
  ): Promise<object> {
    const { coordination } = exchange;
    switch (action) {
      case 'enqueue':
        return enqueue(exchange, queue);
      case 'receive': {
        const request = { ...queue, ...exchange.body(receiveSchema) };
        return showMessages(
          await this.waits.run(exchange, request.waitMs, (options) => coordination.receive(request, options)),
        );
      }
      case 'extend': {
        const { receipt, visibilityMs } = exchange.body(extendSchema);
        await coordination.extend({ ...queue, receipt }, visibilityMs, exchange.options());
        return {};
      }
      case 'acknowledge':
        return acknowledge(exchange, queue);
      case 'retry': {
        const retry = { ...queue, ...exchange.body(retrySchema) };
        return exchange.runOnce((options) => coordination.retry(retry, options));
      }
      case 'cancel': {
        const message = { ...queue, ...exchange.body(cancelSchema) };
        return exchange.runOnce((options) => coordination.cancelMessage(message, options));
      }
      case 'reschedule': {
        const { id, delayMs } = exchange.body(rescheduleSchema);
        return exchange.runOnce((options) => coordination.reschedule({ ...queue, id }, delayMs, options));
      }
      case 'replace': {
        const message = exchange.body(replaceSchema);
        return exchange.runOnce((options) => coordination.replaceMessage(queue, message, options));
      }
      case 'purge':
        exchange.body(emptySchema);
        return exchange.runOnce((options) => coordination.purge(queue, options));
      case 'redrive':
      case 'discard': {
        const selection = { ...queue, ...exchange.body(selectionSchema) };
        const { ids } = await exchange.runOnce((options) => coordination[action](selection, options));
        exchange.context.spendOperations(Math.max(0, ids.length - 1));
        return { ids };
      }
    }
  }
}

/** The names of the queues of a keyspace. */
@Controller('v1/keyspaces/:keyspace/queues')
@Resource({ tag: 'Queues' })
export class QueueListController {
  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'listQueues',
    path: [KEYSPACE],
    summary: 'List queues',
    description: 'Those that have been used, and not deleted since, in the order of their names.',
    query: listQueuesSchema,
    result: namesSchema,
  })
  async list(
    @Param('keyspace') keyspace: string,
    @Exchange() exchange: CoordinationExchange,
  ): Promise<string> {
    const request = { keyspace, ...exchange.query(listQueuesSchema) };
    return exchange.respond(await exchange.coordination.listQueues(request, exchange.options()));
  }
}

function showMessages(messages: readonly MessageInfo[]): object {
  // Truncation can have split a surrogate pair, which strict parsers refuse.
  return { messages: messages.map((message) => ({ ...message, error: message.error?.toWellFormed() })) };
}

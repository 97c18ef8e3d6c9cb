import { toJsonForm } from '@holdfast/coordination';
import type { RouteInput, RouteInputs } from '@holdfast/http';
import type { OpResult } from '@holdfast/client';
import type { Outcome } from '@holdfast/wire';
import { assert } from '@holdfast/io';
import type { CallerOperation } from '../../core/caller/caller-client.ts';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import type { ApiRequest } from '../../core/exchange/api-request.ts';
import { getRequestContext } from '../../core/exchange/request-context.ts';
import { readJsonBody } from '../../core/json-body.ts';
import { CoordinationRequest } from '../coordination/coordination-exchange.ts';
import {
  deleteOperation,
  incrementOperation,
  type KeyQuery,
  patchOperation,
  putOperation,
  readOperation,
} from '../keys/key-operations.ts';
import { type KeyResponder, respondToKeyOperation } from '../keys/key-reply.ts';
import { KEY_ROUTE } from '../keys/key-target.ts';
import { ListingExecution } from '../listing/listing-execution.ts';
import { prefersLines } from '../listing/prefers-lines.ts';
import { acknowledge, enqueue } from '../queues/queue-writes.ts';
import { executeList, LIST_BODY, listSchema } from '../statements/list-execution.ts';
import {
  bodySchema,
  classifyOutcome,
  StatementExecution,
  STATEMENT_BODY,
} from '../statements/statement-execution.ts';
import { validateTransaction, TRANSACTION_BODY } from '../transactions/validate-transaction.ts';
import { respondToTransaction } from '../transactions/transaction-reply.ts';
import { envelopeSchema } from '../transactions/transaction-schema.ts';

/** A request of a pipeline, as its route sees it. Exactly one response is sent. */
export interface PipelinedRequest extends ApiRequest<KeyQuery>, KeyResponder {
  /** Executes an operation, and responds with its error or by `respond`. @throws HoldfastError if it is not allowed. */
  submit(operation: CallerOperation, respond: (result: OpResult) => void): void;
  /** Responds with 200. @param outcome the effect that the request has had */
  sendResult(fields: readonly string[], body: Uint8Array, outcome: Outcome): void;
  /** Has the caller repeat the request outside of a pipeline. It must have had no effect. */
  sendAlone(): void;
  /** Has the audit log record a failure of the request, which changes the definition of this keyspace. */
  markAdministrative(keyspace: string): void;
}

/** Calls the same functions as the controller of its route. An exception becomes the response. */
type Handler = (request: PipelinedRequest, secret: CursorSecret) => Promise<void> | undefined;

export interface PipelinedRoute {
  readonly method: string;
  /** As metrics, traces and the audit log name the route. */
  readonly pattern: string;
  readonly path: RegExp;
  readonly input: RouteInput;
  readonly handle: Handler;
}

const QUEUE_ROUTE = '/v1/keyspaces/:keyspace/queues/*';

const ROUTES = [
  declare('GET', KEY_ROUTE, forKey(readOperation)),
  declare('PUT', KEY_ROUTE, forKey(putOperation)),
  declare('PATCH', KEY_ROUTE, forKey(patchOperation)),
  declare('DELETE', KEY_ROUTE, forKey(deleteOperation)),
  declare('POST', '/v1/transactions', executeTransaction),
  declare('POST', '/v1/query', executeStatement),
  declare('POST', '/v1/statements', executeStatements),
  declare('GET', '/v1/keyspaces/:keyspace/keys', executeListing),
  declare('POST', KEY_ROUTE, forKey(incrementOperation), ':increment'),
  declare('POST', QUEUE_ROUTE, forQueue('enqueue', enqueue), ':enqueue'),
  declare('POST', QUEUE_ROUTE, forQueue('acknowledge', acknowledge), ':acknowledge'),
];

/** The routes that a pipeline can carry. */
export function listRoutes(inputs: RouteInputs): readonly PipelinedRoute[] {
  return ROUTES.map(({ method, pattern, path, handle }) => {
    const input = inputs.of(method, pattern);
    assert(input !== undefined, 'a pipelined route has a controller');
    return { method, pattern, path, input, handle };
  });
}

function declare(
  method: string,
  pattern: string,
  handle: Handler,
  suffix = '',
): Omit<PipelinedRoute, 'input'> {
  const path = new RegExp(`^${pattern.replace(':keyspace', '[^/#]+').replace('*', '.+')}${suffix}$`);
  return { method, pattern, path, handle };
}

function forKey(toOperation: typeof readOperation): Handler {
  return (request): undefined => {
    const operation = toOperation(request);
    request.submit(operation, (result) => respondToKeyOperation(request, result, operation, request.headers));
  };
}

async function executeTransaction(request: PipelinedRequest, secret: CursorSecret): Promise<void> {
  const validated = await validateTransaction(
    request,
    readJsonBody(request, envelopeSchema, TRANSACTION_BODY),
    secret,
  );
  request.submit(validated.operation, (result) => respondToTransaction(request, result, validated));
}

async function executeStatement(request: PipelinedRequest, secret: CursorSecret): Promise<void> {
  const body = readJsonBody(request, bodySchema, STATEMENT_BODY);
  const statement = await StatementExecution.create(request, body, secret, (keyspace) =>
    request.markAdministrative(keyspace),
  );
  if (!statement.hasOnePage) return request.sendAlone();
  const page = await statement.fetchPage();
  const response = statement.formatResponse(page);
  request.sendResult(response.fields, response.body, classifyOutcome(page));
}

async function executeStatements(request: PipelinedRequest, secret: CursorSecret): Promise<void> {
  const list = readJsonBody(request, listSchema, LIST_BODY);
  // A whole transaction can wait for its conflicts, and has a problem document of its own.
  if (list.transaction === undefined) return request.sendAlone();
  const { fields, body, outcome } = await executeList(request, list, secret);
  request.sendResult(fields, body, outcome);
}

async function executeListing(request: PipelinedRequest, secret: CursorSecret): Promise<void> {
  if (prefersLines(request.headers.accept)) return request.sendAlone();
  const execution = await ListingExecution.create(request, secret);
  // It would keep the pipeline open for any time.
  if (execution.countsAll) return request.sendAlone();
  const { fields, body } = await execution.readWhole();
  // From here on, the pipeline reserves the memory of the rows.
  getRequestContext(request).giveBackAll();
  request.sendResult(fields, body, 'not_applied');
}

function forQueue(action: string, execute: typeof enqueue): Handler {
  return async (request) => {
    const coordination = new CoordinationRequest(request);
    coordination.action(action);
    const body = Buffer.from(toJsonForm(await execute(coordination, coordination.target())));
    request.sendResult(['Content-Type', 'application/json; charset=utf-8'], body, 'applied');
  };
}

/** The leases, fences and messages of writes, as a gateway takes them. */
import { checkJson, checkName, MESSAGE_BYTES_MAX, toJsonForm } from '@holdfast/coordination';
import type { CoordinatedSteps, Fence, NewMessage, Operation } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import type { JsonObject } from './rest-problem.ts';

/** Why the fence or a message of an operation is invalid; undefined if they are valid. */
export function coordinatedRefusal({ fence, transaction }: Operation): HoldfastError | undefined {
  try {
    if (fence !== undefined) checkName('the name', fence.name);
    for (const message of transaction?.enqueue ?? []) checkBody(message);
  } catch (error) {
    if (error instanceof HoldfastError) return error;
    throw error;
  }
  return undefined;
}

/** A body is embedded in the request, so it must be one JSON value. @throws HoldfastError `HF_BAD_REQUEST`, `HF_VALUE_TOO_LARGE` */
export function checkBody({ body }: NewMessage): void {
  checkJson('the body of a message', body, MESSAGE_BYTES_MAX);
}

export function fenceJson({ keyspace, name, isElection, token }: Fence): JsonObject {
  return { keyspace, name, is_election: isElection, token };
}

/** The members of `POST /v1/transactions` for these steps, each after a comma. */
export function coordinatedMembers(steps: CoordinatedSteps): string {
  const { fences, enqueue, acknowledge, cancel, reschedule } = steps;
  const members = toJsonForm({
    fences: fences?.map(fenceJson),
    enqueue,
    acknowledge: acknowledge?.map(({ keyspace, name, receipt }) => ({ keyspace, name, receipt })),
    cancel,
    reschedule,
  }).slice(1, -1);
  return members === '' ? '' : `,${members}`;
}

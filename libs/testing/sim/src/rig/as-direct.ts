import type { Client } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { assert } from '@holdfast/io';

/** For the parts of workloads that do the work of an operator or a gateway. */
export function asDirect(client: Client): DirectClient {
  assert(client instanceof DirectClient, 'the client is connected to the nodes');
  return client;
}

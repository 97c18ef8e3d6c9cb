import { env } from 'node:process';
import { checkCall } from '../api/arguments/signature.ts';
import type { Client } from '../api/client.ts';
import type { ConnectOptions } from './connect-options.ts';
import { targetOfEnvironment } from './environment.ts';
import { CONNECT } from '../api/arguments/generated/signatures.ts';

/** Checks the arguments of `connect`. Without a target, it completes them from the environment. @throws HoldfastError `HF_BAD_REQUEST` */
export function resolveTarget(
  target: string | undefined,
  options: ConnectOptions,
): { readonly target: string; readonly options: ConnectOptions } {
  checkCall('connect', CONNECT, [target, options]);
  if (target !== undefined) return { target, options };
  const found = targetOfEnvironment(env);
  return resolveTarget(found.target, {
    ...options,
    token: options.token ?? found.token,
    tls: options.tls ?? found.tls,
  });
}

/** Closes a client that does not become ready. */
export async function whenReady<C extends Client>(client: C): Promise<C> {
  try {
    await client.ready();
  } catch (error) {
    await client.close();
    throw error;
  }
  return client;
}

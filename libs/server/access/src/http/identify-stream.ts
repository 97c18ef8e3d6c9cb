import { type DirectRequest, findCredential } from '@holdfast/http';
import type { Authenticator } from '../authenticator.ts';
import { takeTokenFromAddress } from './token-in-address.ts';

/**
 * `DirectService.authenticate` for an authenticator: the id of the principal of an HTTP/2 request, before it is routed.
 *
 * @throws HoldfastError as {@link Authenticator.authenticate} does.
 */
export function identifyStream(
  authenticator: Authenticator,
  { method, url, headers }: DirectRequest,
  connection: object,
): string | Promise<string> {
  // Of repeated fields, `node:http` keeps the first.
  const [authorization] = [headers.authorization].flat();
  const request = { method, url, headers: authorization === undefined ? {} : { authorization } };
  takeTokenFromAddress(request);
  const credential = request.headers.authorization ?? findCredential(headers, connection);
  const caller = authenticator.authenticate(credential, connection);
  return caller instanceof Promise ? caller.then(({ principal }) => principal.id) : caller.principal.id;
}

import type { Address } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';

const SCHEME = 'holdfast://';
/** A host name, an IPv4 address or an IPv6 address in brackets; then a port. */
const ADDRESS = /^(?:[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.%]+\]):([0-9]{1,5})$/;
/** Likewise with an HTTP scheme and an optional port. */
const GATEWAY = /^https?:\/\/(?:[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(?::([0-9]{1,5}))?\/?$/;

/**
 * The addresses of `holdfast://host:port[,host:port …]`, without duplicates.
 *
 * @throws HoldfastError `HF_BAD_REQUEST`.
 */
export function parseTarget(target: string): readonly Address[] {
  if (!target.startsWith(SCHEME)) throw bad(`a target begins with ${SCHEME}`);
  const addresses = target.slice(SCHEME.length).replace(/\/$/, '').split(',');
  for (const address of addresses) checkPort(address, ADDRESS.exec(address)?.[1] ?? '0');
  return [...new Set(addresses)];
}

/**
 * The origins of `http://host[:port][,host[:port] …]`, without duplicates; likewise for `https://`. Each address can
 * repeat the scheme. Undefined for any other scheme.
 *
 * @throws HoldfastError `HF_BAD_REQUEST`.
 */
export function parseGateways(target: string): readonly string[] | undefined {
  if (!/^https?:/.test(target)) return undefined;
  const scheme = target.startsWith('https') ? 'https://' : 'http://';
  const origins = target.split(',').map((address, i) => {
    const origin = i === 0 || address.startsWith(scheme) ? address : scheme + address;
    const match = GATEWAY.exec(origin);
    // Credentials, paths and queries are not supported. Ignoring them would hide a mistake.
    if (match === null) throw bad('gateways are http://host:port[,host:port …], or all https://');
    checkPort(origin, match[1] ?? '80');
    return origin.replace(/\/$/, '');
  });
  return [...new Set(origins)];
}

function checkPort(address: string, digits: string): void {
  const port = Number(digits);
  if (port < 1 || port > 65_535) throw bad(`"${address}" is not host:port`);
}

function bad(detail: string): HoldfastError {
  return new HoldfastError('HF_BAD_REQUEST', { detail });
}

import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';

type Address = ipaddr.IPv4 | ipaddr.IPv6;

const HOST_PATTERN = /^(\*|(\*\.)?([a-z\d_-]+\.)*[a-z][a-z\d_-]*)$/;
/** Everything else is unassigned or embeds an IPv4 address, which `ipaddr.js` can also call unicast. */
const GLOBAL_IPV6 = ipaddr.parseCIDR('2000::/3');
/** Azure serves the configuration of each virtual machine at this public address. */
const AZURE_PLATFORM = '168.63.129.16';

/** Whether the text is `*`, a host name, `*.` and a domain, an IP address or a network in CIDR notation. */
export function isAllowListEntry(entry: string): boolean {
  return HOST_PATTERN.test(entry) || parseNetwork(entry) !== undefined;
}

/**
 * Where webhooks may be sent. A listed network can be reached under any name, also over plain HTTP. A listed host can be reached
 * over HTTPS, at public addresses only: whoever controls its DNS records must not be able to direct requests to internal ones.
 */
export class AllowList {
  readonly #hosts: readonly string[];
  readonly #networks: readonly [Address, number][];

  /** @param entries see {@link isAllowListEntry} */
  constructor(entries: readonly string[]) {
    this.#hosts = entries.filter((entry) => HOST_PATTERN.test(entry));
    this.#networks = entries.map(parseNetwork).filter((network) => network !== undefined);
  }

  /** Whether a request for the URL may be sent to this IP address. */
  permits(url: URL, address: string): boolean {
    // An IPv4-mapped IPv6 address reaches the IPv4 address in it.
    const parsed = ipaddr.process(address);
    if (this.#networks.some((network) => network[0].kind() === parsed.kind() && parsed.match(network)))
      return true;
    return this.#permitsHost(url) && isPublic(parsed);
  }

  /** Whether any address could be permitted for a URL with a host name. */
  mayPermit(url: URL): boolean {
    return this.#networks.length > 0 || this.#permitsHost(url);
  }

  #permitsHost({ protocol, hostname }: URL): boolean {
    return (
      protocol === 'https:' &&
      this.#hosts.some((host) =>
        host.startsWith('*') ? hostname.endsWith(host.slice(1)) : hostname === host,
      )
    );
  }
}

function isPublic(address: Address): boolean {
  if (address.range() !== 'unicast') return false;
  return address.kind() === 'ipv4' ? address.toString() !== AZURE_PLATFORM : address.match(GLOBAL_IPV6);
}

function parseNetwork(entry: string): [Address, number] | undefined {
  // `ipaddr.js` alone would read `10/8` as `0.0.0.10/8`.
  const version = isIP(entry.split('/')[0]);
  const network = entry.includes('/') ? entry : `${entry}/${version === 4 ? 32 : 128}`;
  return version !== 0 && ipaddr.isValidCIDR(network) ? ipaddr.parseCIDR(network) : undefined;
}

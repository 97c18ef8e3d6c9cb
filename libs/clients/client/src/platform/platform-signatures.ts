/** The arguments of the functions that connect, and of the blocking client. */
import {
  codec,
  COMPARE,
  DELETE,
  delta,
  GET,
  INCREMENT,
  key,
  milliseconds as deadlineMs,
  SCAN,
  SET,
  value,
} from '../api/arguments/common-rules.ts';
import {
  boolean,
  callable,
  type Fields,
  implementing,
  object,
  optional,
  options,
  rule,
  string,
  unicode,
} from '../api/arguments/rules.ts';
import { throws } from '../api/arguments/signature.ts';
import type { ConnectOptions, TlsOptions } from './connect-options.ts';
import type { SyncConnectOptions } from './sync/sync-protocol.ts';

const CONNECTION: Fields<SyncConnectOptions> = {
  clusterId: rule(
    '32 hexadecimal digits',
    (given) => typeof given === 'string' && /^[0-9a-f]{32}$/i.test(given),
  ),
  token: unicode,
  tls: options<TlsOptions>({ ca: string, cert: string, key: string }),
  deadlineMs,
  agent: unicode,
};

export const CONNECT = throws({
  target: optional(string),
  options: options<ConnectOptions>({
    ...CONNECTION,
    token: rule(
      'a string or a function',
      (given) => typeof given === 'function' || (typeof given === 'string' && given.isWellFormed()),
    ),
    network: implementing('a Network', 'connect'),
    clock: implementing('a Clock', 'monotonicMs', 'schedule'),
    random: implementing('a Random', 'nextU32'),
    kernels: implementing('an object'),
    observer: implementing('an object'),
    versions: implementing('an object'),
    trace: callable,
    traceparent: callable,
    auditOrigin: callable,
    hedging: boolean,
    pipelining: boolean,
    zone: string,
    exactlyOnce: boolean,
    proxy: boolean,
  }),
});

export const CONNECT_SYNC = throws({ target: optional(string), options: options(CONNECTION) });

export const SYNC_CLIENT = {
  keyspace: throws({ name: unicode, codec: optional(codec) }),
};

const scan = throws({ options: options({ deadlineMs, ...SCAN }) });

export const SYNC_KEYSPACE = {
  with: throws({ codec }),
  get: throws({ key, options: options({ deadlineMs, ...GET }) }),
  set: throws({ key, value, options: options({ deadlineMs, ...SET }) }),
  delete: throws({ key, options: options({ deadlineMs, ...DELETE }) }),
  compareAndSet: throws({ key, value, options: object({ deadlineMs, ...COMPARE }) }),
  increment: throws({ key, delta: optional(delta), options: options({ deadlineMs, ...INCREMENT }) }),
  scanPage: scan,
  scan,
};

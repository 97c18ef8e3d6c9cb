import type { Command } from 'commander';
import {
  connectionOptions,
  type ConnectionOptions,
  findAdminUrl,
  resolveHttpTarget,
  type Target,
} from './connection.ts';
import type { HttpConnection } from './http-connection.ts';
import { UsageError } from './usage-error.ts';

const ADMIN_URL_DEFAULT = 'http://127.0.0.1:7800';

export interface AdminOptions extends ConnectionOptions {
  readonly admin?: string;
}

/** Adds the common options of commands that use the admin app. */
export function adminOptions(command: Command): Command {
  return connectionOptions(command)
    .option('--admin <url>', 'http(s)://host:port[,…] of admin apps (HOLDFAST_ADMIN)', ADMIN_URL_DEFAULT)
    .hook('preAction', () => {
      // The help shows the default, but the environment and the profile precede it.
      if (command.getOptionValueSource('admin') === 'default') command.setOptionValue('admin', undefined);
    });
}

/** @throws UsageError for a named profile without that address: the default one may belong to another cluster. */
export function resolveAdminTarget(options: AdminOptions): Target {
  const url = findAdminUrl(options, process.env);
  if (url === undefined && options.profile !== undefined)
    throw new UsageError(`the profile ${options.profile} has no admin_url: add it, or pass --admin`);
  return resolveHttpTarget({ ...options, url: url ?? ADMIN_URL_DEFAULT });
}

/** Connects to the admin app with the token of the command line. The caller must dispose of the connection. */
export async function openAdmin(options: AdminOptions): Promise<HttpConnection> {
  // Loaded on demand, because `status` and `backup` mostly do without it.
  const http = await import('./http-connection.ts');
  return new http.HttpConnection(resolveAdminTarget(options), 'the admin app');
}

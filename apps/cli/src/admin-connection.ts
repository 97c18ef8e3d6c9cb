import type { Command } from 'commander';
import { connectionOptions, type ConnectionOptions, resolveHttpTarget } from './connection.ts';
import type { HttpConnection } from './http-connection.ts';

export const ADMIN_URL_DEFAULT = 'http://127.0.0.1:7800';

export interface AdminOptions extends ConnectionOptions {
  readonly admin: string;
}

/** Adds the common options of commands that use the admin app. */
export function adminOptions(command: Command): Command {
  const fromEnvironment = process.env['HOLDFAST_ADMIN'] ?? '';
  return connectionOptions(command).option(
    '--admin <url>',
    'http(s)://host:port[,…] of admin apps (HOLDFAST_ADMIN)',
    fromEnvironment === '' ? ADMIN_URL_DEFAULT : fromEnvironment,
  );
}

/** Connects to the admin app with the token of the command line. The caller must dispose of the connection. */
export async function openAdmin(options: AdminOptions): Promise<HttpConnection> {
  // Loaded on demand, because `status` and `backup` mostly do without it.
  const http = await import('./http-connection.ts');
  return new http.HttpConnection(resolveHttpTarget({ ...options, url: options.admin }), 'the admin app');
}

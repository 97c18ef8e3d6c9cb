import { cliLine, curlLine, type ShellLines } from '../parts/shell-lines.ts';
import type { NewValue } from './gateway.ts';
import type { KeyName } from './key-name.ts';

/** The address of a key for shell commands. */
interface Place {
  readonly gateway: string;
  readonly keyspace: string;
  readonly key: KeyName;
}

/** Letters, digits and slashes can be used in a path directly. Other keys are sent as base64url. */
function buildPath({ keyspace, key: { text, base64url } }: Place): string {
  const isPlain = text !== undefined && /^[\w~-][\w.~-]*(\/[\w~-][\w.~-]*)*$/.test(text);
  const name = isPlain ? text : `${base64url}?key_encoding=base64url`;
  return `/v1/keyspaces/${encodeURIComponent(keyspace)}/keys/${name}`;
}

function inKeyspace(keyspace: string): readonly string[] {
  return keyspace === 'default' ? [] : ['--keyspace', keyspace];
}

function ifMatch(revision: string | undefined): Readonly<Record<string, string>> {
  return revision === undefined ? {} : { 'If-Match': `"${revision}"` };
}

function ifOption(revision: string | undefined): readonly string[] {
  return revision === undefined ? [] : ['--if-revision', revision];
}

export function readLines(place: Place): ShellLines {
  const { gateway, keyspace, key } = place;
  return {
    curl: curlLine(gateway, { path: buildPath(place) }),
    cli: cliLine('get', key.text ?? key.base64url, ...inKeyspace(keyspace)),
  };
}

export function writeLines(place: Place, { text, contentType, ttl, ifRevision }: NewValue): ShellLines {
  const { gateway, keyspace, key } = place;
  const headers = {
    'Content-Type': contentType,
    ...ifMatch(ifRevision),
    ...(ttl === '' ? {} : { 'Holdfast-TTL': ttl }),
  };
  const condition = [...ifOption(ifRevision), ...(ttl === '' ? [] : ['--ttl', ttl])];
  const words = ['put', key.text ?? '', text, '--content-type', contentType, ...condition];
  return {
    curl: curlLine(gateway, { method: 'PUT', path: buildPath(place), headers, body: text }),
    cli: cliLine(...words, ...inKeyspace(keyspace)),
  };
}

export function deleteLines(place: Place, ifRevision: string | undefined): ShellLines {
  const { gateway, keyspace, key } = place;
  return {
    curl: curlLine(gateway, {
      method: 'DELETE',
      path: buildPath(place),
      headers: ifMatch(ifRevision),
    }),
    cli: cliLine('del', key.text ?? '', ...ifOption(ifRevision), ...inKeyspace(keyspace)),
  };
}

export function listLines(gateway: string, keyspace: string, prefix: string): ShellLines {
  const query = new URLSearchParams({ prefix });
  return {
    curl: curlLine(gateway, { path: `/v1/keyspaces/${encodeURIComponent(keyspace)}/keys?${query}` }),
    cli: cliLine('scan', ...(prefix === '' ? [] : [prefix]), ...inKeyspace(keyspace)),
  };
}

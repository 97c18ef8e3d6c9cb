import { cliLine, curlLine, type ShellLines } from '../parts/shell-lines.ts';
import type { KeyName } from './key-name.ts';
import { type NewValue, type Replaced, replacedHeaders } from './new-value.ts';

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

function ifOption(revision: string | undefined): readonly string[] {
  return revision === undefined ? [] : ['--if-revision', revision];
}

/** Whether the CLI takes this as it is. It has no notation for binary keys, and reads a leading hyphen as an option. */
function isArgument(text: string | undefined): text is string {
  return text !== undefined && !text.startsWith('-') && !text.includes('\0');
}

export function readLines(place: Place): ShellLines {
  const { gateway, keyspace, key } = place;
  return {
    curl: curlLine(gateway, { path: buildPath(place) }),
    ...(isArgument(key.text) && { cli: cliLine('get', key.text, ...inKeyspace(keyspace)) }),
  };
}

export function writeLines(place: Place, value: NewValue): ShellLines {
  const { text, contentType, ttl, ifRevision, context } = value;
  const { gateway, keyspace, key } = place;
  const headers = {
    'Content-Type': contentType,
    ...replacedHeaders(value),
    ...(ttl === '' ? {} : { 'Holdfast-TTL': ttl }),
  };
  const condition = [...ifOption(ifRevision), ...(ttl === '' ? [] : ['--ttl', ttl])];
  const words = ['put', key.text ?? '', text, '--content-type', contentType, ...condition];
  return {
    curl: curlLine(gateway, { method: 'PUT', path: buildPath(place), headers, body: text }),
    // `holdfast put` takes only a duration as the TTL, and no context.
    ...(!['keep', 'never'].includes(ttl) &&
      isArgument(key.text) &&
      isArgument(text) &&
      context === undefined && { cli: cliLine(...words, ...inKeyspace(keyspace)) }),
  };
}

export function deleteLines(place: Place, replaced: Replaced): ShellLines {
  const { ifRevision, context } = replaced;
  const { gateway, keyspace, key } = place;
  return {
    curl: curlLine(gateway, {
      method: 'DELETE',
      path: buildPath(place),
      headers: replacedHeaders(replaced),
    }),
    ...(context === undefined &&
      isArgument(key.text) && {
        cli: cliLine('del', key.text, ...ifOption(ifRevision), ...inKeyspace(keyspace)),
      }),
  };
}

export function listLines(gateway: string, keyspace: string, prefix: string): ShellLines {
  const query = new URLSearchParams({ prefix });
  return {
    curl: curlLine(gateway, { path: `/v1/keyspaces/${encodeURIComponent(keyspace)}/keys?${query}` }),
    ...(isArgument(prefix) && {
      cli: cliLine('scan', ...(prefix === '' ? [] : [prefix]), ...inKeyspace(keyspace)),
    }),
  };
}

import { quoteForShell } from '@holdfast/io';

/** Shell commands for an action. They read the token from the environment, so it is never displayed. */
export interface ShellLines {
  readonly curl: string;
  readonly cli?: string;
}

interface HttpRequest {
  readonly method?: string;
  /** A path of the API: `/v1/keyspaces`. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
}

/** @param gateway its address, `http://127.0.0.1:7700` */
export function curlLine(gateway: string, { method = 'GET', path, headers = {}, body }: HttpRequest): string {
  const parts = ['curl', '-H', '"Authorization: Bearer $HOLDFAST_TOKEN"'];
  if (method !== 'GET' && !(method === 'POST' && body !== undefined)) parts.push('-X', method);
  parts.push(quoteForShell(`${gateway}${path}`));
  for (const [name, value] of Object.entries(headers)) parts.push('-H', quoteForShell(`${name}: ${value}`));
  // No argument can have a zero byte.
  if (body?.includes('\0') === true) {
    const escaped = body.replaceAll('\\', '\\\\').replaceAll('\0', '\\0000');
    return ['printf %b', quoteForShell(escaped), '|', ...parts, '--data-binary @-'].join(' ');
  }
  // With `--data-binary`, a body that begins with `@` would name a local file to upload.
  if (body !== undefined) parts.push('--data-raw', quoteForShell(body));
  return parts.join(' ');
}

export function cliLine(...words: readonly string[]): string {
  return ['holdfast', ...words.map(quoteForShell)].join(' ');
}

/** Shell commands for an action. They read the token from the environment, so it is never displayed. */
export interface ShellLines {
  readonly curl: string;
  readonly cli?: string;
}

/** Quotes a word for POSIX shells. */
export function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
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
  parts.push(quoted(`${gateway}${path}`));
  for (const [name, value] of Object.entries(headers)) parts.push('-H', quoted(`${name}: ${value}`));
  // With `--data-binary`, a body that begins with `@` would name a local file to upload.
  if (body !== undefined) parts.push('--data-raw', quoted(body));
  return parts.join(' ');
}

export function cliLine(...words: readonly string[]): string {
  return ['holdfast', ...words.map(quoted)].join(' ');
}

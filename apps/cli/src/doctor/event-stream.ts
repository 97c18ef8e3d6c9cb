import { splitLines } from '../rows/split-lines.ts';

/** One event of a stream (HTML, section 9.2). */
export interface ServerEvent {
  readonly type: string;
  readonly data: string;
}

/** The events of a `text/event-stream`, without comments. */
export async function* readEvents(input: AsyncIterable<Uint8Array>): AsyncGenerator<ServerEvent> {
  let type = 'message';
  let data: string[] = [];
  for await (const line of splitLines(input)) {
    if (line === '') {
      if (data.length > 0) yield { type, data: data.join('\n') };
      type = 'message';
      data = [];
      continue;
    }
    const colon = line.indexOf(':');
    const [name, text] =
      colon < 0 ? [line, ''] : [line.slice(0, colon), line.slice(colon + 1).replace(/^ /, '')];
    if (name === 'event') type = text;
    else if (name === 'data') data.push(text);
  }
}

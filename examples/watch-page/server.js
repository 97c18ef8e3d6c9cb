/**
 * A page that shows the keys below `board/` and follows their changes. The token stays here.
 *
 * ```
 * export HOLDFAST_URL=http://127.0.0.1:7700 HOLDFAST_TOKEN=$(cat .holdfast/data/development-key)
 * node examples/watch-page/server.js
 * holdfast put board/lunch 'at noon'
 * ```
 */
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { env } from 'node:process';
import { text } from '@holdfast/client';
import { connect } from '@holdfast/client/node';

const PREFIX = 'board/';

const db = await connect();
const board = db.keyspace('default', text);
const page = await readFile(join(import.meta.dirname, 'index.html'));

/** Sends the present notes, then every change of them. */
async function follow(response, signal) {
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  const send = (name, value) => response.write(`data: ${JSON.stringify({ name, value })}\n\n`);
  const notes = board.scan({ prefix: PREFIX });
  for await (const row of notes) send(row.key.slice(PREFIX.length), row.value);
  // The revision of the scan is recent, however old its rows are, and also when there are none.
  for await (const event of board.watch({ prefix: PREFIX, from: notes.revision, signal })) {
    if (event.type !== 'progress') send(event.key.slice(PREFIX.length), event.value ?? null);
  }
}

const server = createServer((request, response) => {
  if (request.url !== '/changes') {
    response.setHeader('content-type', 'text/html; charset=utf-8').end(page);
    return;
  }
  const ended = new AbortController();
  response.once('close', () => ended.abort());
  // The page connects again by itself.
  follow(response, ended.signal).catch(() => response.end());
});
server.listen(Number(env.PORT ?? 8080), '127.0.0.1', () => {
  console.log(`http://127.0.0.1:${server.address().port}`);
});

#!/usr/bin/env bash
# DynamoDB: a configured clock offset lasts for one request.
#
# `systemClockOffset` of @aws-sdk/client-dynamodb 3.1189.0 shifts the time with which requests are signed. The SDK replaces it with
# what the Date field of a response suggests, even if that response was a success. So behind a proxy whose clock differs from that of
# the server, only the first request is signed as configured. Seen: offsets of 60 and 0 minutes.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init --yes >/dev/null
npm install --no-audit --no-fund --ignore-scripts --save-exact --loglevel=error @aws-sdk/client-dynamodb@3.1189.0 >/dev/null
cat >check.mjs <<'PROGRAM'
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { DynamoDB } from '@aws-sdk/client-dynamodb';

const offsets = [];
const server = createServer((request, response) => {
  const signed = request.headers['x-amz-date'].replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:');
  offsets.push(Math.abs(Math.round((Date.parse(signed) - Date.now()) / 60_000)));
  response.end('{"TableNames":[]}');
}).listen(0, '127.0.0.1');
await once(server, 'listening');
const client = new DynamoDB({
  endpoint: `http://127.0.0.1:${server.address().port}`,
  region: 'us-east-1',
  credentials: { accessKeyId: 'example', secretAccessKey: 'example' },
  systemClockOffset: 3_600_000,
});
await client.listTables();
await client.listTables();
client.destroy();
server.close();
console.log('minutes by which the two signatures are shifted:', offsets);
assert.deepEqual(offsets, [60, 0]);
PROGRAM
node check.mjs

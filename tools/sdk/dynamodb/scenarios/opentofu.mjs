// Two runs of OpenTofu compete for the lock of their state. The state itself is in a stand-in for S3.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';

const cwd = mkdtempSync('opentofu-');
const run = (program, line) => promisify(execFile)(program, line.split(' '), { cwd });
const events = new EventEmitter();
let state;
async function serve(request, response) {
  if (request.url.includes('list-type')) return void response.end('<ListBucketResult></ListBucketResult>');
  if (request.method === 'PUT') {
    const body = await buffer(request);
    // The writer holds the lock at this moment.
    if (events.emit('writing')) await once(events, 'continue');
    state = body;
  }
  response
    .writeHead(state === undefined ? 404 : 200)
    .end(request.method === 'PUT' ? '' : (state ?? '<Error><Code>NoSuchKey</Code></Error>'));
}
const s3 = createServer((request, response) => void serve(request, response));
await once(s3.listen(0, '127.0.0.1'), 'listening');
writeFileSync(
  `${cwd}/main.tf`,
  `terraform {
    backend "s3" {
      bucket = "states"
      key = "state"
      dynamodb_table = "state-locks"
      endpoints = { s3 = "http://127.0.0.1:${s3.address().port}" }
      use_path_style = true
      skip_credentials_validation = true
      skip_requesting_account_id = true
      skip_s3_checksum = true
    }
  }
  output "answer" { value = 42 }`,
);
try {
  const key =
    '--key-schema AttributeName=LockID,KeyType=HASH --attribute-definitions AttributeName=LockID,AttributeType=S';
  await run('aws', `dynamodb create-table --table-name state-locks --billing-mode PAY_PER_REQUEST ${key}`);
  await run('tofu', 'init');
  const writing = once(events, 'writing');
  const applying = run('tofu', 'apply -auto-approve');
  await Promise.race([writing, applying]);
  await assert.rejects(run('tofu', 'plan'), /Error acquiring the state lock/);
  events.emit('continue');
  await applying;
  assert.match((await run('tofu', 'plan')).stdout, /No changes/);
} finally {
  s3.close().closeAllConnections();
}

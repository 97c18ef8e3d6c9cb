import { expect, it } from 'vitest';
import { ClusterError } from '../cluster-error.ts';
import { copyListing } from './copy-listing.ts';

const DOCUMENT = '"content_type":"application/json","value":';
const FIRST = `{"key":"a","revision":1,${DOCUMENT}1}\n{"key_base64url":"_w","revision":2,${DOCUMENT}2}\n`;
const END = '{"end":{"count":1,"revision":7}}\n';

it.each([
  ['fails', new ClusterError({ status: 503 })],
  ['lacks its end', `{"key":"b","revision":3,${DOCUMENT}3}\n`],
  ['has a lease', `{"key":"b","revision":3,"lease":5,${DOCUMENT}3}\n${END}`],
  ['has bytes', `{"key":"b","revision":3,"base64":""}\n${END}`],
])('stops before a page that %s, and names the last key and the revision', async (_, second) => {
  const pages = [`${FIRST}{"end":{"count":2,"revision":7,"cursor":"c"}}\n`, second];
  const request = (): Promise<{ headers: {}; body: Buffer }> => {
    const page = pages.shift() ?? '';
    return page instanceof Error
      ? Promise.reject(page)
      : Promise.resolve({ headers: {}, body: Buffer.from(page) });
  };
  let written = '';
  const stop = await copyListing({ request }, { keyspace: 't' }, (lines) => (written += lines.toString()));
  expect([written, stop]).toEqual([FIRST, { key: Buffer.of(0xff), revision: 7 }]);
});

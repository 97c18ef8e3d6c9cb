/**
 * Adds to a counter while the cluster fails. Prints `begun`, then the number of acknowledged additions, of errors, and the
 * counter.
 *
 * Arguments: the URL of the database, the number of additions, and how many are sent at the same time.
 */
import process from 'node:process';

const [url, count, clients = '8'] = process.argv.slice(2);
const { openKv } = 'Deno' in globalThis ? globalThis.Deno : await import('@deno/kv');
const kv = await openKv(url);

let [left, added, failed] = [Number(count), 0, 0];
const add = async () => {
  while (left-- > 0) {
    try {
      const { ok } = await kv.atomic().sum(['counter'], 1n).commit();
      if (ok) added++;
    } catch (error) {
      console.error(error);
      failed++;
    }
    if (added === Number(clients)) console.log('begun');
  }
};
await Promise.all(Array.from({ length: Number(clients) }, add));
const { value } = await kv.get(['counter']);
console.log(`${added} added, ${failed} failed, ${value.value} counted`);
kv.close();

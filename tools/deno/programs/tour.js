/**
 * Everything that the documentation of Deno KV shows, by the client of Deno or of `@deno/kv`. Prints one line for each part:
 * `ok` or the error, and its name.
 *
 * Arguments: the URL of the database.
 */
import assert from 'node:assert/strict';
import process from 'node:process';

const [url] = process.argv.slice(2);
const isDeno = 'Deno' in globalThis;
const { openKv, KvU64 } = isDeno
  ? globalThis.Deno
  : await import('@deno/kv').then((library) => ({
      openKv: (target) => library.openKv(target),
      KvU64: undefined,
    }));
const kv = await openKv(url);

const all = async (entries) => {
  const found = [];
  for await (const entry of entries) found.push(entry);
  return found;
};
const keysOf = async (entries) => (await all(entries)).map(({ key }) => key);
const valueOf = async (key) => (await kv.get(key)).value;
/** `Deno.KvU64`, or what `@deno/kv` has instead. */
const integerOf = async (key) => (await valueOf(key)).value;
const clear = async () => {
  const keys = await keysOf(kv.list({ prefix: [] }, { batchSize: 500 }));
  for (let i = 0; i < keys.length; i += 500) {
    const write = kv.atomic();
    for (const key of keys.slice(i, i + 500)) write.delete(key);
    await write.commit();
  }
};

const parts = {
  async 'get, set and delete'() {
    const ada = { name: 'Ada', born: 1815, tags: ['maths', 'é€𝄞'], nested: { nothing: null, yes: true } };
    const written = await kv.set(['users', 'ada'], ada);
    assert.equal(written.ok, true);
    assert.match(written.versionstamp, /^[0-9a-f]{20}$/);
    const read = await kv.get(['users', 'ada']);
    assert.deepEqual(read, { key: ['users', 'ada'], value: ada, versionstamp: written.versionstamp });
    await kv.delete(['users', 'ada']);
    assert.deepEqual(await kv.get(['users', 'ada']), {
      key: ['users', 'ada'],
      value: null,
      versionstamp: null,
    });
    await kv.delete(['users', 'ada']);
  },

  async 'values of all types'() {
    const cycle = { name: 'cycle' };
    cycle.self = cycle;
    const values = [
      null,
      undefined,
      true,
      0,
      -0,
      -1.5,
      Number.NaN,
      Number.POSITIVE_INFINITY,
      2 ** 53,
      '',
      'words',
      'x'.repeat(30_000),
      -(2n ** 70n),
      [1, [2, [3]]],
      { 7: 'seven', a: undefined },
      new Date(1_000_000),
      new Map([['a', new Set([1])]]),
      /x+/gi,
      new Uint8Array([0, 1, 255]),
    ];
    await Promise.all(values.map((value, i) => kv.set(['value', i], value)));
    const found = await all(kv.list({ prefix: ['value'] }));
    for (const [i, value] of values.entries()) assert.deepEqual(found[i].value, value);
    await kv.set(['cycle'], cycle);
    const back = await valueOf(['cycle']);
    assert.equal(back.self, back);
  },

  async 'the order of keys'() {
    const keys = [
      [new Uint8Array([1])],
      [''],
      ['a'],
      ['a', 'b'],
      ['a', 1],
      ['a\0'],
      ['b'],
      [-1.5],
      [0],
      [1],
      [1, 'x'],
      [false],
      [true],
    ];
    await Promise.all(keys.toReversed().map((key) => kv.set(key, 1)));
    assert.deepEqual(await keysOf(kv.list({ prefix: [] })), keys);
    // Integers of any size have their own place before numbers.
    for (const part of [3n, -3n, 2n ** 80n]) await kv.set(['n', part], 1);
    assert.deepEqual(await keysOf(kv.list({ prefix: ['n'] })), [
      ['n', -3n],
      ['n', 3n],
      ['n', 2n ** 80n],
    ]);
  },

  async getMany() {
    await kv.set(['a'], 1);
    await kv.set(['b'], 2);
    const entries = await kv.getMany([['a'], ['none'], ['b'], ['a']]);
    assert.deepEqual(
      entries.map(({ value }) => value),
      [1, null, 2, 1],
    );
    assert.deepEqual(await kv.getMany([]), []);
  },

  async lists() {
    const names = Array.from({ length: 250 }, (_, i) => String(i).padStart(3, '0'));
    for (let i = 0; i < names.length; i += 50) {
      const write = kv.atomic();
      for (const name of names.slice(i, i + 50)) write.set(['l', name], name);
      assert.equal((await write.commit()).ok, true);
    }
    await kv.set(['l'], 'not below the prefix');
    await kv.set(['m'], 'after it');
    const listed = async (selector, options) =>
      (await all(kv.list(selector, options))).map(({ value }) => value);
    assert.deepEqual(await listed({ prefix: ['l'] }), names);
    assert.deepEqual(await listed({ prefix: ['l'] }, { batchSize: 7 }), names);
    assert.deepEqual(await listed({ prefix: ['l'] }, { limit: 3 }), names.slice(0, 3));
    assert.deepEqual(await listed({ prefix: ['l'], start: ['l', '248'] }), names.slice(248));
    assert.deepEqual(await listed({ prefix: ['l'], end: ['l', '002'] }), names.slice(0, 2));
    assert.deepEqual(await listed({ start: ['l', '100'], end: ['l', '102'] }), ['100', '101']);
    // `@deno/kv` 0.14.0 does not end every eventual list.
    const eventual = await listed({ prefix: ['l'] }, { consistency: 'eventual', limit: 2 });
    assert.deepEqual(eventual, names.slice(0, 2));
    // `@deno/kv` also returns the entry of the prefix itself.
    const reversed = await listed({ prefix: ['l'] }, { reverse: true, batchSize: 100 });
    assert.deepEqual(reversed.slice(0, 250), names.toReversed());
    const pages = kv.list({ prefix: ['l'] }, { limit: 2 });
    await all(pages);
    assert.deepEqual(await listed({ prefix: ['l'] }, { limit: 2, cursor: pages.cursor }), ['002', '003']);
  },

  async 'atomic operations with checks'() {
    const first = await kv
      .atomic()
      .check({ key: ['lock'], versionstamp: null })
      .set(['lock'], 'mine')
      .commit();
    assert.equal(first.ok, true);
    const second = await kv
      .atomic()
      .check({ key: ['lock'], versionstamp: null })
      .set(['lock'], 'yours')
      .commit();
    assert.equal(second.ok, false);
    const next = await kv
      .atomic()
      .check({ key: ['lock'], versionstamp: first.versionstamp })
      .set(['lock'], 'again')
      .set(['log', 1], 'x')
      .delete(['log', 0])
      .commit();
    assert.ok(next.ok && next.versionstamp > first.versionstamp);
    assert.equal((await kv.get(['log', 1])).versionstamp, next.versionstamp);
    assert.equal(
      (
        await kv
          .atomic()
          .check(await kv.get(['lock']))
          .commit()
      ).ok,
      true,
    );
    const empty = await kv.atomic().commit();
    assert.ok(empty.ok && empty.versionstamp > next.versionstamp);
  },

  async 'sum, min and max'() {
    await kv.atomic().sum(['visits'], 5n).commit();
    await kv.atomic().sum(['visits'], 3n).commit();
    assert.equal(await integerOf(['visits']), 8n);
    await kv.atomic().max(['visits'], 100n).max(['visits'], 7n).commit();
    assert.equal(await integerOf(['visits']), 100n);
    await kv
      .atomic()
      .min(['visits'], 9n)
      .sum(['visits'], 2n ** 64n - 1n)
      .commit();
    assert.equal(await integerOf(['visits']), 8n);
    await Promise.all(Array.from({ length: 50 }, () => kv.atomic().sum(['visits'], 1n).commit()));
    assert.equal(await integerOf(['visits']), 58n);
    await kv.set(['words'], 'five');
    await assert.rejects(kv.atomic().set(['other'], 1).sum(['words'], 1n).commit(), /KvU64|number/);
    assert.equal(await valueOf(['other']), null);
  },

  async 'several changes of one key'() {
    await kv.atomic().set(['k'], 1).delete(['k']).sum(['k'], 2n).sum(['k'], 3n).commit();
    assert.equal(await integerOf(['k']), 5n);
  },

  async expiry() {
    await kv.set(['session'], 1, { expireIn: 1500 });
    assert.equal(await valueOf(['session']), 1);
    await kv.set(['kept'], 1, { expireIn: 60_000 });
    for (let tries = 0; (await valueOf(['session'])) !== null; tries++) {
      assert.ok(tries < 100, 'the value never expires');
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    assert.equal(await valueOf(['kept']), 1);
  },

  async 'a secondary index'() {
    const insert = async (user) => {
      const [byId, byEmail] = [
        ['users', user.id],
        ['users_by_email', user.email],
      ];
      const { ok } = await kv
        .atomic()
        .check({ key: byId, versionstamp: null })
        .check({ key: byEmail, versionstamp: null })
        .set(byId, user)
        .set(byEmail, user.id)
        .commit();
      return ok;
    };
    assert.equal(await insert({ id: 1, email: 'ada@example.com' }), true);
    assert.equal(await insert({ id: 2, email: 'ada@example.com' }), false);
    const id = await valueOf(['users_by_email', 'ada@example.com']);
    assert.deepEqual(await valueOf(['users', id]), { id: 1, email: 'ada@example.com' });
  },

  async 'transfers between accounts'() {
    await kv.set(['account', 'a'], 100);
    await kv.set(['account', 'b'], 100);
    const transfer = async (from, to, amount) => {
      for (let ok = false; !ok;) {
        const [source, target] = await kv.getMany([
          ['account', from],
          ['account', to],
        ]);
        const write = kv.atomic().check(source).check(target);
        write.set(source.key, source.value - amount).set(target.key, target.value + amount);
        ({ ok } = await write.commit());
      }
    };
    await Promise.all(
      Array.from({ length: 10 }, (_, i) => transfer(i % 2 ? 'a' : 'b', i % 2 ? 'b' : 'a', i)),
    );
    assert.deepEqual([await valueOf(['account', 'a']), await valueOf(['account', 'b'])], [95, 105]);
  },

  async 'large writes'() {
    const write = kv.atomic();
    for (let i = 0; i < 1000; i++) write.set(['large', i], i);
    assert.equal((await write.commit()).ok, true);
    assert.equal((await keysOf(kv.list({ prefix: ['large'] }, { batchSize: 500 }))).length, 1000);
    await kv.set(['x'.repeat(2000)], new Uint8Array(65_000));
    await assert.rejects(kv.set(['x'.repeat(5000)], 1));
    await assert.rejects(kv.set(['k'], new Uint8Array(2 ** 21)));
  },

  async watches() {
    await kv.set(['w', 2], 'two');
    const reader = kv
      .watch(
        [
          ['w', 1],
          ['w', 2],
        ],
        { raw: true },
      )
      .getReader();
    const next = async () => {
      const { value } = await reader.read();
      return value.map((entry) => entry.value);
    };
    /** Changes can arrive together. */
    const until = async (wanted) => {
      for (let tries = 0; tries < 10; tries++) {
        const seen = await next();
        if (JSON.stringify(seen) === JSON.stringify(wanted)) return;
      }
      assert.fail(`no ${JSON.stringify(wanted)}`);
    };
    await until([null, 'two']);
    await kv.set(['w', 1], 'one');
    await until(['one', 'two']);
    await kv.atomic().delete(['w', 1]).set(['w', 2], 2).commit();
    await until([null, 2]);
    await reader.cancel();
  },
};

if (isDeno) {
  parts['keys with the versionstamp of their commit'] = async () => {
    const stamps = [];
    for (let i = 0; i < 5; i++) {
      const { versionstamp } = await kv.atomic().set(['log', kv.commitVersionstamp()], i).commit();
      stamps.push(versionstamp);
    }
    const log = await all(kv.list({ prefix: ['log'] }));
    assert.deepEqual(
      log.map(({ key, value, versionstamp }) => [key[1], versionstamp, value]),
      stamps.map((stamp, i) => [stamp, stamp, i]),
    );
  };
  parts['sums of numbers and integers'] = async () => {
    const sum = (key, value) => kv.atomic().mutate({ type: 'sum', key, value }).commit();
    await kv.set(['n'], 0.5);
    await sum(['n'], 2);
    assert.equal(await valueOf(['n']), 2.5);
    await sum(['i'], 2n ** 70n);
    await sum(['i'], -1n);
    assert.equal(await valueOf(['i']), 2n ** 70n - 1n);
    await assert.rejects(sum(['n'], 1n));
    await assert.rejects(sum(['n'], 'x'));
    await kv.set(['u'], new KvU64(1n));
    assert.ok((await valueOf(['u'])) instanceof KvU64);
  };
} else {
  parts['queues are refused'] = async () => {
    await assert.rejects(kv.enqueue('message'), /queues are not supported/);
  };
}

await clear();
for (const [name, run] of Object.entries(parts)) {
  try {
    await run();
    await clear();
    console.log(`ok: ${name}`);
  } catch (error) {
    console.log(`${String(error.stack).replaceAll('\n', ' ')}: ${name}`);
  }
}
kv.close();

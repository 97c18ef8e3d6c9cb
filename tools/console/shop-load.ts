import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@holdfast/client/node';

const CITIES = ['Bern', 'Basel', 'Bonn', 'Oslo', 'Lyon', 'Turin'];
const CUSTOMERS = 400;
const CLERKS = 10;
const PRODUCTS = 1200;
const GOODS = [
  'Notebook',
  'Fountain pen',
  'Desk lamp',
  'Ink bottle',
  'Pencil case',
  'Sketchbook',
  'Letter tray',
];
const COLOURS = ['black', 'navy', 'olive', 'red', 'sand'];
const PRODUCT_SCHEMA = {
  type: 'object',
  required: ['sku', 'name', 'price'],
  properties: {
    sku: { type: 'string' },
    name: { type: 'string', minLength: 1 },
    status: { enum: ['active', 'draft', 'retired'] },
    price: { type: 'number', minimum: 0 },
    stock: { type: 'integer', minimum: 0 },
    featured: { type: 'boolean' },
    tags: { type: 'array', items: { type: 'string' } },
    added: { type: 'string', format: 'date-time' },
  },
};

function createProduct(i: number) {
  const colour = COLOURS[i % COLOURS.length];
  return {
    sku: `P-${number(i)}`,
    name: `${GOODS[i % GOODS.length]}, ${colour}`,
    status: i % 11 === 3 ? 'draft' : i % 13 === 7 ? 'retired' : 'active',
    price: (390 + ((i * 7919) % 9000)) / 100,
    stock: (i * 37) % 240,
    featured: i % 6 === 0,
    tags: i % 3 === 0 ? [colour, 'gift'] : [colour],
    added: new Date(Date.UTC(2026, 0, 5, 9) + i * 21_660_000).toISOString().replace('.000', ''),
  };
}

/** Further products, as a file to import. The price of the last one violates the schema. */
export function createProductCsv(): string {
  const products = Array.from({ length: 300 }, (_, i) => createProduct(PRODUCTS + i));
  const lines = products.map(({ sku, name, price, stock, featured, added }) =>
    [sku, `"${name}"`, price, stock, featured, added].join(),
  );
  return ['sku,name,price,stock,featured,added', ...lines, 'P-9999,Voucher,-10,0,false,'].join('\n');
}

/** The load of a small shop: orders, sessions that expire, and one flag that every request reads. */
export class ShopLoad {
  readonly #url: string;
  readonly #token: string;
  #isOver = false;
  #orders = 0;
  #clerks: Promise<unknown> = Promise.resolve();

  /** @param url of a gateway */
  constructor(url: string, token: string) {
    this.#url = url;
    this.#token = token;
  }

  /** Makes the keyspaces `shop` and `products`, their rows and indexes, a feed, a queue, a lock and an API key, and begins to work. */
  async start(): Promise<void> {
    await this.#ask('POST', '/v1/keyspaces', { name: 'shop' });
    await this.#ask('PUT', '/v1/keyspaces/shop/indexes/by-city', { fields: ['city', 'total'] });
    await this.#ask('PUT', '/v1/keyspaces/shop/indexes/unique-name', {
      fields: ['name'],
      unique: true,
      where: 'since > 2000',
    });
    await this.#ask('POST', '/v1/keyspaces/shop/queues/receipts:enqueue', {
      messages: [{ body: { order: 42 } }],
    });
    await this.#ask('POST', '/v1/keyspaces/shop/locks/stocktaking:acquire', {
      ttl_ms: 600_000,
      value: 'worker-1',
    });
    await this.#ask('POST', '/v1/api-keys', {
      name: 'checkout',
      tenant: 'shop',
      grants: [{ role: 'write', keyspace: 'shop' }],
    });
    await using db = await connect(this.#url, { token: this.#token });
    await this.#ask('POST', '/v1/keyspaces', { name: 'products' });
    await this.#ask('PUT', '/v1/keyspaces/products/schema', PRODUCT_SCHEMA);
    await this.#ask('PUT', '/v1/keyspaces/products/indexes/by-price', { fields: ['price'] });
    const products = Array.from({ length: PRODUCTS }, (_, i) => createProduct(i));
    await db.keyspace('products').setMany(products.map((product) => [product.sku, product] as const));
    await this.#ask('PUT', '/v1/keyspaces/shop/feeds/flags', { queue: 'flag-changes', prefix: 'flags/' });
    const shop = db.keyspace('shop');
    for (let i = 0; i < CUSTOMERS; i++) {
      await shop.set(`customers/${number(i)}`, {
        name: `Customer ${i}`,
        city: CITIES[i % CITIES.length],
        since: 2019 + (i % 7),
      });
    }
    await shop.set('flags/checkout', { payment: true, express: false, fee: 2.5 });
    this.#clerks = Promise.all(Array.from({ length: CLERKS }, (_, i) => this.#work(i)));
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#clerks;
  }

  async #work(clerk: number): Promise<void> {
    await using db = await connect(this.#url, { token: this.#token });
    const shop = db.keyspace('shop');
    while (!this.#isOver) {
      // Business comes and goes.
      const pauseMs = 14 + 9 * Math.sin(Date.now() / 9000 + clerk / 7);
      const customer = Math.floor(CUSTOMERS * Math.random() ** 2);
      const key = `customers/${number(customer)}`;
      try {
        await Promise.all([shop.get('flags/checkout'), shop.get('flags/checkout'), shop.get(key)]);
        if (Math.random() < 0.45) await this.#order(shop, customer);
        if (Math.random() < 0.3)
          await shop.set(`sessions/${number(customer)}`, { cart: [] }, { ttlMs: 1_200_000 });
      } catch {
        // Requests may fail while a leader is away: that is what the console shows.
      }
      await sleep(pauseMs);
    }
  }

  #order(
    shop: Pick<ReturnType<Awaited<ReturnType<typeof connect>>['keyspace']>, 'set'>,
    customer: number,
  ): Promise<unknown> {
    const total = Math.round(100 + 9900 * Math.random()) / 100;
    const city = CITIES[customer % CITIES.length];
    return shop.set(`orders/2026/${number(this.#orders++, 6)}`, {
      customer,
      city,
      total,
      items: 1 + (customer % 5),
    });
  }

  async #ask(method: string, path: string, body: object): Promise<void> {
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': 'application/json' };
    const answer = await fetch(`${this.#url}${path}`, { method, headers, body: JSON.stringify(body) });
    if (!answer.ok) throw new Error(`${method} ${path}: ${await answer.text()}`);
  }
}

function number(value: number, digits = 4): string {
  return String(value).padStart(digits, '0');
}

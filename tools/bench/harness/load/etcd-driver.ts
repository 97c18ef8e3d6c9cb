import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { type OpName, SCAN_ROWS, VALUE_BYTES } from '../workloads.ts';
import { hostAndPort } from './address.ts';
import type { Done, Driver } from './driver.ts';
import { GrpcConnection, requestHeaders } from './grpc-connection.ts';
import type { Keys } from './keys.ts';

/** Field numbers of etcd's rpc.proto and kv.proto. */
const PutRequest = { key: 1, value: 2 } as const;
const RangeRequest = { key: 1, rangeEnd: 2, limit: 3, serializable: 7 } as const;
const TxnRequest = { compare: 1, success: 2 } as const;
const Compare = { result: 1, key: 3, version: 4, greater: 1 } as const;
const RequestOp = { put: 2 } as const;
const TxnResponse = { responses: 3 } as const;
const RangeResponse = { kvs: 2 } as const;
const KeyValue = { value: 5 } as const;
/** As the end of a range: every key behind the first. */
const TO_THE_END = Uint8Array.of(0);

const bytesField = (field: number, content: Uint8Array): Uint8Array =>
  new BinaryWriter().tag(field, WireType.LengthDelimited).bytes(content).finish();
const numberField = (field: number, value: number): Uint8Array =>
  new BinaryWriter().tag(field, WireType.Varint).uint32(value).finish();

/** etcd over gRPC. Logical clients share a number of connections per server, evenly. */
export class EtcdDriver implements Driver {
  readonly #addresses: readonly string[];
  readonly #perServer: number;
  readonly #put: readonly Uint8Array[];
  readonly #get: readonly Uint8Array[];
  readonly #stale: readonly Uint8Array[];
  readonly #keys: Keys;
  /** The keys that are written first, in their order. */
  readonly #sorted: readonly string[];
  readonly #transactions: (Uint8Array | undefined)[];
  readonly #txnHeaders = requestHeaders('etcd', '/etcdserverpb.KV/Txn');
  readonly #putHeaders: Uint8Array;
  readonly #rangeHeaders: Uint8Array;
  readonly #connections: GrpcConnection[] = [];
  #used = 1;

  /** @param addresses the first one gets what must reach a leader anyway. */
  constructor(addresses: readonly string[], perServer: number, keys: Keys) {
    this.#addresses = addresses;
    this.#perServer = perServer;
    this.#keys = keys;
    this.#transactions = Array.from(keys.names, () => undefined);
    this.#sorted = keys.names.slice(0, keys.count >> 1).sort();
    this.#putHeaders = requestHeaders('etcd', '/etcdserverpb.KV/Put');
    this.#rangeHeaders = requestHeaders('etcd', '/etcdserverpb.KV/Range');
    const serializable = numberField(RangeRequest.serializable, 1);
    const named = keys.bytes.map((key) => bytesField(PutRequest.key, key));
    this.#put = named.map((key, i) => Buffer.concat([key, bytesField(PutRequest.value, keys.values[i])]));
    this.#get = named;
    this.#stale = named.map((key) => Buffer.concat([key, serializable]));
  }

  async connect(clients: number): Promise<void> {
    const first = this.#connections.length === 0;
    for (let i = this.#connections.length; i < this.#perServer * this.#addresses.length; i++) {
      this.#connections.push(this.#open(i));
    }
    if (first) await Promise.all(this.#connections.map((connection) => connection.opened()));
    this.#used = Math.max(this.#addresses.length, Math.min(this.#connections.length, clients));
  }

  start(client: number, op: OpName, key: number, done: Done, rows = SCAN_ROWS): void {
    const connection = this.#pick(client);
    switch (op) {
      case 'put':
        connection.call(this.#putHeaders, this.#put[key], (response) =>
          done(response === undefined ? 'the call failed' : undefined),
        );
        break;
      case 'get':
        connection.call(this.#rangeHeaders, this.#get[key], (response) => done(checkRows(response)));
        break;
      case 'staleGet':
        connection.call(this.#rangeHeaders, this.#stale[key], (response) => done(checkRows(response)));
        break;
      case 'scan':
        connection.call(this.#rangeHeaders, this.#scan(key, rows), (response) => done(checkRows(response)));
        break;
      case 'transaction':
        connection.call(
          this.#txnHeaders,
          (this.#transactions[key] ??= this.#transaction(key)),
          (response) => {
            const puts = response && readBytesFields(response, TxnResponse.responses).length;
            done(puts === 2 ? undefined : 'the transaction failed');
          },
        );
        break;
      default:
        queueMicrotask(() => done(`etcd has no ${op}`));
    }
  }

  /** etcd counts all keys of an interval whatever the limit is, so the interval ends after the last row. */
  #scan(key: number, rows: number): Uint8Array {
    let [low, high] = [0, this.#sorted.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#sorted[middle] < this.#keys.names[key]) low = middle + 1;
      else high = middle;
    }
    const end = this.#sorted.at(low + rows);
    return Buffer.concat([
      this.#get[key],
      bytesField(RangeRequest.rangeEnd, end === undefined ? TO_THE_END : Buffer.from(end)),
      numberField(RangeRequest.limit, rows),
    ]);
  }

  /** If the key exists, puts it and another one. */
  #transaction(key: number): Uint8Array {
    const exists = Buffer.concat([
      numberField(Compare.result, Compare.greater),
      bytesField(Compare.key, this.#keys.bytes[key]),
      numberField(Compare.version, 0),
    ]);
    const puts = [key, this.#keys.partnerOf(key)].map((i) =>
      bytesField(TxnRequest.success, bytesField(RequestOp.put, this.#put[i])),
    );
    return Buffer.concat([bytesField(TxnRequest.compare, exists), ...puts]);
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  /** A connection that is not open is passed over, and made again when it is closed. */
  #pick(client: number): GrpcConnection {
    for (let i = 0; i < this.#used; i++) {
      const index = (client + i) % this.#used;
      const connection = this.#connections[index];
      if (connection.isOpen) return connection;
      if (connection.isClosed) this.#connections[index] = this.#open(index);
    }
    return this.#connections[client % this.#used];
  }

  #open(index: number): GrpcConnection {
    const { host, port } = hostAndPort(this.#addresses[index % this.#addresses.length]);
    const connection = new GrpcConnection(host, port);
    // Waiting requests fail with it; later ones find it closed.
    connection.opened().catch(() => undefined);
    return connection;
  }
}

/** Each row must have a value of the right size. */
function checkRows(response: Uint8Array | undefined): string | undefined {
  if (response === undefined) return 'the call failed';
  let right = 0;
  for (const row of readBytesFields(response, RangeResponse.kvs)) {
    for (const { length } of readBytesFields(row, KeyValue.value)) if (length === VALUE_BYTES) right++;
  }
  return right > 0 ? undefined : 'not the value that was written';
}

/** The contents of all fields of a message that have this number. */
function readBytesFields(message: Uint8Array, field: number): Uint8Array[] {
  const contents: Uint8Array[] = [];
  for (const reader = new BinaryReader(message); reader.pos < reader.len;) {
    const [number, type] = reader.tag();
    if (number === field) contents.push(reader.bytes());
    else reader.skip(type);
  }
  return contents;
}

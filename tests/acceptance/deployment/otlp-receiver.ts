import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { until } from '@holdfast/launcher';

/** A span as it arrived at the collector. */
export interface ReceivedSpan {
  readonly service: string;
  /** `service.instance.id`. */
  readonly instance: string;
  readonly traceId: string;
  readonly spanId: string;
  /** Empty for the first span of a trace. */
  readonly parentSpanId: string;
  readonly name: string;
  readonly startNs: bigint;
  readonly endNs: bigint;
  readonly attributes: Readonly<Record<string, unknown>>;
  readonly links: readonly string[];
}

/** A collector for traces: OTLP over HTTP, with protobuf. */
export class OtlpReceiver implements AsyncDisposable {
  readonly spans: ReceivedSpan[] = [];
  readonly #server: Server;

  static async open(): Promise<OtlpReceiver> {
    const receiver = new OtlpReceiver();
    await new Promise<void>((resolve) => receiver.#server.listen(0, '127.0.0.1', resolve));
    return receiver;
  }

  private constructor() {
    this.#server = createServer((request, response) => {
      void buffer(request).then((body) => {
        if (request.url === '/v1/traces') this.spans.push(...spansIn(body));
        response.writeHead(200, { 'content-type': 'application/x-protobuf' }).end();
      });
    });
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** The spans of a trace as soon as they have all these names. */
  trace(traceId: string, names: readonly string[], timeoutMs: number): Promise<readonly ReceivedSpan[]> {
    return until(`spans ${names.join(', ')}`, timeoutMs, async () => {
      const spans = this.spans.filter((span) => span.traceId === traceId);
      return names.every((name) => spans.some((span) => span.name === name)) && spans;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

type Value = bigint | Buffer;

/** The fields of a protobuf message, by their numbers. */
function readFields(message: Buffer): (field: number) => readonly Value[] {
  const fields = new Map<number, Value[]>();
  for (const reader = new BinaryReader(message); reader.pos < reader.len;) {
    const [field, type] = reader.tag();
    let value: Value;
    if (type === WireType.Varint) value = BigInt(reader.uint64());
    else if (type === WireType.Bit64) value = BigInt(reader.fixed64());
    else if (type === WireType.Bit32) value = BigInt(reader.fixed32());
    else value = Buffer.from(reader.bytes());
    fields.set(field, [...(fields.get(field) ?? []), value]);
  }
  return (field) => fields.get(field) ?? [];
}

const messages = (values: readonly Value[]): Buffer[] => values.filter((value) => typeof value !== 'bigint');
const textOf = ([value]: readonly Value[]): string => (value instanceof Buffer ? value.toString() : '');
const hexOf = ([value]: readonly Value[]): string => (value instanceof Buffer ? value.toString('hex') : '');
const numberOf = ([value]: readonly Value[]): bigint => (typeof value === 'bigint' ? value : 0n);

function readAttributes(values: readonly Value[]): Record<string, string | number> {
  return Object.fromEntries(
    messages(values).map((pair) => {
      const field = readFields(pair);
      const value = readFields(messages(field(2))[0] ?? Buffer.alloc(0));
      return [textOf(field(1)), value(1).length > 0 ? textOf(value(1)) : Number(numberOf(value(3)))];
    }),
  );
}

/** See opentelemetry/proto/trace/v1/trace.proto. */
function* spansIn(body: Buffer): Generator<ReceivedSpan> {
  for (const resourceSpans of messages(readFields(body)(1))) {
    const ofResource = readFields(resourceSpans);
    const resource = readAttributes(readFields(messages(ofResource(1))[0] ?? Buffer.alloc(0))(1));
    for (const scopeSpans of messages(ofResource(2))) {
      for (const span of messages(readFields(scopeSpans)(2))) {
        const field = readFields(span);
        yield {
          service: String(resource['service.name']),
          instance: String(resource['service.instance.id'] ?? ''),
          traceId: hexOf(field(1)),
          spanId: hexOf(field(2)),
          parentSpanId: hexOf(field(4)),
          name: textOf(field(5)),
          startNs: numberOf(field(7)),
          endNs: numberOf(field(8)),
          attributes: readAttributes(field(9)),
          links: messages(field(13)).map((link) => hexOf(readFields(link)(2))),
        };
      }
    }
  }
}

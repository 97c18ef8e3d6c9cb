import type { ClientRequest, RequestOptions } from 'node:http';
import { constants } from 'node:http2';
import type { Duplex } from 'node:stream';
import { TransientMap } from '@holdfast/io';
import { HTTP_HEADER_BYTES_MAX, HTTP_REQUEST_MS_MAX } from '../http-edge.ts';
import { BodyBuffer } from './body-buffer.ts';
import type { DirectService } from './direct-service.ts';
import { FrameOutput, WINDOW_BYTES_MAX } from './frame-output.ts';
import {
  ConnectionError,
  contentOf,
  type Frame,
  FRAME_BYTES_MAX,
  FRAME_HEAD_BYTES,
  FrameFlag,
  FrameType,
  PREFACE,
  protocolError,
  readFrame,
  sizeError,
} from './frames.ts';
import { HeaderBlockError, HeaderDecoder } from './header-decoder.ts';
import { requestHeadOf } from './request-head.ts';
import { REQUEST_BYTES_MAX, RequestStream } from './request-stream.ts';

/** Requests at the same time on one connection. Clients keep further ones until others have ended. */
const STREAMS_MAX = 1000;
/** What a client can send on a stream, and on the connection, before it is read, in bytes. The default is the length of a small value. */
const WINDOW_BYTES = 1024 * 1024;
/** The window of a connection before the first change, in bytes. */
const FIRST_WINDOW_BYTES = 65_535;
/**
 * Header fields of one request, in bytes as they are sent. A proxy with other limits sends requests of many clients on one
 * connection, which has to end only beyond this length.
 */
const BLOCK_BYTES_MAX = 4 * HTTP_HEADER_BYTES_MAX;
/** Resets, malformed requests and settings between two checks. Each costs more than its frame. */
const COSTLY_FRAMES_MAX = 2 * STREAMS_MAX;
/** Interval of the checks for slow requests, slow readers and idle connections, in milliseconds. */
const CHECK_MS = 5000;
/** Longest time for the client to read what was sent, and to end the connection, in milliseconds. */
const CLOSE_MS_MAX = 10_000;

const Setting = { push: 2, streamsMax: 3, windowBytes: 4, frameBytes: 5, headerListBytes: 6 } as const;
/** Allowed values of the settings of a client (RFC 9113, section 6.5.2). Others have no limits. */
const SETTING_RANGES = new Map<number, readonly [min: number, max: number, code: number]>([
  [Setting.push, [0, 1, constants.NGHTTP2_PROTOCOL_ERROR]],
  [Setting.windowBytes, [0, WINDOW_BYTES_MAX, constants.NGHTTP2_FLOW_CONTROL_ERROR]],
  [Setting.frameBytes, [FRAME_BYTES_MAX, 2 ** 24 - 1, constants.NGHTTP2_PROTOCOL_ERROR]],
]);

/** A header block that continues in further frames. */
interface PartialBlock {
  readonly stream: number;
  readonly endsStream: boolean;
  readonly content: BodyBuffer;
}

export interface Http2ConnectionOptions {
  readonly service: DirectService;
  /** Begins a request to the ordinary server, for one that is not served directly. */
  readonly ordinary: (options: RequestOptions) => ClientRequest;
  /** A connection without requests is closed after this time, in milliseconds. */
  readonly idleMs: number;
}

/**
 * The server's side of a connection with HTTP/2 (RFC 9113), made for clients with many small requests: `node:http2` takes several
 * times as long as all the rest of such a request. Requests that the service does not take go on to the ordinary server.
 */
export class Http2Connection {
  readonly #socket: Duplex;
  readonly #options: Http2ConnectionOptions;
  readonly #output: FrameOutput;
  readonly #decoder = new HeaderDecoder(HTTP_HEADER_BYTES_MAX);
  /** Also requests whose client has left, while the service works on them: otherwise a client could begin any number. */
  readonly #streams = new TransientMap<number, RequestStream>();
  readonly #memory = { bytes: 0 };
  /** The last request that has begun, and the last one that was not ignored. */
  #lastStream = 0;
  #lastAccepted = 0;
  #costlyFrames = 0;
  /** Received bytes without a whole frame. */
  #rest: Buffer = Buffer.alloc(0);
  #hasPreface = false;
  #block: PartialBlock | undefined;
  /** Received data for which no window update was sent, in bytes. */
  #unreadBytes = 0;
  #readBytes = 0;
  #isEnding = false;
  #closing: NodeJS.Timeout | undefined;
  #idleSinceMs = performance.now();
  readonly #timer: NodeJS.Timeout;

  constructor(socket: Duplex, options: Http2ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#output = new FrameOutput(socket);
    this.#timer = setInterval(() => this.#check(), CHECK_MS).unref();
    this.#greet();
    socket.on('data', this.#receive).on('error', () => socket.destroy());
    socket.once('end', () => socket.destroy()).once('close', () => this.#closed());
  }

  /** Accepts no more requests, and closes the connection after the last response. */
  end(): void {
    if (!this.#isEnding) this.#sayGoodbye(constants.NGHTTP2_NO_ERROR);
    this.#isEnding = true;
    this.#closeIfDone();
  }

  #greet(): void {
    const settings = [
      [Setting.streamsMax, STREAMS_MAX],
      [Setting.windowBytes, WINDOW_BYTES],
      [Setting.headerListBytes, HTTP_HEADER_BYTES_MAX],
    ];
    const payload = Buffer.allocUnsafe(6 * settings.length);
    settings.forEach(([setting, value], i) => {
      payload.writeUInt16BE(setting, 6 * i);
      payload.writeUInt32BE(value, 6 * i + 2);
    });
    this.#output.frame(FrameType.settings, 0, 0, payload);
    this.#output.number(FrameType.windowUpdate, 0, WINDOW_BYTES - FIRST_WINDOW_BYTES);
  }

  readonly #receive = (chunk: Buffer): void => {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = 0;
    try {
      if (!this.#hasPreface) {
        if (bytes.length < PREFACE.length) {
          this.#rest = bytes;
          return;
        }
        if (!bytes.subarray(0, PREFACE.length).equals(PREFACE)) throw protocolError('no HTTP/2');
        this.#hasPreface = true;
        at = PREFACE.length;
      }
      for (let frame = readFrame(bytes, at); frame !== undefined; frame = readFrame(bytes, at)) {
        at += FRAME_HEAD_BYTES + frame.payload.length;
        this.#take(frame);
      }
      this.#rest = bytes.subarray(at);
    } catch (error) {
      this.#fail(error);
    }
  };

  #take(frame: Frame): void {
    const { type, flags, stream, payload } = frame;
    if (this.#block !== undefined && (type !== FrameType.continuation || stream !== this.#block.stream))
      throw protocolError('a header block is incomplete');
    switch (type) {
      case FrameType.data:
        this.#data(frame);
        break;
      case FrameType.headers:
        this.#headers(frame);
        break;
      case FrameType.continuation:
        this.#continuation(frame);
        break;
      case FrameType.reset:
        this.#countCostly();
        this.#checkBegun(stream);
        this.#streams.get(stream)?.left();
        break;
      case FrameType.settings:
        this.#countCostly();
        if ((flags & FrameFlag.ack) === 0) this.#settings(payload);
        else if (payload.length > 0) throw sizeError();
        break;
      case FrameType.ping:
        if ((flags & FrameFlag.ack) === 0) this.#output.frame(type, FrameFlag.ack, 0, payload);
        break;
      case FrameType.goAway:
        this.end();
        break;
      case FrameType.windowUpdate:
        this.#widen(stream, payload);
        break;
      case FrameType.pushPromise:
        throw protocolError('clients promise nothing');
      default:
      // Priorities, and frames of extensions.
    }
  }

  #countCostly(): void {
    if (++this.#costlyFrames > COSTLY_FRAMES_MAX)
      throw new ConnectionError(constants.NGHTTP2_ENHANCE_YOUR_CALM, 'too many resets or settings');
  }

  #checkBegun(id: number): void {
    if (id > this.#lastStream) throw protocolError('a frame of a request that has not begun');
  }

  #headers(frame: Frame): void {
    const { flags, stream } = frame;
    const content = contentOf(frame);
    const endsStream = (flags & FrameFlag.endStream) !== 0;
    if ((flags & FrameFlag.endHeaders) !== 0) this.#head(stream, content, endsStream);
    else {
      this.#block = { stream, endsStream, content: new BodyBuffer() };
      this.#block.content.append(content);
    }
  }

  #continuation({ flags, payload }: Frame): void {
    const block = this.#block;
    if (block === undefined) throw protocolError('no header block to continue');
    block.content.append(payload);
    if (block.content.length > BLOCK_BYTES_MAX)
      throw new ConnectionError(constants.NGHTTP2_ENHANCE_YOUR_CALM, 'a large header block');
    if ((flags & FrameFlag.endHeaders) === 0) return;
    this.#block = undefined;
    this.#head(block.stream, block.content.take(), block.endsStream);
  }

  #head(id: number, block: Uint8Array, endsStream: boolean): void {
    // Also for a request that is ignored: later ones refer to its fields.
    const fields = this.#decoder.decode(block);
    if (id % 2 === 0) throw protocolError('streams of clients have odd numbers');
    if (id <= this.#lastStream) {
      // Fields behind the body have no meaning here.
      const open = this.#streams.get(id);
      if (open === undefined || open.isOver) return;
      if (!open.isArriving) throw closedError();
      if (!endsStream) throw protocolError('a second header block');
      open.arrived();
      return;
    }
    this.#lastStream = id;
    if (this.#isEnding) return;
    this.#lastAccepted = id;
    if (this.#streams.size >= STREAMS_MAX || this.#memory.bytes > REQUEST_BYTES_MAX) {
      this.#output.number(FrameType.reset, id, constants.NGHTTP2_REFUSED_STREAM);
      return;
    }
    const head = fields && requestHeadOf(fields);
    if (head === undefined) {
      this.#countCostly();
      const isLarge = fields === undefined;
      const code = isLarge ? constants.NGHTTP2_ENHANCE_YOUR_CALM : constants.NGHTTP2_PROTOCOL_ERROR;
      this.#output.number(FrameType.reset, id, code);
      return;
    }
    const stream = new RequestStream(id, head, {
      hasBody: !endsStream,
      memory: this.#memory,
      output: this.#output,
      service: this.#options.service,
      connection: this.#socket,
      ordinary: this.#options.ordinary,
      read: (bytes) => this.#read(bytes),
      malformed: () => this.#countCostly(),
      ended: () => this.#ended(id),
    });
    this.#streams.set(id, stream);
    stream.begin();
    if (endsStream) stream.arrived();
  }

  #data(frame: Frame): void {
    const { stream: id, flags, payload } = frame;
    this.#checkBegun(id);
    this.#unreadBytes += payload.length;
    if (this.#unreadBytes > WINDOW_BYTES)
      throw new ConnectionError(constants.NGHTTP2_FLOW_CONTROL_ERROR, 'more data than the window allows');
    const content = contentOf(frame);
    const stream = this.#streams.get(id);
    if (stream === undefined || stream.isOver) {
      this.#read(payload.length);
      return;
    }
    if (!stream.isArriving) throw closedError();
    const isLast = (flags & FrameFlag.endStream) !== 0;
    const padding = payload.length - content.length;
    if (padding > 0) {
      this.#read(padding);
      if (!isLast) this.#output.number(FrameType.windowUpdate, id, padding);
    }
    stream.data(content, isLast);
    if (isLast) stream.arrived();
  }

  /** Lets the client send as many bytes again. */
  #read(bytes: number): void {
    this.#readBytes += bytes;
    if (this.#readBytes >= WINDOW_BYTES / 2) {
      this.#output.number(FrameType.windowUpdate, 0, this.#readBytes);
      this.#unreadBytes -= this.#readBytes;
      this.#readBytes = 0;
    }
  }

  #settings(payload: Buffer): void {
    if (payload.length % 6 !== 0) throw sizeError();
    const { streamWindow } = this.#output;
    // Of a repeated setting, the last value holds.
    let windowBytes = streamWindow;
    for (let at = 0; at < payload.length; at += 6) {
      const setting = payload.readUInt16BE(at);
      const value = payload.readUInt32BE(at + 2);
      const [min, max, code] = SETTING_RANGES.get(setting) ?? [0, value, 0];
      if (value < min || value > max) throw new ConnectionError(code, 'a setting outside of its limits');
      if (setting === Setting.windowBytes) windowBytes = value;
    }
    this.#output.streamWindow = windowBytes;
    for (const { outgoing } of this.#streams.values())
      this.#output.widen(outgoing, windowBytes - streamWindow);
    this.#output.frame(FrameType.settings, FrameFlag.ack, 0, Buffer.alloc(0));
  }

  #widen(id: number, payload: Buffer): void {
    const bytes = payload.readUInt32BE() & 0x7fff_ffff;
    if (bytes === 0) throw protocolError('a window grows by nothing');
    if (id === 0) this.#output.widen(undefined, bytes);
    else {
      this.#checkBegun(id);
      const stream = this.#streams.get(id);
      if (stream !== undefined) this.#output.widen(stream.outgoing, bytes);
    }
  }

  #ended(id: number): void {
    this.#streams.delete(id);
    this.#idleSinceMs = performance.now();
    this.#closeIfDone();
  }

  #check(): void {
    this.#costlyFrames = 0;
    const nowMs = performance.now();
    for (const stream of this.#streams.values()) {
      const isLate = stream.isArriving && nowMs - stream.startMs > HTTP_REQUEST_MS_MAX;
      if (isLate || stream.isStalled(nowMs)) stream.reset(constants.NGHTTP2_CANCEL);
    }
    if (this.#streams.size === 0 && nowMs - this.#idleSinceMs > this.#options.idleMs) this.end();
  }

  #fail(error: unknown): void {
    if (error instanceof ConnectionError) this.#sayGoodbye(error.code);
    else if (error instanceof HeaderBlockError) this.#sayGoodbye(constants.NGHTTP2_COMPRESSION_ERROR);
    else {
      this.#options.service.broke(error);
      this.#sayGoodbye(constants.NGHTTP2_INTERNAL_ERROR);
    }
    this.#socket.off('data', this.#receive);
    // Responses do not arrive any more, and a write whose response is lost is remembered.
    this.#leaveAll();
    this.#close();
  }

  #sayGoodbye(code: number): void {
    const payload = Buffer.allocUnsafe(8);
    payload.writeUInt32BE(this.#lastAccepted);
    payload.writeUInt32BE(code, 4);
    this.#output.frame(FrameType.goAway, 0, 0, payload);
  }

  #closeIfDone(): void {
    if (this.#isEnding && this.#streams.size === 0) this.#close();
  }

  #close(): void {
    if (this.#closing !== undefined || this.#socket.destroyed) return;
    this.#closing = setTimeout(() => this.#socket.destroy(), CLOSE_MS_MAX);
    // After the frames of this turn. The client ends the connection: if it was still sending, the system would drop the last
    // response with a connection that ends here.
    process.nextTick(() => this.#socket.end());
  }

  #closed(): void {
    clearInterval(this.#timer);
    clearTimeout(this.#closing);
    this.#leaveAll();
  }

  #leaveAll(): void {
    for (const stream of this.#streams.values()) stream.left();
  }
}

function closedError(): ConnectionError {
  return new ConnectionError(constants.NGHTTP2_STREAM_CLOSED, 'a frame behind the end of a request');
}

/** The bytes are not a message of the expected type. */
export class MessageError extends Error {
  override readonly name = 'MessageError';
}

/** Wire types (protobuf.dev/programming-guides/encoding). Groups are obsolete, and no message here has them. */
const WireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;
/** Longest varint, in bytes. Negative numbers always have this length. */
const VARINT_BYTES_MAX = 10;

/**
 * Reads the fields of a protobuf message in their order: `while (message.next()) switch (message.field) …`. Fields that
 * are not read are skipped. Every length is checked.
 */
export class MessageReader {
  readonly #bytes: Uint8Array;
  readonly #fieldsMax: number;
  #fields = 0;
  #at = 0;
  #wireType: number = WireType.varint;
  /** The position of the field's value, and whether it still has to be skipped. */
  #isUnread = false;
  /** Number of the current field. */
  field = 0;

  /** @param fieldsMax a message with more fields is rejected; a field can be as short as two bytes */
  constructor(bytes: Uint8Array, fieldsMax = Number.POSITIVE_INFINITY) {
    this.#fieldsMax = fieldsMax;
    this.#bytes = bytes;
  }

  /** @throws MessageError */
  next(): boolean {
    if (this.#isUnread) this.#skip();
    if (this.#at === this.#bytes.length) return false;
    if (++this.#fields > this.#fieldsMax)
      throw new MessageError(`a message has more than ${this.#fieldsMax} fields`);
    const tag = this.#varint();
    this.field = Math.floor(tag / 8);
    this.#wireType = tag % 8;
    if (this.field < 1) throw new MessageError('a field without a number');
    this.#isUnread = true;
    return true;
  }

  /** A view. @throws MessageError */
  bytes(): Uint8Array {
    this.#take(WireType.bytes);
    const length = this.#varint();
    const start = this.#at;
    this.#advance(length);
    return this.#bytes.subarray(start, this.#at);
  }

  /** An integer or enum; every negative number is -1. @throws MessageError also above 2^53 - 1. */
  integer(): number {
    this.#take(WireType.varint);
    return this.#varint();
  }

  /** @throws MessageError */
  boolean(): boolean {
    return this.integer() !== 0;
  }

  #take(wireType: number): void {
    if (this.#wireType !== wireType) throw new MessageError(`field ${this.field} has another type`);
    this.#isUnread = false;
  }

  #skip(): void {
    this.#isUnread = false;
    switch (this.#wireType) {
      case WireType.varint:
        this.#varint();
        break;
      case WireType.fixed64:
        this.#advance(8);
        break;
      case WireType.bytes:
        this.#advance(this.#varint());
        break;
      case WireType.fixed32:
        this.#advance(4);
        break;
      default:
        throw new MessageError(`field ${this.field} has an unknown type`);
    }
  }

  #advance(length: number): void {
    if (length < 0 || length > this.#bytes.length - this.#at)
      throw new MessageError('a field ends too early');
    this.#at += length;
  }

  #varint(): number {
    let value = 0;
    let factor = 1;
    for (let i = 0; i < VARINT_BYTES_MAX; i++) {
      const byte = this.#bytes[this.#at];
      if (byte === undefined) throw new MessageError('a number ends too early');
      this.#at++;
      value += (byte & 0x7f) * factor;
      factor *= 128;
      if (byte < 0x80) {
        if (i === VARINT_BYTES_MAX - 1) return -1;
        if (value > Number.MAX_SAFE_INTEGER) throw new MessageError('a number above 2^53 - 1');
        return value;
      }
    }
    throw new MessageError('a number without an end');
  }
}

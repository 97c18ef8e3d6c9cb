import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';

/** The bytes are not a message of the expected type. */
export class MessageError extends Error {
  override readonly name = 'MessageError';
}

/**
 * Reads the fields of a protobuf message in their order: `while (message.next()) switch (message.field) …`. Fields that
 * are not read are skipped. Unlike a generated decoder, it lets the caller stop at a limit, before the rest is decoded.
 *
 * Every method throws a MessageError for invalid bytes.
 */
export class MessageReader {
  readonly #bytes: Uint8Array;
  readonly #reader: BinaryReader;
  readonly #fieldsMax: number;
  #fields = 0;
  /** The type of the current field, until its value is read or skipped. */
  #unread: WireType | undefined;
  /** Number of the current field. */
  field = 0;

  /** @param fieldsMax a message with more fields is rejected; a field can be as short as two bytes */
  constructor(bytes: Uint8Array, fieldsMax = Number.POSITIVE_INFINITY) {
    this.#bytes = bytes;
    this.#reader = new BinaryReader(bytes);
    this.#fieldsMax = fieldsMax;
  }

  next(): boolean {
    const type = this.#unread;
    // Groups are obsolete, and their fields would not be counted.
    if (type === WireType.StartGroup) throw new MessageError(`field ${this.field} has an unknown type`);
    // `skip` would follow a varint of any length.
    if (type === WireType.Varint) this.boolean();
    else if (type === WireType.LengthDelimited) this.bytes();
    else if (type !== undefined) this.#read(type, (reader) => reader.skip(type));
    if (this.#reader.pos === this.#reader.len) return false;
    if (++this.#fields > this.#fieldsMax)
      throw new MessageError(`a message has more than ${this.#fieldsMax} fields`);
    [this.field, this.#unread] = this.#read(undefined, (reader) => reader.tag());
    return true;
  }

  /** A view. */
  bytes(): Uint8Array {
    return this.#read(WireType.LengthDelimited, (reader) => {
      // `reader.bytes` would ignore all but the low 32 bits of the length.
      const length = Number(reader.uint64());
      if (length > reader.len - reader.pos) throw new RangeError('a field is longer than the message');
      reader.pos += length;
      return this.#bytes.subarray(reader.pos - length, reader.pos);
    });
  }

  /** An integer or enum of at most 2^53 - 1; every negative number is -1. */
  integer(): number {
    const value = Number(this.#read(WireType.Varint, (reader) => reader.int64()));
    if (value > Number.MAX_SAFE_INTEGER) throw new MessageError('a number above 2^53 - 1');
    return Math.max(-1, value);
  }

  boolean(): boolean {
    return this.#read(WireType.Varint, (reader) => reader.bool());
  }

  #read<T>(type: WireType | undefined, read: (reader: BinaryReader) => T): T {
    if (this.#unread !== type) throw new MessageError(`field ${this.field} has another type`);
    this.#unread = undefined;
    try {
      return read(this.#reader);
    } catch (cause) {
      throw new MessageError(`the message is not valid protobuf: ${(cause as Error).message}`, { cause });
    }
  }
}

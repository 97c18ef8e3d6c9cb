import { decodeUtf8, utf8 } from '@holdfast/io';
import { badRequest } from '@holdfast/wire';
import { type Codec, encodeValue } from '../codec.ts';
import { forMessage } from '../model.ts';

export interface CodecOption<T> {
  /** Must produce JSON. Default `json()`. */
  readonly codec?: Codec<T> | undefined;
}

export function toJsonText<T>(codec: Codec<T>, value: T): string {
  const text = decodeUtf8(encodeValue(codec, value));
  if (text === undefined) throw badRequest('the codec has not produced JSON');
  return text;
}

/** Sets a property to a decoded value. If the codec refuses it, only reading the property throws. */
export function defineDecoded(target: object, name: string, codec: Codec<unknown>, text: string): void {
  try {
    Object.defineProperty(target, name, {
      value: forMessage(codec).decode(utf8(text)),
      enumerable: true,
      configurable: true,
    });
  } catch (error) {
    const get = (): never => {
      throw error;
    };
    Object.defineProperty(target, name, { get, enumerable: false, configurable: true });
  }
}

/** The kind of a value, for a message. Strings are not quoted, because they can be keys or tokens. */
export function describe(value: unknown): string {
  if (value === null || value === undefined || typeof value === 'number' || typeof value === 'boolean')
    return String(value);
  if (typeof value !== 'object') return `a ${typeof value}`;
  const tag = builtInClass(value);
  return tag === 'Object' ? 'an object' : `an instance of ${tag}`;
}

/** The built-in class of a value, such as `Map`. Unlike `instanceof`, this also works for values of other realms. */
export function builtInClass(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

/** Also true for a `Buffer`, and for the arrays of another realm, as under Jest. */
export function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array || (ArrayBuffer.isView(value) && builtInClass(value) === 'Uint8Array');
}

/** A schema is not valid, or has something that cannot be enforced. The message names the place and the way out. */
export class SchemaError extends Error {
  override readonly name = 'SchemaError';
}

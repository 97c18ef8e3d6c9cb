/** A field that cannot be set or used. The message names the obstacle. */
export class FieldError extends Error {
  override readonly name = 'FieldError';
}

/** A statement that exceeds a limit of memory or time. The message suggests a cheaper statement. */
export class CostError extends Error {
  override readonly name = 'CostError';
}

/** An object of a backup that is damaged or missing. */
export class DamagedObjectError extends Error {
  override readonly name: string = 'DamagedObjectError';
  readonly object: string;
  readonly problem: string;

  constructor(object: string, problem: string, options?: { readonly cause?: unknown }) {
    super(`${object}: ${problem}`, options);
    this.object = object;
    this.problem = problem;
  }
}

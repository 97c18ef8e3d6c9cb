import { badRequest } from '@holdfast/wire';

/**
 * Checks the result of an application's callback. The body of a generator has not run, and would count as a success.
 *
 * @throws HoldfastError `HF_BAD_REQUEST`
 */
export function rejectGenerator(result: unknown, callback: string): void {
  if (Object.prototype.toString.call(result).endsWith('Generator]'))
    throw badRequest(`${callback} must not be or return a generator, which would run too late or never`);
}

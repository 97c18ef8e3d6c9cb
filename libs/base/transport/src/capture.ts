import { copyBytes } from '@holdfast/io';
import { isBytes } from './value-kind.ts';

/**
 * Copies a request and the bytes in it, so that the caller can reuse its buffers while the request is in progress.
 * @param isConstant finds the objects that the caller has promised not to change
 */
export function capture<T>(request: T, isConstant?: (part: object) => boolean): T {
  if (isBytes(request)) return copyBytes(request) as T;
  if (Array.isArray(request)) return request.map((item: unknown) => capture(item, isConstant)) as T;
  // Instances of classes, such as a trace, have an identity.
  if (typeof request !== 'object' || request === null || Object.getPrototypeOf(request) !== Object.prototype)
    return request;
  if (isConstant?.(request) === true) return request;
  const copy = { ...request };
  for (const name in copy) if (name !== 'trace') copy[name] = capture(copy[name], isConstant);
  return copy;
}

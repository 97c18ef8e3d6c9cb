import { HoldfastError } from '@holdfast/wire';
import { nearestName } from '@holdfast/io';

/** Longest part of an unknown name in the error message, in characters. */
const SHOWN_MAX = 64;

/** The error for an unknown parameter, with the most similar valid name. */
export function unknownParameter(name: string, names: ReadonlySet<string>): HoldfastError {
  const meant = nearestName(name, names);
  const known = names.size === 0 ? 'there are none here' : `there are ${[...names].join(', ')}`;
  const hint = meant === undefined ? known : `did you mean ${meant}?`;
  return new HoldfastError('HF_BAD_REQUEST', {
    detail: `there is no parameter ${JSON.stringify(name.slice(0, SHOWN_MAX))}: ${hint}`,
  });
}

import { badRequest, readRevisionAt } from '@holdfast/wire';
import type { GetOptions } from './options.ts';

/** The revision that a read asks for; undefined for the latest state. @throws HoldfastError `HF_BAD_REQUEST` */
export function readRevision({ revision, at }: Pick<GetOptions, 'revision' | 'at'>): number | undefined {
  if (at === undefined) return revision;
  if (revision !== undefined) throw badRequest('the options revision and at exclude each other');
  return readRevisionAt(at.getTime());
}

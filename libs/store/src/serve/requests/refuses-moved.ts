import { containsOpKeys } from '../../range/state/held-keys.ts';
import type { Replica } from '../../range/replica.ts';
import type { DataCall } from '../../base/peers/data-call.ts';

/** Rejects a read if a split has given its keys to another range while it waited. Returns whether it did. */
export function refusesMoved(
  call: DataCall,
  op: number,
  { descriptor }: Pick<Replica, 'descriptor'>,
): boolean {
  if (containsOpKeys(descriptor, call.reader, op)) return false;
  call.refuse(op, 'HF_WRONG_RANGE');
  return true;
}

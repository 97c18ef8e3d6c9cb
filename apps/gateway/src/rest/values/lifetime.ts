import type { OpResult } from '@holdfast/client';

/** The expiry or the lease of a value as a member of a JSON object, after a comma. Empty if it has neither. */
export function lifetimeMember({ expiresAtMs, lease }: Pick<OpResult, 'expiresAtMs' | 'lease'>): string {
  if (lease !== undefined) return `,"lease":${lease}`;
  return expiresAtMs === 0 ? '' : `,"expires_at":"${new Date(expiresAtMs).toISOString()}"`;
}

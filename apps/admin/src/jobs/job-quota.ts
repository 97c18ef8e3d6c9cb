import type { Caller } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';

/** Schedules of one principal that is not an administrator of the cluster. */
export const PRINCIPAL_SCHEDULES_MAX = 50;

export interface JobQuota {
  /** What is counted, for the error message. */
  readonly what: string;
  readonly clusterMax: number;
  readonly principalMax: number;
}

/**
 * Checks that the caller may add a job or a schedule. Half of the cluster's limit is reserved for its administrators, so
 * that tenants cannot prevent a backup.
 *
 * @param creators the principal of each existing one
 * @throws HoldfastError HF_QUOTA_EXCEEDED
 */
export function checkQuota(
  caller: Caller,
  creators: readonly (string | undefined)[],
  { what, clusterMax, principalMax }: JobQuota,
): void {
  const isAdministrator = caller.mayCluster('admin');
  const totalMax = isAdministrator ? clusterMax : clusterMax / 2;
  if (creators.length >= totalMax) refuse(`The cluster has reached its limit of ${totalMax} ${what}.`);
  if (isAdministrator || creators.filter((id) => id === caller.principal.id).length < principalMax) return;
  refuse(`This token has reached its limit of ${principalMax} ${what}.`);
}

function refuse(detail: string): never {
  throw new HoldfastError('HF_QUOTA_EXCEEDED', { detail });
}

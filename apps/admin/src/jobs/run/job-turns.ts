import { findExceededBound, type Owner } from '@holdfast/catalog';
import type { OpenJob } from '../record/job-store.ts';

/**
 * Chooses the jobs to add to the queue: those of administrators, and then one of each tenant, so that no tenant waits behind the
 * backlog of another.
 *
 * @param open the oldest first
 * @param served tenants in the order in which their last jobs began
 */
export function chooseJobs(
  open: readonly OpenJob[],
  served: readonly string[],
  nowMs: number,
): readonly OpenJob[] {
  const begun = open.filter(({ dueAtMs, isPaused }) => dueAtMs <= nowMs || isPaused === true);
  const ready = firstOfEach(begun, ({ owner, target }) => `${owner.tenant} ${target}`).filter(
    ({ dueAtMs, isLeased }) => dueAtMs <= nowMs && !isLeased,
  );
  const turns = new Map(served.map((tenant, turn) => [tenant, turn]));
  const getTurn = ({ owner }: OpenJob): number => turns.get(owner.tenant) ?? -1;
  const ofTenants = ready
    .filter(({ owner }) => owner.isAdministrator !== true)
    .sort((a, b) => getTurn(a) - getTurn(b) || a.dueAtMs - b.dueAtMs);
  const ofAdministrators = ready.filter(({ owner }) => owner.isAdministrator === true);
  return firstOfEach(
    [...ofAdministrators, ...firstOfEach(ofTenants, ({ owner }) => owner.tenant)],
    ({ target }) => target,
  );
}

/** Whether a job can take one of the slots of a process. @param running the owners of the jobs in the others */
export function hasSlot(owner: Owner, running: readonly Owner[], slots: number): boolean {
  if (owner.isAdministrator === true) return true;
  const others = running.filter(({ isAdministrator }) => isAdministrator !== true);
  const ofTenant = others.filter(({ tenant }) => tenant === owner.tenant).length;
  // There are so few slots that a share can be less than one. It is rounded up, and so is the reserve.
  if (ofTenant === 0) return others.length < Math.max(1, slots - 1);
  return findExceededBound(slots, { total: running.length + 1, ofTenant: ofTenant + 1 }, owner) === undefined;
}

function firstOfEach(jobs: readonly OpenJob[], getGroup: (job: OpenJob) => string): OpenJob[] {
  const first = new Map<string, OpenJob>();
  for (const job of jobs) if (!first.has(getGroup(job))) first.set(getGroup(job), job);
  return [...first.values()];
}

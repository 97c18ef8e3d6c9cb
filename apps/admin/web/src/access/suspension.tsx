import { state } from '../live/live.ts';
import { Icon } from '../parts/icon.tsx';

/** Whether a recovery of the cluster has suspended this principal. Only the id of an API key is hexadecimal. */
export function isSuspended(id = ''): boolean {
  const findings = state.value?.verdict.findings ?? [];
  return /^[\da-f]+$/.test(id) && findings.some(({ kind }) => kind === 'credentials-suspended');
}

/** The state of a key that {@link isSuspended}, and of all that it owns. */
export function Suspended() {
  return (
    <>
      <Icon name="critical" /> suspended until <code>holdfast api-key resume</code>
    </>
  );
}

import { state } from '../live/live.ts';
import { Icon } from '../parts/icon.tsx';

/** Whether a recovery of the cluster has suspended all stored credentials. */
export function areCredentialsSuspended(): boolean {
  return state.value?.verdict.findings.some(({ kind }) => kind === 'credentials-suspended') === true;
}

/** Whether this principal is a suspended API key. Only the id of such a key is hexadecimal. */
export function isSuspended(id = ''): boolean {
  return /^[\da-f]+$/.test(id) && areCredentialsSuspended();
}

/** The state of a key that {@link isSuspended}, and of all that it owns. */
export function Suspended() {
  return (
    <>
      <Icon name="critical" /> suspended until <code>holdfast api-key resume</code>
    </>
  );
}

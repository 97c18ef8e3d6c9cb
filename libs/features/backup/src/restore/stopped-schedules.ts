import { isApiKeyId, JOBS_KEYSPACE } from '@holdfast/catalog';
import type { DirectClient } from '@holdfast/client/direct';

/** The schedules that the warning names. */
const NAMED_MAX = 20;

/** After a restore without API keys. The root key must not inherit their schedules, whose jobs would then have all rights. */
export async function warnOfStoppedSchedules(
  { client }: { readonly client: Pick<DirectClient, 'ownedProducers'> },
  onWarning: ((warning: string) => void) | undefined,
): Promise<void> {
  if (onWarning === undefined) return;
  // The restore is complete, and must not fail because of a warning.
  const names = (await client.ownedProducers.list().catch(() => []))
    .filter(({ kind, owner }) => kind === 'schedule' && isApiKeyId(owner))
    .map(({ keyspace, name }) => `${name} (${keyspace === JOBS_KEYSPACE ? 'jobs' : `keyspace ${keyspace}`})`);
  if (names.length === 0) return;
  const rest = names.length > NAMED_MAX ? `, and ${names.length - NAMED_MAX} more` : '';
  onWarning(
    `API keys are not restored, so their schedules stop until you set them again: ${names.slice(0, NAMED_MAX).join(', ')}${rest}.`,
  );
}

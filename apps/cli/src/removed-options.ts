const RECORDS = 'write the name into the file records-keyspace.txt beside the migrations';
const RESOLVE = 'run "holdfast migrate resolve"';

/** What to do instead of each option that a command no longer has. */
const REPLACEMENTS: Readonly<Record<string, string>> = {
  'migrate --keyspace': RECORDS,
  'migrate -k': RECORDS,
  'migrate --mark-applied': `${RESOLVE} with --applied`,
  'migrate --reapply': `${RESOLVE} with --pending, and then "holdfast migrate"`,
  'migrate --if-replaced': `${RESOLVE} with --pending to restart a migration, or with --partial to continue it`,
  'migrate --last-restore': `${RESOLVE} after each restore`,
};

/**
 * Returns an error message of Commander, or the replacement if the message is about a removed option.
 *
 * @param command the first word after `holdfast`
 */
export function explainRemovedOption(command: string | undefined, message: string): string {
  const option = /^error: unknown option '(--[\w-]+|-\w)/.exec(message)?.[1];
  const replacement = REPLACEMENTS[`${command} ${option}`] as string | undefined;
  return replacement === undefined
    ? message
    : `error: option '${option}' was removed; instead, ${replacement}`;
}

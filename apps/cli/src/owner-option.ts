/** The option of all commands that set a schedule. */
export const OWNER_OPTION = [
  '--owner-key <key>',
  'the API key that gets the schedule: its id (administrators), or the whole key (default: the caller)',
] as const;

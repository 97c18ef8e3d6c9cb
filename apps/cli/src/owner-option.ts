/** The option of all commands that set a schedule, a feed or a webhook. */
export const OWNER_OPTION = [
  '--owner-key <key>',
  'the API key that becomes the owner: its id (administrators), or the whole key (default: the caller)',
] as const;

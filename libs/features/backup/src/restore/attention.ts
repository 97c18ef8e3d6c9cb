import { quoteForShell } from '@holdfast/io';

/** Something that does not work after a restore until an operator acts. */
export interface Attention {
  readonly kind:
    | 'api_key'
    | 'credential'
    | 'webhook'
    | 'schedule'
    | 'job'
    | 'migration'
    | 'feed'
    | 'stream'
    | 'unchecked';
  /** Complete sentences that name the object. */
  readonly problem: string;
  /** For Bash or Zsh. It can contain the URL of a webhook or the body of a schedule, so it must not be logged. */
  readonly command: string;
}

/** @param options by their names without dashes. `true` is a flag, and `false` and undefined are omitted */
export function formatCommand(
  program: string,
  operands: readonly string[],
  options: Readonly<Record<string, string | number | boolean | readonly string[] | undefined>> = {},
): string {
  const flags = Object.entries(options).flatMap(([name, value = false]) => {
    if (typeof value === 'boolean') return value ? [`--${name}`] : [];
    return [value].flat().flatMap((one) => [`--${name}`, String(one)]);
  });
  const words = operands.some((operand) => operand.startsWith('-'))
    ? [...flags, '--', ...operands]
    : [...operands, ...flags];
  return [program, ...words.map(quoteForShell)].join(' ');
}

/** The variable of the shell in which one command leaves the replacement of an API key for the later ones. */
export function toKeyVariable(id: string): string {
  return `KEY_${id.replaceAll(/\W/g, '_')}`;
}

/** Makes a command run with the replacement of an API key, so that what it creates does not get the rights of the operator. */
export function asNewKey(id: string): string {
  return `HOLDFAST_TOKEN="\${${toKeyVariable(id)}:?}"`;
}

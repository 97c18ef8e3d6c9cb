/** A release may break a program only where the changelog says what to do: docs/compatibility.md. */

export interface Break {
  /** What a step of the changelog must name. */
  readonly name: string;
  readonly change: string;
}

/**
 * Returns a line for each break that no step names. A step is a line under "Upgrade steps" of a version after `release`. It names a
 * break if its code spans have all the words of the name, apart from the positions of arguments.
 */
export function findUnannounced(breaks: readonly Break[], changelog: string, release: string): string[] {
  const versions = changelog.split(/^## /m).slice(1);
  const end = versions.findIndex((section) => section.split(/\s/, 1)[0] === release);
  if (end === -1) throw new Error(`CHANGELOG.md has no section for ${release}`);
  const steps = versions
    .slice(0, end)
    .flatMap((section) => section.split(/^### /m).filter((part) => part.startsWith('Upgrade steps\n')))
    .flatMap((part) => part.split('\n'))
    .map((line) => listWords(line.match(/`[^`]+`/g)?.join(' ') ?? ''));
  return breaks
    .filter(({ name }) => !steps.some((step) => listWords(name).every((word) => step.includes(word))))
    .map(({ name, change }) => `\`${name}\` (${change})`);
}

function listWords(text: string): string[] {
  return text.replaceAll(/\(\d+\)/g, ' ').match(/[\w@/{}$-]+/g) ?? [];
}

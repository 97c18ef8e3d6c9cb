import { PATHS } from './api-document.ts';

interface KnownPath {
  readonly pattern: RegExp;
  readonly methods: readonly string[];
}

/** Keys, idempotency keys, and the names of locks, queues and the like can contain slashes. All other parts of a path end at one. */
const known: readonly KnownPath[] = Object.entries(PATHS).map(([template, item]) => ({
  pattern: new RegExp(
    `^${template
      .replaceAll(/[.:]/g, String.raw`\$&`)
      .replaceAll(/\{key\}|(?<=\/(?:locks|elections|queues|schedules|rate-limits|webhooks)\/)\{name\}/g, '.+')
      .replaceAll(/\{\w+\}/g, '[^/]+')}$`,
  ),
  methods: Object.keys(item).map((method) => method.toUpperCase()),
}));

/** The methods that the document describes for a path; empty when it describes none. */
export function allowedMethods(target: string): readonly string[] {
  const path = target.replace(/[?#].*$/s, '');
  return [...new Set(known.filter(({ pattern }) => pattern.test(path)).flatMap(({ methods }) => methods))];
}

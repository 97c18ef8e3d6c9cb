import { ERROR_CODES, errorInfo } from '../src/errors.ts';

const GROUPS: readonly (readonly [hundreds: number, title: string])[] = [
  [1, 'Invalid requests'],
  [2, 'Requests that the data does not allow'],
  [3, 'Routing (the client library handles these)'],
  [4, 'Temporary failures'],
  [5, 'Authentication and authorization'],
  [6, 'Incompatible peers'],
  [9, 'Server errors'],
];

const INTRODUCTION = `# Errors

Generated from \`libs/base/wire/src/error-table.ts\` by \`UPDATE=1 npx vitest run libs/base/wire/src/errors.spec.ts\`.

Every failure has a code. Over HTTP it is returned as a problem document (RFC 9457) with \`code\`, \`retryable\` and \`outcome\`:

- **retryable**: the same request may succeed later.
- **outcome**: the effect of the failed request. \`not_applied\`: none. \`applied\`: it was applied. \`unknown\`: it may have been applied, or may still be.
  The table has the default; the response can have another one.

A retry is safe when the error is retryable **and** the request is a read, or its outcome is \`not_applied\`, or it carries an idempotency key.
The number identifies the error between nodes and clients. Numbers are never changed or reused.
`;

/** Text of `docs/errors.md`. */
export function errorsPage(): string {
  const out = [INTRODUCTION];
  for (const [hundreds, title] of GROUPS) {
    out.push(`## ${title}`, '');
    out.push(
      '| code | number | HTTP | retryable | outcome | title | meaning |',
      '| --- | --- | --- | --- | --- | --- | --- |',
    );
    for (const code of ERROR_CODES) {
      const { number, status, retryable, outcome, title: short, description } = errorInfo(code);
      if (Math.floor(number / 100) !== hundreds) continue;
      const cells = [
        `\`${code}\``,
        number,
        status,
        retryable ? 'yes' : 'no',
        `\`${outcome}\``,
        short,
        description,
      ];
      out.push(`| ${cells.join(' | ')} |`);
    }
    out.push('');
  }
  return out.join('\n');
}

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

<!-- Generated from libs/base/wire/src/error-table.ts by: UPDATE=1 npx vitest run libs/base/wire/src/errors.spec.ts -->

Over HTTP, an error is a problem document (RFC 9457) with a \`code\`. Its member \`retryable\` says whether the same request may succeed later, and its [\`outcome\`](concepts/guarantees.md#errors-and-retries) says whether a write was applied. The tables show the usual outcome, and a response can have another one. [Retries](reference/retries.md#the-rule) explains when it is safe to repeat a request.
`;

/** Text of `docs/errors.md`. */
export function errorsPage(): string {
  const out = [INTRODUCTION];
  for (const [hundreds, title] of GROUPS) {
    out.push(`## ${title}`, '');
    out.push('| code | HTTP | retryable | outcome | meaning |', '| --- | --- | --- | --- | --- |');
    for (const code of ERROR_CODES) {
      const { number, status, retryable, outcome, description } = errorInfo(code);
      if (Math.floor(number / 100) !== hundreds) continue;
      const cells = [`\`${code}\``, status, retryable ? 'yes' : 'no', `\`${outcome}\``, description];
      out.push(`| ${cells.join(' | ')} |`);
    }
    out.push('');
  }
  return out.join('\n');
}

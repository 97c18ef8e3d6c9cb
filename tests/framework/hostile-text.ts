import * as fc from 'fast-check';

/** What a spreadsheet, a terminal or a shell would act on, without any harm. */
const PIECES = [
  ...'\'"\\\n\r\t ,;#!é\u0007\u007f\u009b\u202e'.split(''),
  '=1+1',
  '+1',
  '-A1',
  '@A1',
  '\u001b[7m',
  '$(echo x)',
  '`echo x`',
  'base64url:',
  'word',
];

export const hostileText = fc.string({ unit: fc.constantFrom(...PIECES), minLength: 1, maxLength: 4 });

/** Characters that must not reach a terminal. */
export const TERMINAL_CONTROL = /[^\P{Cc}\t\n]|\u202e/u;

/** The fields of CSV that a spreadsheet would take for formulas. */
export function findFormulas(csv: string): readonly string[] {
  const fields = csv.replace(/^\uFEFF/, '').match(/"(?:[^"]|"")*"|[^,\n]+/g) ?? [];
  return fields.filter((field) => /^"?\s*[=+\-@]/.test(field) && Number.isNaN(Number(field)));
}

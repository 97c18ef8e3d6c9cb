import type { CsvOptions } from '@holdfast/import';

/** The label of the dialog's control for each option. */
const LABELS = {
  decimal: 'Decimal separator',
  delimiter: 'Delimiter',
  null: 'Text for null',
  quotes: 'Quotes',
  'skip-lines': 'Skip lines',
  trim: 'Remove spaces around fields',
} as const;

export const nameOption: NonNullable<CsvOptions['nameOption']> = (option, value) =>
  `the setting “${LABELS[option]}${value === undefined ? '' : `: ${value}`}”`;

/** The times of the model. Their order is written down here, so the reference parses none of them. */
import { type Document, type KeyspaceName, KEYSPACES } from '../schema.ts';

/** Instants in ascending order, each in several spellings. The first two have the format `date-time`. */
const INSTANTS = [
  ['1969-12-31T23:59:59.5Z', '1970-01-01T00:59:59.500+01:00', '1969-12-31 23:59:59.5'],
  ['2026-02-28T23:59:59.999999Z', '2026-03-01T05:44:59.999999+05:45', '2026-02-28 23:59:59.999999+00'],
  ['2026-03-01T00:00:00Z', '2026-02-28T16:00:00.000-08:00', '2026-03-01'],
  ['2026-03-01T00:00:00.000001Z', '2026-02-28t23:00:00.000001-01:00', '2026-03-01 02:00:00.000001+0200'],
  ['2026-03-01T09:00:00.000Z', '2026-03-01T23:00:00+14:00', '2026-03-01 09:00'],
  ['2026-03-01T10:00:00Z', '2026-03-01T01:00:00-09:00', '2026-03-01 10:00:00 UTC'],
  ['2026-03-02T00:00:00+00:00', '2026-03-01T20:30:00-03:30', '2026-03-02'],
  ['2026-12-31T23:30:00Z', '2027-01-01T00:30:00+01:00', '2026-12-31T23:30'],
];

/** In the order of their instants. */
export const TIMES: readonly string[] = INSTANTS.flat();
/** In the order of their bytes. */
export const LABELS: readonly string[] = [
  ...TIMES,
  '2026-03-01-db.tar.gz',
  '2026-03-01 09:00 standup',
  '2026-02-30',
  '2026-3-1',
  'soon',
].sort();
export const DUE_VALUES: readonly (string | null)[] = [
  ...INSTANTS.flatMap((spellings) => spellings.slice(0, 2)),
  null,
];

/** `due` is compared as a time, and `label` as text unless it is cast. */
export type DatedOperand = 'due' | 'label' | 'label::timestamptz';

/** The condition `operand BETWEEN low AND high`. */
export interface DatedRange {
  readonly operand: DatedOperand;
  readonly low: string;
  readonly high: string;
}

/** Where no schema declares `due`, it needs a cast. */
export function operandToSql(operand: string, keyspace: KeyspaceName): string {
  return operand === 'due' && KEYSPACES[keyspace].schema === undefined ? 'due::timestamptz' : operand;
}

/** The position of a document in the order of an operand; -2 if the field is missing or null, and -1 if it is not a time. */
export function rankOf(operand: DatedOperand, { due, label }: Partial<Document>): number {
  const text = operand === 'due' ? due : label;
  return typeof text === 'string' ? rankOfText(operand, text) : -2;
}

function rankOfText(operand: DatedOperand, text: string): number {
  return operand === 'label'
    ? LABELS.indexOf(text)
    : INSTANTS.findIndex((spellings) => spellings.includes(text));
}

export function isInRange({ operand, low, high }: DatedRange, document: Partial<Document>): boolean {
  const rank = rankOf(operand, document);
  return rank >= rankOfText(operand, low) && rank <= rankOfText(operand, high);
}

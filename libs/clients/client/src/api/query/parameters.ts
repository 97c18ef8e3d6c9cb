import { asError } from '@holdfast/io';
import { stringifyExactJson } from '@holdfast/json';
import type { ParameterType, StatementParameters } from '@holdfast/query';
import { describe } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { refuseCarriers } from '../unknown-members.ts';
import { containsStatement } from './sql-template.ts';

/** By the tags of the classes, which also identify a value of another realm or of a polyfill. */
const TYPES: Readonly<Partial<Record<string, ParameterType>>> = {
  '[object Date]': 'time',
  '[object Temporal.Instant]': 'time',
  '[object Temporal.ZonedDateTime]': 'time',
  '[object Temporal.PlainDate]': 'time',
  '[object Temporal.Duration]': 'duration',
};

/** @throws HoldfastError `HF_BAD_REQUEST` for a value without a JSON form, or with unknown members */
export function encodeParameters(values: readonly unknown[]): StatementParameters {
  const parameters = values.map(encodeParameter);
  for (const [at, value] of values.entries()) refuseCarriers(value, parameters[at]);
  const parameterTypes = values.map(findType);
  return parameterTypes.some((type) => type !== 'json') ? { parameters, parameterTypes } : { parameters };
}

/** An array has the type of its elements. */
function findType(value: unknown): ParameterType {
  if (typeof value !== 'object') return 'json';
  if (!Array.isArray(value)) return TYPES[Object.prototype.toString.call(value)] ?? 'json';
  const types = new Set(
    value
      .filter((element) => element !== null)
      .map((element) => (Array.isArray(element) ? 'json' : findType(element))),
  );
  return types.size === 1 ? [...types][0] : 'json';
}

function encodeParameter(value: unknown): string {
  try {
    const text = stringifyExactJson(value, true);
    if (text === undefined) throw new TypeError(`it is ${describe(value)}`);
    if (containsStatement(value, text)) throw new TypeError('it contains a statement of sql');
    return text;
  } catch (cause) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: `a parameter has no JSON form: ${asError(cause).message}`,
      cause,
    });
  }
}

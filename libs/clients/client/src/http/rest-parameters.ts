import type { StatementParameters } from '@holdfast/query';

/** The text of an object that is not empty, with the members for some parameters. They keep their digits. */
export function withParameters(json: object, { parameters, parameterTypes }: StatementParameters): string {
  const types = parameterTypes === undefined ? '' : `,"parameter_types":${JSON.stringify(parameterTypes)}`;
  return `${JSON.stringify(json).slice(0, -1)},"parameters":[${parameters.join(',')}]${types}}`;
}

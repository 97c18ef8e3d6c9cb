import { EncodingError } from '@holdfast/io';
import { z } from 'zod';
import { readSettingFile } from './reload.ts';
import { unknownVariables } from './unknown-variables.ts';
import { errorMessage } from '../error-message.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Path of a JSON file with settings; its keys are those of the schema. */
const CONFIG_FILE_VARIABLE = 'HOLDFAST_CONFIG';

/** The configuration is invalid. The message has one line for each problem. */
export class SettingsError extends Error {
  override readonly name = 'SettingsError';
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super(`the configuration is not valid:\n${problems.map((problem) => `  ${problem}`).join('\n')}`);
    this.problems = problems;
  }
}

/**
 * Reads the settings of a process. In order of priority: the environment (`HOLDFAST_HTTP_PORT` for `httpPort`), the
 * file in the variable with the suffix `_FILE` (for secrets), the file in `HOLDFAST_CONFIG`, the default of the schema.
 *
 * @throws SettingsError with all problems at once.
 */
export function readSettings<S extends z.ZodObject>(schema: S, environment: Environment): z.output<S> {
  const problems = [...unknownVariables(environment)];
  const file = readConfigFile(environment[CONFIG_FILE_VARIABLE], problems);
  const keys = Object.keys(schema.shape);
  for (const key of Object.keys(file)) {
    if (!keys.includes(key)) problems.push(`${key}: there is no such setting; there are ${keys.join(', ')}`);
  }
  const values: Record<string, unknown> = {};
  for (const key of keys) {
    const value = readValue(variableName(key), environment, problems) ?? file[key];
    if (value !== undefined) values[key] = value;
  }
  const result = schema.safeParse(values);
  if (!result.success) {
    for (const { code, path, message } of result.error.issues) {
      const [key, ...inside] = path;
      const where = [variableName(String(key)), ...inside.map(String)].join(' ');
      // A rule about several settings says why this one is needed.
      const missing = code === 'custom' ? `is missing: ${message}` : 'is missing';
      problems.push(`${where}: ${key !== undefined && String(key) in values ? message : missing}`);
    }
  }
  if (problems.length > 0 || !result.success) throw new SettingsError(problems);
  return result.data;
}

/** `HOLDFAST_HTTP_PORT` for `httpPort`. */
export function variableName(key: string): string {
  return `HOLDFAST_${key.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`;
}

/** The file that the value of a variable comes from; undefined when the variable has a value itself, or no file. */
export function findSettingFile(variable: string, environment: Environment): string | undefined {
  const path = environment[`${variable}_FILE`] ?? '';
  return path === '' || (environment[variable] ?? '') !== '' ? undefined : path;
}

function readValue(variable: string, environment: Environment, problems: string[]): string | undefined {
  const value = environment[variable];
  if (value !== undefined && value !== '') return value;
  const path = findSettingFile(variable, environment);
  if (path === undefined) return undefined;
  try {
    return readSettingFile(variable, path);
  } catch (error) {
    problems.push(`${variable}_FILE: ${errorMessage(error)}`);
    return undefined;
  }
}

function readConfigFile(path: string | undefined, problems: string[]): Readonly<Record<string, unknown>> {
  if (path === undefined || path === '') return {};
  try {
    const content: unknown = JSON.parse(readSettingFile(CONFIG_FILE_VARIABLE, path));
    if (typeof content === 'object' && content !== null && !Array.isArray(content)) return { ...content };
    problems.push(`${CONFIG_FILE_VARIABLE}: ${path} does not hold a JSON object`);
  } catch (error) {
    const place = error instanceof EncodingError ? '' : `${path}: `;
    problems.push(`${CONFIG_FILE_VARIABLE}: ${place}${errorMessage(error)}`);
  }
  return {};
}

const NODE_ID_MAX = 0xffff_ffff;

/** A TCP port: 1 .. 65535. */
export const portSetting = z.coerce.number().int().min(1).max(65_535);

/** Milliseconds, at least 1. */
export const millisecondsSetting = z.coerce.number().int().min(1).max(3_600_000);

const BYTES_OF_UNIT = { MiB: 2 ** 20, GiB: 2 ** 30 } as const;

/** `512MiB` or `2GiB`, in bytes. A number is bytes. */
export const sizeSetting = z.union([z.string(), z.number()]).transform((value, context) => {
  const [, digits, unit] = /^(\d{1,15})(MiB|GiB)?$/.exec(String(value)) ?? [];
  if (digits !== undefined) return Number(digits) * (unit === undefined ? 1 : BYTES_OF_UNIT[unit as 'MiB']);
  context.addIssue('expected a size such as 512MiB or 2GiB');
  return z.NEVER;
});

/** Identifies a cluster. */
export const clusterIdSetting = z.string().regex(/^[0-9a-f]{32}$/, 'expected 32 hexadecimal digits');

/** `host:port`; an IPv6 host is in brackets. */
export const addressSetting = z.string().regex(/^(\[[^\]]+\]|[^:[\]\s]+):\d{1,5}$/, 'host:port');

/** At least one item: an array in the JSON file, otherwise separated by commas or line breaks. */
export function listSetting<T extends z.ZodType>(item: T) {
  const split = (value: unknown): unknown =>
    typeof value === 'string'
      ? value
          .split(/[,\n]/)
          .map((part) => part.trim())
          .filter((part) => part !== '')
      : value;
  return z.preprocess(split, z.array(item).min(1));
}

/** A structured value: itself in the file, and its JSON text in the environment. */
export function jsonSetting<T extends z.ZodType>(schema: T) {
  return z.preprocess((value, context): unknown => {
    try {
      return typeof value === 'string' ? JSON.parse(value) : value;
    } catch {
      context.addIssue('expected JSON');
      return z.NEVER;
    }
  }, schema);
}

/** `<node id>=<rest>`, as in `1=127.0.0.1:7711`. */
export function numberedSetting<T extends z.ZodType<string>>(rest: T) {
  return z.string().transform((text, context) => {
    const at = text.indexOf('=');
    const id = Number(text.slice(0, Math.max(0, at)));
    const value = rest.safeParse(text.slice(at + 1));
    if (Number.isInteger(id) && id >= 1 && id <= NODE_ID_MAX && value.success)
      return { id, value: value.data };
    context.addIssue(`${text}: expected <node id>=${value.success ? '…' : value.error.issues[0]?.message}`);
    return z.NEVER;
  });
}

/** Generators exit with 0 when they leave out an operation, so their output is compared with the API document. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';

export const DOCUMENT = join(import.meta.dirname, '..', '..', 'docs', 'openapi.json');

/** Where a generated client defines its operations. */
export interface Definitions {
  /** A glob, relative to the directory of the client. */
  readonly files: string;
  /** Global. Its first group is the name of an operation, in any case style. It also sees the path of each file. */
  readonly name: RegExp;
}

/** Warnings of OpenAPI Generator after which nothing is missing. Every other warning is a failure. */
const HARMLESS = [
  /cannot be used as .* name\. Renamed to /,
  /OpenAPI 3\.1 support is still in beta/,
  /Response examples can currently only be generated/,
  // Both refer to a schema that admits any JSON value.
  /Failed to get the schema name: null$/,
  /Codegen property is null .* Default to typing\.Any\.$/,
  // The page of a PHP method with such a parameter then has no example value.
  /Type mixed not handled properly in setParameterExampleValue$/,
];

const normalize = (name: string): string => name.replaceAll('_', '').toLowerCase();

/**
 * The operations that a generated client lacks, and the warnings of its generator.
 * @param log everything that the generator has printed
 */
export function findGaps(directory: string, { files, name }: Definitions, log: string): readonly string[] {
  const { paths } = JSON.parse(readFileSync(DOCUMENT, 'utf8')) as {
    readonly paths: Readonly<Record<string, Readonly<Record<string, { readonly operationId: string }>>>>;
  };
  const defined = new Set(
    globSync(files, { cwd: directory })
      .flatMap((path) => [...`${path}\n${readFileSync(join(directory, path), 'utf8')}`.matchAll(name)])
      .map((match) => normalize(match[1])),
  );
  const missing = Object.values(paths)
    .flatMap((methods) => Object.values(methods))
    .filter(({ operationId }) => !defined.has(normalize(operationId)))
    .map(({ operationId }) => `the operation ${operationId} is missing`);
  const warnings = stripVTControlCharacters(log)
    .split('\n')
    .filter(
      (line) => /(?:^|\s)(?:warn|warning|error)\b/i.test(line) && !HARMLESS.some((known) => known.test(line)),
    );
  return [...missing, ...warnings];
}

import { decodeUtf8, EMPTY_BYTES, utf8 } from '@holdfast/io';
import { Char, skipComma, skipSpace, skipValue } from '@holdfast/json';
import { type IndexDefinition, type IndexExpression, isComputed } from './definition.ts';
import { FieldReader } from './field-reader.ts';
import type { PathStep } from './json-path.ts';
import { TEXT_FUNCTIONS, type TextFunction } from './text-functions.ts';

/**
 * Computes the JSON of an expression from the value of its path, with the same result as in a statement. It never throws.
 *
 * @param start -1 when the value is missing
 * @returns empty when the result is missing
 */
export type Compute = (json: Uint8Array, start: number, end: number) => Uint8Array;

/** Steps of a `WorkBudget` for each byte that a computed field reads. */
const COMPUTED_BYTE_STEPS = 4;

const NULL = utf8('null');

/** An upper estimate of the steps to compute the fields of an index for a document of this size. */
export function computingSteps({ fields }: IndexDefinition, documentBytes: number): number {
  let steps = 0;
  for (const field of fields) if (isComputed(field)) steps += COMPUTED_BYTE_STEPS * documentBytes;
  return steps;
}

/** Undefined for a plain path. */
export function compileExpression({ steps, functions }: IndexExpression): Compute | undefined {
  if (functions !== undefined) return compileFunctions(functions);
  return steps === undefined ? undefined : compileSteps(steps);
}

function compileFunctions(functions: readonly TextFunction[]): Compute {
  return (json, start, end) => {
    if (start === -1 || json[start] !== Char.quote) return NULL;
    const written = decodeUtf8(json.subarray(start, end));
    if (written === undefined) return NULL;
    const result = functions.reduce<string | number | null>(
      (value, name) => (typeof value === 'string' ? TEXT_FUNCTIONS[name](value) : null),
      JSON.parse(written) as string,
    );
    return utf8(JSON.stringify(result));
  };
}

type Visit = (json: Uint8Array, start: number, end: number) => void;

function compileSteps(steps: readonly PathStep[]): Compute {
  let output = EMPTY_BYTES;
  let length = 0;
  let visit: Visit = (json, start, end) => {
    for (let at = start; at < end; at++) output[length++] = json[at];
    output[length++] = Char.comma;
  };
  for (let end = steps.length; end > 0;) {
    const star = steps.lastIndexOf(null, end - 1);
    const path = steps.slice(star + 1, end).filter((step) => step !== null);
    visit = visitElements(path.length === 0 ? visit : visitField(new FieldReader([path]), visit));
    end = star;
  }
  return (json, start, end) => {
    if (start === -1 || json[start] !== Char.openArray) return EMPTY_BYTES;
    // The values are disjoint parts of the array, each followed by at least one byte.
    output = new Uint8Array(end - start);
    output[0] = Char.openArray;
    length = 1;
    visit(json, start, end);
    // The bracket replaces the last comma.
    length = Math.max(2, length);
    output[length - 1] = Char.closeArray;
    const array = output.slice(0, length);
    output = EMPTY_BYTES;
    return array;
  };
}

function visitElements(visit: Visit): Visit {
  return (json, start) => {
    if (json[start] !== Char.openArray) return;
    for (let at = skipSpace(json, start + 1, json.length); json[at] !== Char.closeArray;) {
      const end = skipValue(json, at, json.length, 0);
      visit(json, at, end);
      at = skipComma(json, end);
    }
  };
}

function visitField(reader: FieldReader, visit: Visit): Visit {
  return (json, start, end) => {
    if (json[start] !== Char.openObject && json[start] !== Char.openArray) return;
    reader.read(json, start, end);
    if (reader.start(0) !== -1) visit(json, reader.start(0), reader.end(0));
  };
}

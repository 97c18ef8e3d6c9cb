import { decodeUtf8, equalBytes, hashBytes, LruMap, utf8 } from '@holdfast/io';
import { findSyntaxProblem } from '@holdfast/json';
import { CostError } from '../value/cost-error.ts';
import { FieldError } from '../value/field-error.ts';
import { valueOfJson } from '../value/value.ts';
import { STEPS_MAX, WorkBudget } from '../value/work-budget.ts';
import { type Codec, type Decoding, malformed, ProgramError } from './codec.ts';
import { EXPRESSION_STEPS, stepsOfExpressions } from './expression-steps.ts';
import type { Expression } from './expression.ts';
import { TYPED_VERSION } from './meaning.ts';

/**
 * The version of the commands that has introduced programs. A program states the lowest version that has all of its
 * instructions, so that ranges accept it during a rolling upgrade unless it uses a new one.
 */
const PROGRAM_VERSION = 6;
/** Steps to decode one byte of a program, besides those for its instructions. */
export const PROGRAM_BYTE_STEPS = 4;

export interface Decoded<T> extends Pick<Decoding, 'placeholders'> {
  readonly body: T;
  /** A range accepts the program from this version of its commands on. */
  readonly version: number;
  /** The work of compiling its expressions, in the steps of a `WorkBudget`. */
  readonly steps: number;
  /** Only for {@link compileOnce}. */
  compiled?: { readonly version: number; readonly result: unknown } | undefined;
}

/** The JSON of a program: `[version, constants, body]`. @throws ProgramError, CostError */
export function toProgramJson<T>(codec: Codec<T>, body: T, isReplicated = false): unknown {
  const constants = new Map<string, number>();
  const encoding = { constants, isReplicated, depth: 0, version: PROGRAM_VERSION };
  const json = codec.encode(body, encoding);
  return [encoding.version, [...constants.keys()], json];
}

/** Verifies and decodes a program. Evaluating the result throws nothing but a `CostError` or a `MismatchError`, for any row. @throws ProgramError, CostError */
export function fromProgramJson<T>(codec: Codec<T>, json: unknown, isReplicated = false): Decoded<T> {
  const [version, texts, encoded]: readonly unknown[] = Array.isArray(json) ? json : [];
  if ((version !== PROGRAM_VERSION && version !== TYPED_VERSION) || !Array.isArray(texts))
    malformed(`version ${PROGRAM_VERSION} or ${TYPED_VERSION}`);
  if (texts.length * EXPRESSION_STEPS > STEPS_MAX) malformed('fewer constants');
  const roots: Expression[] = [];
  const placeholders: Decoding['placeholders'] = [];
  const budget = new WorkBudget('verifying the program', 2 * STEPS_MAX);
  const body = codec.decode(encoded, {
    constants: texts.map(decodeConstant),
    isReplicated,
    depth: 0,
    version,
    budget,
    roots,
    placeholders,
  });
  return { body, version, placeholders, steps: stepsOfExpressions(roots) };
}

function decodeConstant(text: unknown): Decoding['constants'][number] {
  if (typeof text !== 'string' || !text.isWellFormed() || findSyntaxProblem(utf8(text)) !== undefined)
    malformed('JSON');
  return { text, value: valueOfJson(text) };
}

/** Decoded programs are kept up to this size. Those with constants are not, so that no value is shared between evaluations. */
const KEPT_BYTES_MAX = 1024;
const KEPT_PROGRAMS = 128;
const WITHOUT_CONSTANTS = `[${PROGRAM_VERSION},[],`;

/** A kind of program that entries of a log contain, as UTF-8. */
export class ReplicatedProgram<T> {
  readonly #codec: Codec<T>;
  readonly #bytesMax: number;
  /** Applications repeat their statements. A result has its steps whether it was kept or not, so all replicas count the same. */
  readonly #recent = new LruMap<number, readonly [bytes: Uint8Array, decoded: Decoded<T>]>(KEPT_PROGRAMS);

  constructor(codec: Codec<T>, bytesMax: number) {
    this.#codec = codec;
    this.#bytesMax = bytesMax;
  }

  /** @throws ProgramError if replicas could disagree about it; CostError if it is too large */
  encode(body: T): Uint8Array {
    return this.#checkSize(utf8(JSON.stringify(toProgramJson(this.#codec, body, true))));
  }

  /** The steps include those for the bytes. @throws ProgramError, CostError. Nothing else is thrown for any bytes */
  decode(bytes: Uint8Array): Decoded<T> {
    const hash = this.#checkSize(bytes).length <= KEPT_BYTES_MAX ? hashBytes(bytes) : undefined;
    const known = hash === undefined ? undefined : this.#recent.get(hash);
    if (known !== undefined && equalBytes(known[0], bytes)) return known[1];
    const text = decodeUtf8(bytes) ?? '';
    const parsed = fromProgramJson(this.#codec, parse(text), true);
    const decoded = {
      ...parsed,
      steps: parsed.steps + PROGRAM_BYTE_STEPS * bytes.length,
      compiled: undefined,
    };
    if (hash !== undefined && text.startsWith(WITHOUT_CONSTANTS))
      this.#recent.set(hash, [new Uint8Array(bytes), decoded]);
    return decoded;
  }

  #checkSize(bytes: Uint8Array): Uint8Array {
    if (bytes.length <= this.#bytesMax) return bytes;
    throw new CostError(`the compiled expression has ${bytes.length} bytes, the limit is ${this.#bytesMax}`);
  }
}

/**
 * Compiles each decoded program once for a version of the commands, so a program that `ReplicatedProgram` keeps stays compiled. The result must have no state that
 * outlasts a row, and must charge the same steps in each use, because replicas have kept different programs.
 */
export function compileOnce<T, Compiled>(
  compile: (body: T, version: number) => Compiled,
): (decoded: Decoded<T>, version: number) => Compiled {
  return (decoded, version) => {
    if (decoded.compiled?.version !== version)
      decoded.compiled = { version, result: compile(decoded.body, version) };
    return decoded.compiled.result as Compiled;
  };
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return malformed('JSON');
  }
}

/** Undefined if the function finds a program invalid or too large, or a value of the wrong type. */
export function unlessInvalid<T>(compute: () => T): T | undefined {
  try {
    return compute();
  } catch (error) {
    if (error instanceof ProgramError || error instanceof CostError || error instanceof FieldError)
      return undefined;
    throw error;
  }
}

import { formatPath, type JsonPath } from '@holdfast/index';
import { decodeUtf8, EMPTY_BYTES, utf8 } from '@holdfast/io';
import { compileAssignment } from '../evaluate/assignment.ts';
import { Compiler, type Test, type Write } from '../evaluate/compiler.ts';
import { FieldList, type Row, RowView } from '../evaluate/row-view.ts';
import { EMPTY_OBJECT } from '../patch/json-text.ts';
import { removeField, setField, setMembers } from '../patch/set-field.ts';
import { FieldError } from '../value/field-error.ts';
import { type Assignment, type Expression, UnnestVariable } from '../program/expression.ts';
import { TYPED_VERSION } from '../program/meaning.ts';
import type { Pacing } from '../value/pacer.ts';
import { toJsonText, valueOfJson } from '../value/value.ts';

/** The fields that an UPDATE sets, in the order of {@link AssignedValues.values}, and those that it removes. */
export interface FieldChanges {
  readonly assignments: readonly JsonPath[];
  readonly removals: readonly JsonPath[];
  /** Of the commands. Default: the latest one. */
  readonly version?: number | undefined;
}

/** The steps to prepare the search of a document, whatever its size, for each step of each prefix of a path. */
const SEARCH_STEPS = 1000;

/** An assignment searches the document and copies it. */
const BYTE_STEPS = 2;

/** Applies the changes to the document of a row, with pauses between them. @throws FieldError, and what `checkDeadline` throws */
export async function buildNewDocument(
  { document, values }: AssignedValues,
  { assignments, removals, version = TYPED_VERSION }: FieldChanges,
  pacing: Pacing,
  checkDeadline?: () => void,
): Promise<Uint8Array> {
  const texts = values.map((value, i) => {
    if (value.startsWith('[')) return value.slice(1, -1);
    throw new FieldError(
      `${formatPath(assignments[i]) || '_value'} cannot be set: ${JSON.parse(value) as string}`,
    );
  });
  let changed = document;
  const names = listMemberNames(assignments);
  if (names !== undefined) {
    if (pacing.isOver) await pacing.wait().then(checkDeadline);
    const bytes = texts.reduce((sum, { length }) => sum + length, document.length);
    pacing.charge(SEARCH_STEPS * names.length + BYTE_STEPS * bytes);
    changed = setMembers(document, names, texts);
  }
  for (const [i, path] of names === undefined ? assignments.entries() : []) {
    if (pacing.isOver) await pacing.wait().then(checkDeadline);
    pacing.charge(SEARCH_STEPS * path.length ** 2 + BYTE_STEPS * changed.length);
    changed = utf8(setField(changed, path, texts[i]));
  }
  for (const path of removals) {
    if (pacing.isOver) await pacing.wait().then(checkDeadline);
    pacing.charge(SEARCH_STEPS * path.length + 2 * BYTE_STEPS * changed.length);
    changed = removeField(changed, path, version >= TYPED_VERSION);
  }
  return changed;
}

/** The names of paths that are different members of the document, as they usually are. Undefined for any others, and for none. */
function listMemberNames(paths: readonly JsonPath[]): readonly string[] | undefined {
  const names = new Set<string>();
  for (const path of paths) if (path.length === 1 && typeof path[0] === 'string') names.add(path[0]);
  return names.size === paths.length && names.size > 0 ? [...names] : undefined;
}

export interface AssignedValues {
  readonly document: Uint8Array;
  /** The results of the assignments: see `compileAssignment`. */
  readonly values: readonly string[];
}

/** `SET … REMOVE … WHERE …`. After `ON CONFLICT`, the variable of `UNNEST` stands for the proposed document. */
export interface Update<E = Expression> {
  readonly assignments: readonly Assignment<E>[];
  readonly removals: readonly JsonPath[];
  readonly where: E | undefined;
}

/** Computes the new documents of rows. */
export class RowUpdater {
  readonly #changes: FieldChanges;
  readonly #where: Test | undefined;
  readonly #values: readonly Write[];
  readonly #document: number;
  readonly #view: RowView;

  constructor({ assignments, removals, where }: Update, version?: number) {
    const fields = new FieldList(version);
    this.#changes = { assignments: assignments.map(({ path }) => path), removals, version };
    this.#where = where && new Compiler(fields, { checks: 'change' }).test(where);
    this.#values = assignments.map(({ value }) => compileAssignment(value, fields));
    this.#document = fields.readNumber([]);
    this.#view = new RowView(fields);
  }

  /**
   * @param proposedKey the value of the variable for the position of `UNNEST`
   * @returns undefined if the condition is not true for the row
   * @throws FieldError, CostError, and what `checkDeadline` throws
   */
  async apply(
    row: Row,
    proposed: Uint8Array | undefined,
    pacing: Pacing,
    checkDeadline?: () => void,
    proposedKey?: string,
  ): Promise<Uint8Array | undefined> {
    const view = this.#view;
    let assigned: AssignedValues;
    try {
      view.load(row);
      view.variables[UnnestVariable.element] = proposed && valueOfJson(decodeUtf8(proposed) ?? 'null');
      view.variables[UnnestVariable.position] = proposedKey;
      if (this.#where !== undefined && this.#where(view) !== true) return undefined;
      const start = view.start(this.#document);
      assigned = {
        document: start === -1 ? EMPTY_BYTES : view.json.subarray(start, view.end(this.#document)),
        values: this.#values.map((write) => write(view) ?? ''),
      };
    } finally {
      view.clear();
      pacing.charge(view.budget.take() + (proposed?.length ?? 0));
    }
    return buildNewDocument(assigned, this.#changes, pacing, checkDeadline);
  }
}

const EMPTY_ROW: Row = {
  key: EMPTY_BYTES,
  revision: 0,
  contentType: 'application/json',
  expiresAtMs: 0,
  bytes: EMPTY_OBJECT,
  start: 0,
  end: EMPTY_OBJECT.length,
  epoch: 0,
};

/** The document of a row of `VALUES`: an empty object after its assignments. @throws FieldError, CostError */
export async function buildProposedDocument(
  assignments: readonly Assignment[],
  pacing: Pacing,
  checkDeadline?: () => void,
  version?: number,
): Promise<Uint8Array> {
  const constants = assignments.map(({ value }) =>
    value.kind === 'literal' ? toJsonText(value.value) : undefined,
  );
  // Parameters need no compiler.
  if (!constants.includes(undefined)) {
    const assigned = { document: EMPTY_OBJECT, values: constants.map((text) => `[${text}]`) };
    const changes = { assignments: assignments.map(({ path }) => path), removals: [] };
    return buildNewDocument(assigned, changes, pacing, checkDeadline);
  }
  const updater = new RowUpdater({ assignments, removals: [], where: undefined }, version);
  return (await updater.apply(EMPTY_ROW, undefined, pacing, checkDeadline)) as Uint8Array;
}

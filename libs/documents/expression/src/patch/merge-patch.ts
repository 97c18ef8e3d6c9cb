import { briefBytes, keyText } from '@holdfast/io';
import { Char, findEnd, skipSpace, unescapeString, visitItems } from '@holdfast/json';
import type { WorkBudget } from '../value/work-budget.ts';
import { PatchError } from './patch-error.ts';

/** Most members of all objects of a merge patch together. Objects inside of arrays are values, and do not count. */
export const MERGE_PATCH_MEMBERS_MAX = 10_000;
/** Steps to look up the name of one member. */
const MEMBER_STEPS = 20;

/** A parsed merge patch: the members of an object by their unescaped names, or the text of any other value. */
export type MergePatch = ReadonlyMap<string, PatchMember> | Uint8Array;

interface PatchMember {
  /** As written, with the quotes. */
  readonly name: Uint8Array;
  readonly patch: MergePatch;
}

/** @param text valid JSON @throws PatchError */
export function parseMergePatch(text: Uint8Array): MergePatch {
  let count = 0;
  let end = 0;
  const parse = (start: number): MergePatch => {
    if (text[start] !== Char.openObject) return text.subarray(start, (end = findEnd(text, start)));
    const members = new Map<string, PatchMember>();
    end = visitItems(text, start, (value, name, nameEnd) => {
      if (++count > MERGE_PATCH_MEMBERS_MAX)
        throw new PatchError('malformed', `a merge patch has at most ${MERGE_PATCH_MEMBERS_MAX} members`);
      const key = readName(text, name, nameEnd);
      if (members.has(key))
        throw new PatchError('malformed', `the name at byte ${name} of the patch is repeated`);
      members.set(key, { name: text.subarray(name, nameEnd), patch: parse(value) });
      return end;
    });
    return members;
  };
  return parse(skipSpace(text, 0, text.length));
}

/**
 * Applies a merge patch (RFC 7396) to a valid document. A replaced member keeps its place, and new ones follow the others in the
 * order of the patch. Of members with the same name, the last one is patched, and a removal takes all. It yields before each object.
 *
 * @param patchBytes the length of the text of the patch
 * @throws CostError
 */
export function* applyMergePatch(
  json: Uint8Array,
  patch: MergePatch,
  patchBytes: number,
  budget: WorkBudget,
): Generator<undefined, Uint8Array, undefined> {
  // Every byte of the result is one of the document or of the patch.
  const result = briefBytes(json.length + patchBytes);
  let length = 0;
  const copy = (source: Uint8Array, start = 0, end = source.length): void => {
    result.set(source.subarray(start, end), length);
    length += end - start;
  };

  /** @param start of the value in the document; -1: it has none */
  function* merge(start: number, part: MergePatch): Generator<undefined, void, undefined> {
    if (part instanceof Uint8Array) return copy(part);
    yield;
    const { runs, last } = json[start] === Char.openObject ? listRuns(json, start, part, budget) : NO_RUNS;
    result[length++] = Char.openObject;
    const first = length;
    for (const run of runs) {
      if (length > first) result[length++] = Char.comma;
      const { member } = run;
      const isPatched = member !== undefined && last.get(member) === run;
      copy(json, run.start, isPatched ? run.value : run.end);
      if (isPatched) yield* merge(run.value, member.patch);
    }
    for (const member of part.values()) {
      if (last.has(member) || isNull(member)) continue;
      if (length > first) result[length++] = Char.comma;
      copy(member.name);
      result[length++] = Char.colon;
      yield* merge(-1, member.patch);
    }
    result[length++] = Char.closeObject;
  }

  yield* merge(skipSpace(json, 0, json.length), patch);
  return result.subarray(0, length);
}

/** The bytes `[start, end)` of an object: one member that the patch sets, or neighbours that it does not name. */
interface Run {
  readonly start: number;
  end: number;
  readonly member: PatchMember | undefined;
  /** The start of the first value. */
  readonly value: number;
}

interface Runs {
  /** Without the members that the patch removes. */
  readonly runs: readonly Run[];
  /** The last run of each member of the patch. */
  readonly last: ReadonlyMap<PatchMember, Run>;
}

const NO_RUNS: Runs = { runs: [], last: new Map() };

function listRuns(
  json: Uint8Array,
  object: number,
  members: ReadonlyMap<string, PatchMember>,
  budget: WorkBudget,
): Runs {
  const runs: Run[] = [];
  const last = new Map<PatchMember, Run>();
  let untouched: Run | undefined;
  visitItems(json, object, (value, start, nameEnd) => {
    const end = findEnd(json, value);
    budget.charge(MEMBER_STEPS + end - start);
    const member = members.get(readName(json, start, nameEnd));
    if (member === undefined && untouched !== undefined) {
      untouched.end = end;
      return end;
    }
    const run = { start, end, member, value };
    untouched = member === undefined ? run : undefined;
    if (member === undefined || !isNull(member)) runs.push(run);
    if (member !== undefined) last.set(member, run);
    return end;
  });
  return { runs, last };
}

function isNull({ patch }: PatchMember): boolean {
  return patch instanceof Uint8Array && patch[0] === Char.lowerN;
}

function readName(json: Uint8Array, start: number, end: number): string {
  return keyText(unescapeString(json, start + 1, end - 1));
}

import { encodeInt64, utf8 } from '@holdfast/io';
import type { RequestedCheck, RequestedStep } from '@holdfast/transport';
import {
  Condition,
  type HoldfastError,
  keyOfNextRevision,
  OpKind,
  PatchFlag,
  StepKind,
} from '@holdfast/wire';
import type { NameOrId, Place } from './keys.ts';

const JSON_TYPE = utf8('application/json');

/** What a check requires of its key: `true` a value, `false` none, a number this revision, bytes a condition on its fields. */
type Expectation = boolean | number | Uint8Array;

/** A transaction on internal rows, while it is being built. Their values are JSON. */
export class Draft {
  readonly checks: RequestedCheck[] = [];
  readonly success: RequestedStep[] = [];
  readonly failure: RequestedStep[] = [];
  /** For each check, the error that its failure means; undefined for a conflict, after which the caller reads again. */
  readonly refusals: ((() => HoldfastError) | undefined)[] = [];

  check({ keyspace, key }: Place<NameOrId>, expected: Expectation, refusal?: () => HoldfastError): this {
    this.checks.push({ keyspace, key: utf8(key), ...toCondition(expected) });
    this.refusals.push(refusal);
    return this;
  }

  put(place: Place<NameOrId>, value: unknown, ttlMs?: number): this {
    return this.#add(OpKind.put, place, { ...toValue(value), ttlMs });
  }

  putBytes(place: Place<NameOrId>, value: Uint8Array, ttlMs?: number): this {
    return this.#add(OpKind.put, place, { value, ttlMs });
  }

  /** Writes the key `atRevision(place.key, revision of the transaction)`. A transaction can do that once for each prefix. */
  append(
    { keyspace, key }: Place<NameOrId>,
    value: unknown,
    fields: Pick<RequestedStep, 'needsQuota'> = {},
  ): this {
    this.success.push({
      ...fields,
      kind: StepKind.putAtRevision,
      keyspace,
      key: keyOfNextRevision(utf8(key)),
      ...toValue(value),
    });
    return this;
  }

  /** Applies an array as a JSON Patch, and an object as a merge patch. @param flags further `PatchFlag`s */
  patch(place: Place<NameOrId>, patch: object, flags = 0): this {
    const patchFlags = flags | PatchFlag.keepsExpiry | (Array.isArray(patch) ? PatchFlag.jsonPatch : 0);
    return this.#add(OpKind.put, place, { ...toValue(patch), patchFlags });
  }

  increment(place: Place<NameOrId>, delta: number): this {
    return this.#add(OpKind.increment, place, { value: encodeInt64(delta) });
  }

  delete(place: Place<NameOrId>): this {
    return this.#add(OpKind.delete, place, {});
  }

  get(place: Place<NameOrId>): this {
    return this.#add(OpKind.get, place, {});
  }

  /** Makes the transaction fail while the keyspace of a companion that it has written so far exceeds its quota. */
  requireQuota(): void {
    for (const [i, step] of this.success.entries()) this.success[i] = { ...step, needsQuota: true };
  }

  /** Reads a row if a check fails. */
  otherwiseGet({ keyspace, key }: Place<NameOrId>): this {
    this.failure.push({ kind: OpKind.get, keyspace, key: utf8(key) });
    return this;
  }

  #add(
    kind: RequestedStep['kind'],
    { keyspace, key }: Place<NameOrId>,
    fields: Partial<RequestedStep>,
  ): this {
    this.success.push({ kind, keyspace, key: utf8(key), ...fields });
    return this;
  }
}

/** The members of a step that writes a value as JSON. */
export function toValue(value: unknown): Pick<RequestedStep, 'value' | 'contentType'> {
  return { value: utf8(JSON.stringify(value)), contentType: JSON_TYPE };
}

function toCondition(expected: Expectation): Pick<RequestedCheck, 'condition' | 'revision' | 'value'> {
  if (typeof expected === 'boolean') return { condition: expected ? Condition.exists : Condition.absent };
  if (typeof expected === 'number') return { condition: Condition.revisionEquals, revision: expected };
  return { condition: Condition.matches, value: expected };
}

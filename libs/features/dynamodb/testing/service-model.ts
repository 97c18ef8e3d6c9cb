/** The service model of DynamoDB and its streams, as the installed SDK for JavaScript carries it. */
import * as tables from '@aws-sdk/client-dynamodb';
import * as streams from '@aws-sdk/client-dynamodb-streams';
import { NormalizedSchema } from '@smithy/core/schema';

type SchemaRef = Parameters<typeof NormalizedSchema.of>[0];

const EXPORTS: Readonly<Record<string, unknown>> = { ...streams, ...tables };
/** The enumerations that are not named like their members. */
const ENUMERATIONS: Readonly<Record<string, string>> = {
  Action: 'AttributeAction',
  AttributeType: 'ScalarAttributeType',
  ReturnValues: 'ReturnValue',
  Type: 'ShardFilterType',
};

export const OPERATIONS = new Map(
  Object.keys(EXPORTS).flatMap((exported) => {
    const name = /^(\w+)Command$/.exec(exported)?.[1];
    if (name === undefined) return [];
    const [input, output] = (EXPORTS[`${name}$`] as SchemaRef[])
      .slice(4)
      .map((one) => NormalizedSchema.of(one));
    return [[name, { input, output }] as const];
  }),
);

export interface Member {
  readonly name: string;
  /** With its structure, such as `TableDescription.TableName`. */
  readonly id: string;
  readonly schema: NormalizedSchema;
  /** A document that has only this member. Maps get the key `items`. */
  readonly wrap: (value: unknown) => object;
  /** Its values in a document. */
  readonly find: (document: unknown) => readonly unknown[];
}

/** The members at any depth, without those inside attribute values and inside the members that `isLeaf` selects. */
export function listMembers(
  schema: NormalizedSchema,
  isLeaf: (member: Member) => boolean,
): readonly Member[] {
  if (schema.isListSchema() || schema.isMapSchema())
    return listMembers(schema.getValueSchema(), isLeaf).map((inner) => ({
      ...inner,
      wrap: (value) => (schema.isListSchema() ? [inner.wrap(value)] : { items: inner.wrap(value) }),
      find: (document) => Object.values(document as object).flatMap(inner.find),
    }));
  if (!schema.isStructSchema() || schema.isUnionSchema()) return [];
  const [, , structure] = schema.getSchema() as [number, string, string, ...unknown[]];
  return [...schema.structIterator()].flatMap(([name, part]) => {
    const member: Member = {
      name,
      id: `${structure}.${name}`,
      schema: part,
      wrap: (value) => ({ [name]: value }),
      find: (document) => [(document as Record<string, unknown>)[name]].filter((one) => one !== undefined),
    };
    const nested = (isLeaf(member) ? [] : listMembers(part, isLeaf)).map((inner): Member => ({
      ...inner,
      wrap: (value) => member.wrap(inner.wrap(value)),
      find: (document) => member.find(document).flatMap(inner.find),
    }));
    return [member, ...nested];
  });
}

/** Empty unless the member is an enumeration. */
export function listValues({ name }: Member): readonly string[] {
  return Object.values(EXPORTS[ENUMERATIONS[name] ?? name] ?? {});
}

/** The result of `typeof` for its JSON. */
export function toJsonType({ schema }: Member): string {
  if (schema.isNumericSchema() || schema.isTimestampSchema()) return 'number';
  return schema.isStringSchema() ? 'string' : schema.isBooleanSchema() ? 'boolean' : 'object';
}

import type { ComparisonOptions, JsonSchema } from '@holdfast/client';
import { stringifyExactJson } from '@holdfast/json';
import { badRequest } from '@holdfast/wire';
import { type DeclaredModel, toJsonSchema } from './model-schema.ts';

type Sent = ComparisonOptions['keyspaces'][number];

/** A keyspace as an application wants it. */
export interface DeclaredKeyspace extends Pick<Sent, 'settings'> {
  /** Its schema is that of the documents which the codec `model` writes. */
  readonly model?: DeclaredModel | undefined;
  /** In place of a model. */
  readonly schema?: JsonSchema | undefined;
  /** By their names. */
  readonly indexes?: Readonly<Record<string, Omit<NonNullable<Sent['indexes']>[number], 'name'>>> | undefined;
}

/** All keyspaces of an application, by their names. */
export type Declaration = Readonly<Record<string, DeclaredKeyspace>>;

/** The form in which a gateway takes a declaration. The client checks the members that it passes on. @throws HoldfastError `HF_BAD_REQUEST` */
export function toSentKeyspaces(declaration: Declaration): Promise<readonly Sent[]> {
  const convert = async ([name, declared]: [string, DeclaredKeyspace]): Promise<Sent> => {
    if (Object.getPrototypeOf(declared ?? 0) !== Object.prototype || '~standard' in declared)
      throw badRequest(`${name}: declare a keyspace with an object such as { model: User }`);
    const { model, schema: given, indexes = {}, ...rest } = declared;
    if ('model' in declared && given !== undefined)
      throw badRequest(`${name}: declare a model or a schema, not both`);
    const refuse = (error: unknown): never => {
      throw badRequest(`${name}: its model has no JSON Schema: ${(error as Error).message}`);
    };
    // A model that is undefined by mistake, as after a circular import, must not drop the schema.
    const schema = 'model' in declared ? await toJsonSchema(model!).catch(refuse) : given;
    return {
      ...rest,
      name,
      schema: typeof schema === 'string' ? schema : stringifyExactJson(schema, true),
      indexes: Object.entries(indexes).map(([index, definition]) => ({ ...definition, name: index })),
    };
  };
  return Promise.all(Object.entries(declaration).map(convert));
}

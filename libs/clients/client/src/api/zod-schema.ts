/** A schema of zod, or of another library that implements Standard Schema (https://standardschema.dev). */
export interface ModelSchema<T = unknown> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Validation<T> | Promise<Validation<T>>;
  };
}

export type Validation<T> =
  | { readonly value: T; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly unknown[] | undefined;
      }[];
    };

/** What Standard Schema lacks: the parts of a schema, as zod 4 declares them. */
export interface ZodSchema extends ModelSchema {
  readonly def?: {
    readonly type?: string;
    readonly shape?: Readonly<Record<string, ZodSchema>>;
    readonly catchall?: ZodSchema;
    readonly innerType?: ZodSchema;
    readonly options?: readonly ZodSchema[];
    readonly element?: ZodSchema;
    readonly items?: readonly ZodSchema[];
    readonly rest?: ZodSchema | null;
    readonly valueType?: ZodSchema;
    readonly left?: ZodSchema;
    readonly right?: ZodSchema;
    readonly in?: ZodSchema;
    readonly out?: ZodSchema;
    readonly getter?: () => ZodSchema;
    readonly values?: readonly unknown[];
    readonly entries?: Readonly<Record<string, unknown>>;
    readonly coerce?: boolean;
    readonly checks?: readonly unknown[];
  };
}

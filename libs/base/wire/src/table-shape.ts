/** The structure of a FlatBuffers table for the verifier. Generated from the schema into `generated/layout.ts`. */
export interface TableShape {
  readonly name: string;
  /** By slot. Additional fields of later versions are ignored. */
  readonly fields: readonly FieldShape[];
}

interface FieldShape {
  readonly name: string;
  /** `scalar` is in the table itself; `vector` (of scalars or structs), `text` and `tables` are referenced. */
  readonly kind: 'scalar' | 'vector' | 'text' | 'tables';
  /** Size of the scalar or of one element. */
  readonly bytes: number;
  readonly required: boolean;
  /** The elements of `tables`. */
  readonly table?: TableShape;
}

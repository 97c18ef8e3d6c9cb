/** What a write or a deletion may replace. */
export interface Replaced {
  /** The required revision of the current value; `0` = no value; undefined in a leaderless keyspace. */
  readonly ifRevision: string | undefined;
  /** In a keyspace with concurrent values: only the values of this read are replaced. */
  readonly context: string | undefined;
}

export interface NewValue extends Replaced {
  readonly text: string;
  readonly contentType: string;
  /** `15m`, `never` or `keep`; empty for the default of the keyspace. */
  readonly ttl: string;
}

export function replacedHeaders({ ifRevision, context }: Replaced): Readonly<Record<string, string>> {
  return {
    ...(ifRevision !== undefined && { 'If-Match': `"${ifRevision}"` }),
    ...(context !== undefined && { 'Holdfast-Context': context }),
  };
}

/** A gateway as a function, for function platforms and for tests without sockets. */
export interface Handler {
  (request: Request): Promise<Response>;
  /** Closes the connections to the nodes. Not required on platforms that freeze and discard functions. */
  close(): Promise<void>;
}

/**
 * Creates a gateway that is called instead of listening. Create it once per process, because it keeps its connections.
 *
 * @param environment settings as variables, `HOLDFAST_SEEDS` and so on
 */
export function createHandler(environment: Readonly<Record<string, string | undefined>>): Promise<Handler>;

import { type Clock, PeriodicTask } from '@holdfast/io';

/** How often a node checks whether it is responsible, in milliseconds. */
const CHECK_MS = 250;

/** The handle of {@link runWhile}. */
export interface Duty<Work> {
  /** Undefined while this process is not responsible. */
  readonly work: Work | undefined;
  close(): void;
}

/** Keeps a connection open and some work running while `isResponsible`, as the leader of `meta` does for leases and producers. */
export function runWhile<Connection extends { close(): unknown }, Work extends { close(): void }>(
  clock: Clock,
  isResponsible: () => boolean,
  connect: () => Connection,
  start: (connection: Connection) => Work,
): Duty<Work> {
  let connection: Connection | undefined;
  let work: Work | undefined;
  const stop = (): void => {
    work?.close();
    void connection?.close();
    [connection, work] = [undefined, undefined];
  };
  const check = (): void => {
    if (isResponsible()) work ??= start((connection = connect()));
    else stop();
  };
  const checks = new PeriodicTask({ clock, intervalMs: CHECK_MS, run: check }).start();
  return {
    get work() {
      return work;
    },
    close() {
      checks.close();
      stop();
    },
  };
}

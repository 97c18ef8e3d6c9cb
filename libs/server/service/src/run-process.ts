import type { Logger } from '@holdfast/telemetry';
import { launched } from './launch.ts';
import { errorMessage } from './error-message.ts';
import type { Workload } from './memory/idle-memory.ts';

/** A started process: its workload, and how to stop it. */
export interface Running extends Workload {
  /** Accepts no new work, finishes running work, and closes. */
  stop(): Promise<void>;
}

export interface ProcessOptions {
  readonly log: Logger;
  /** Longest time for {@link Running.stop} after SIGTERM, in milliseconds. Then the process is ended. */
  readonly drainMs: number;
}

/** Ends the process after a fatal error: one log line, exit code 1. */
export type Fatal = (reason: string, error: unknown) => void;

/** Set by a supervisor that keeps the standard input of the process open: when the input ends, the process stops. */
export const SUPERVISED_VARIABLE = 'HOLDFAST_SUPERVISED';

/** Under `npm start` or `npx`, one Ctrl-C arrives from the terminal and again from npm, within this many milliseconds. */
const SAME_INTERRUPT_MS = 500;

const SIGNAL_NUMBERS = { SIGTERM: 15, SIGINT: 2 } as const;

/**
 * Runs a process until its end. SIGTERM and SIGINT stop it gracefully; a second signal, or a stop that takes longer
 * than `drainMs`, ends it at once. An uncaught exception ends it too, because its state is then unknown.
 */
export async function runProcess(
  { log, drainMs }: ProcessOptions,
  start: (fatal: Fatal) => Promise<Running>,
): Promise<void> {
  const fatal: Fatal = (reason, error) => {
    log.fatal({ err: error }, `${reason}: ${errorMessage(error)}`);
    process.exit(1);
  };
  process.on('uncaughtException', (error) => fatal('unexpected error', error));
  process.on('unhandledRejection', (error) => fatal('unhandled rejection', error));

  // Deferred, so that a handler exists for a signal that is sent after the first output.
  const starting = Promise.resolve().then(() => start(fatal));
  let stopping = false;
  let stoppingSinceMs = 0;
  const onSignal = (signal: keyof typeof SIGNAL_NUMBERS): void => {
    if (stopping) {
      if (signal === 'SIGINT' && performance.now() - stoppingSinceMs < SAME_INTERRUPT_MS) return;
      log.warn({ signal }, 'second signal: stopping at once');
      process.exit(128 + SIGNAL_NUMBERS[signal]);
    }
    stopping = true;
    stoppingSinceMs = performance.now();
    log.info({ signal }, 'stopping');
    setTimeout(
      () => fatal('not stopped in time', new Error(`still busy after ${drainMs} ms`)),
      drainMs,
    ).unref();
    starting
      .then((running) => running.stop())
      .then(
        () => {
          log.info('stopped');
          process.exit(0);
        },
        (error: unknown) => fatal('could not stop', error),
      );
  };
  process.on('SIGTERM', onSignal);
  process.on('SIGINT', onSignal);
  launched();
  if (process.env[SUPERVISED_VARIABLE] === '1') {
    // When the supervisor ends for any reason, its end of the pipe is closed, so no process is left running.
    process.stdin.once('close', () => stopping || onSignal('SIGTERM')).resume();
  }
  try {
    await starting;
  } catch (error) {
    fatal('could not start', error);
  }
}

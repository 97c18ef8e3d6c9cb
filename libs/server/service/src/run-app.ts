import { createLogger, type Logger } from '@holdfast/telemetry';
import { type LogSettings, openLog, switchLevelBySignal } from './settings/log-settings.ts';
import { releaseMemoryWhenIdle } from './memory/idle-memory.ts';
import { type Fatal, type Running, runProcess } from './run-process.ts';
import { reloadBySignal } from './settings/reload.ts';
import type { Environment } from './settings/settings.ts';
import { errorMessage } from './error-message.ts';

/** Settings that every app has. */
interface AppSettings extends LogSettings {
  /** Longest wait for running work before the stop, in milliseconds. */
  readonly drainMs: number;
  /** How long new work is still accepted after the signal, in milliseconds. */
  readonly leaveMs?: number;
}

/** Longest time for closing after that (last sync, files), in milliseconds. */
const CLOSE_MS_MAX = 5000;

/** Runs an app: reads its settings from the environment, creates its logger, then calls {@link runProcess}. */
export async function runApp<S extends AppSettings>(
  app: string,
  read: (environment: Environment) => S,
  start: (settings: S, log: Logger, fatal: Fatal) => Promise<Running>,
): Promise<void> {
  let settings: S;
  let log: Logger;
  try {
    settings = read(process.env);
    log = openLog(app, settings);
  } catch (error) {
    createLogger({ app, level: 'info' }).fatal(errorMessage(error));
    process.exit(1);
  }
  // On a busy machine, loading the program can take longer than everything after it.
  log.info({ afterMs: Math.round(performance.now()) }, 'starting');
  switchLevelBySignal(log);
  reloadBySignal(log);
  const { drainMs, leaveMs = 0 } = settings;
  await runProcess({ log, drainMs: leaveMs + drainMs + CLOSE_MS_MAX }, async (fatal) => {
    const running = await start(settings, log, fatal);
    releaseMemoryWhenIdle(running);
    return running;
  });
}

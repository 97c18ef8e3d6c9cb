import { createLogger, LineOutput, LogFile, LOG_LEVELS, type Logger } from '@holdfast/telemetry';
import { z } from 'zod';

const MEBIBYTE = 2 ** 20;

/** The settings for the logs of every process. */
export const logSettings = {
  logLevel: z
    .enum(LOG_LEVELS)
    .default('info')
    .describe(`One of ${LOG_LEVELS.join(', ')}. The signal SIGUSR2 changes to debug, and back.`),
  logFile: z
    .string()
    .min(1)
    .optional()
    .describe('File for the logs, one per process. Default: standard output.'),
  logFileBytesMax: z.coerce
    .number()
    .int()
    .min(1024)
    .default(64 * MEBIBYTE)
    .describe('Size at which the file is replaced, in bytes.'),
  logFileHoursMax: z.coerce
    .number()
    .positive()
    .default(24)
    .describe('Time after which the file is replaced, in hours.'),
  logArchive: z
    .string()
    .min(1)
    .optional()
    .describe('Directory for earlier files, which are compressed. Default: archive, beside the file.'),
  logArchiveBytesMax: z.coerce
    .number()
    .int()
    .min(0)
    .default(1024 * MEBIBYTE)
    .describe('Size of all earlier files together, in bytes. Beyond it, the oldest are removed.'),
};

export type LogSettings = z.output<z.ZodObject<typeof logSettings>>;

/** The logger of a process. @throws Error when its file cannot be opened */
export function openLog(app: string, settings: LogSettings): Logger {
  const { logLevel: level, logFile: path } = settings;
  if (path === undefined) return createLogger({ app, level });
  const file = new LogFile({
    path,
    bytesMax: settings.logFileBytesMax,
    hoursMax: settings.logFileHoursMax,
    archive: settings.logArchive,
    archiveBytesMax: settings.logArchiveBytesMax,
  });
  return createLogger({ app, level, destination: new LineOutput(file.write) });
}

/** Lets an operator see more without a restart: SIGUSR2 changes between the level of the settings and `debug`. */
export function switchLevelBySignal(log: Logger): void {
  const { level } = log;
  process.on('SIGUSR2', () => {
    const now = log.level === level ? 'debug' : level;
    // Also visible where the settings only want warnings.
    log.level = 'debug';
    log.info({ now }, 'log level changed');
    log.level = now;
  });
}

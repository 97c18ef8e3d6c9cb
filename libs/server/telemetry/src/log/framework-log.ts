import type { Logger } from './logger.ts';

/**
 * Receives the log messages of the framework (compatible with NestJS' `LoggerService`). Its level "log" is used for the
 * usual messages at startup, so it becomes `debug`; warnings and errors keep their level.
 */
export class FrameworkLog {
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  log(message: unknown, ...rest: unknown[]): void {
    this.#logger.debug(extractFields(rest), toText(message));
  }

  debug(message: unknown, ...rest: unknown[]): void {
    this.#logger.debug(extractFields(rest), toText(message));
  }

  verbose(message: unknown, ...rest: unknown[]): void {
    this.#logger.trace(extractFields(rest), toText(message));
  }

  warn(message: unknown, ...rest: unknown[]): void {
    this.#logger.warn(extractFields(rest), toText(message));
  }

  error(message: unknown, ...rest: unknown[]): void {
    this.#logger.error(extractFields(rest), toText(message));
  }

  fatal(message: unknown, ...rest: unknown[]): void {
    this.#logger.fatal(extractFields(rest), toText(message));
  }
}

/** The last argument of the framework is the context; the one before can be a stack trace. */
function extractFields(rest: readonly unknown[]): { context?: unknown; stack?: unknown } {
  if (rest.length === 0) return {};
  const context = rest.at(-1);
  return rest.length === 1 ? { context } : { context, stack: rest[0] };
}

function toText(message: unknown): string {
  return message instanceof Error ? message.message : String(message);
}

import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { decodeFile } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import type { z } from 'zod';
import { addReloadable } from './reload.ts';
import { type Environment, findSettingFile, SettingsError, variableName } from './settings.ts';
import { errorMessage } from '../error-message.ts';

/** Interval at which the files are read, in milliseconds. */
const POLL_INTERVAL_MS = 10_000;

export type SettingsShape = Readonly<Record<string, z.ZodType>>;
export type SettingsOf<Shape extends SettingsShape> = {
  readonly [Key in keyof Shape]?: z.output<Shape[Key]>;
};

export interface SettingsFilesOptions<Shape extends SettingsShape> {
  /** The schemas of the settings that change together, such as a certificate and its key. */
  readonly shape: Shape;
  /** Their values at the start of the process. */
  readonly settings: NoInfer<SettingsOf<Shape>>;
  /** Uses new values. @throws when they do not fit together; it must not have changed anything then */
  readonly apply?: (settings: NoInfer<SettingsOf<Shape>>, previous: NoInfer<SettingsOf<Shape>>) => void;
  /** Called after every poll, whatever its result. */
  readonly polled?: () => void;
  readonly log: Pick<Logger, 'info' | 'warn'>;
  /** The one that the settings were read from. Default: that of the process. */
  readonly environment?: Environment | undefined;
}

/**
 * Follows the files of some settings (the variables with the suffix `_FILE`), so that certificates and secrets can be
 * replaced without a restart. While a file is missing or invalid, all settings of the group keep their values. A setting
 * that does not come from a file never changes.
 */
export class SettingsFiles<Shape extends SettingsShape> {
  readonly #options: SettingsFilesOptions<Shape>;
  readonly #files: readonly { readonly key: string; readonly path: string }[];
  readonly #timer: NodeJS.Timeout;
  readonly #unregister: () => void;
  #current: SettingsOf<Shape>;
  /** Why the content of the files was not used at the last poll. */
  #failure: string | undefined;
  /** Polls run one after the other, so that older content never replaces newer. */
  #lastPoll = Promise.resolve(true);

  /** Applies the current content at once: it can have changed between the start of the process and this call. */
  constructor(options: SettingsFilesOptions<Shape>) {
    const { shape, settings, environment = process.env } = options;
    this.#options = options;
    this.#current = settings;
    this.#files = Object.keys(shape).flatMap((key) => {
      const path = findSettingFile(variableName(key), environment);
      return path === undefined || settings[key] === undefined ? [] : [{ key, path }];
    });
    try {
      this.#use(this.#files.map(({ path }) => decodeFile(readFileSync(path), path)));
    } catch (error) {
      this.#failed(error);
    }
    this.#timer = setInterval(() => void this.poll(), POLL_INTERVAL_MS).unref();
    this.#unregister = addReloadable({
      variables: this.#files.map(({ key }) => variableName(key)),
      reload: () => this.poll().then(() => this.#failure),
    });
  }

  /** The values in use. */
  get current(): SettingsOf<Shape> {
    return this.#current;
  }

  /** Reads the files now. Never rejects. @returns whether their content is in use */
  poll(): Promise<boolean> {
    return (this.#lastPoll = this.#lastPoll.then(() => this.#read()));
  }

  close(): void {
    clearInterval(this.#timer);
    this.#unregister();
  }

  async #read(): Promise<boolean> {
    try {
      const settings = this.#use(
        await Promise.all(this.#files.map(async ({ path }) => decodeFile(await readFile(path), path))),
      );
      if (settings.length > 0) this.#options.log.info({ settings }, 'settings reloaded');
      this.#failure = undefined;
    } catch (error) {
      this.#failed(error);
    }
    this.#options.polled?.();
    return this.#failure === undefined;
  }

  /** @param texts the content of each file @returns the variables that have changed */
  #use(texts: readonly string[]): readonly string[] {
    const { shape, apply } = this.#options;
    const changes: Record<string, unknown> = {};
    for (const [i, { key }] of this.#files.entries()) {
      const { data, error } = shape[key].safeParse(texts[i].trimEnd());
      if (error !== undefined)
        throw new SettingsError(error.issues.map(({ message }) => `${variableName(key)}: ${message}`));
      if (!isDeepStrictEqual(data, this.#current[key])) changes[key] = data;
    }
    const changed = Object.keys(changes);
    if (changed.length === 0) return [];
    const next = { ...this.#current, ...changes };
    apply?.(next, this.#current);
    this.#current = next;
    return changed.map(variableName);
  }

  #failed(error: unknown): void {
    const failure = errorMessage(error);
    if (failure !== this.#failure) {
      const settings = this.#files.map(({ key }) => variableName(key));
      this.#options.log.warn(
        { err: error, settings },
        'the files cannot be used: the previous settings stay',
      );
    }
    this.#failure = failure;
  }
}

import type { Logger } from '@holdfast/telemetry';
import { SettingsFiles, type SettingsOf } from './settings-files.ts';
import { type Environment, listSetting } from './settings.ts';
import { nodeTokenSetting } from './transport-settings.ts';

/** The settings of `/metrics`, which every process serves. */
export const metricsSettings = {
  metricsToken: listSetting(nodeTokenSetting)
    .optional()
    .describe(
      'Bearer token that `/metrics` requires; several, separated by commas or newlines, during a rotation. The admin app sends the first one to gateways and data nodes. Read it from a file with HOLDFAST_METRICS_TOKEN_FILE.',
    ),
};

/** The tokens of `/metrics`, which follow their file. */
export class MetricsTokens {
  readonly #files: SettingsFiles<typeof metricsSettings>;

  constructor(settings: SettingsOf<typeof metricsSettings>, log: Logger, environment?: Environment) {
    this.#files = new SettingsFiles({ shape: metricsSettings, settings, log, environment });
  }

  /** Undefined when the metrics are public. */
  get current(): readonly string[] | undefined {
    return this.#files.current.metricsToken;
  }

  close(): void {
    this.#files.close();
  }
}

import { z } from 'zod';
import { listSetting } from './settings.ts';

/** What a process in production can be allowed, each with its risk. */
const RISKS = {
  'plain-http': 'tokens and values would travel in clear text',
  'plain-tcp': 'the connections of data nodes would not be encrypted',
  'unencrypted-disk': 'the data directory would not be encrypted',
  'unencrypted-backups': 'backups would not be encrypted',
  'open-metrics': 'anybody could read the metrics',
} as const;

export type Insecurity = keyof typeof RISKS;

export const insecureSettings = {
  allowInsecure: listSetting(z.enum(Object.keys(RISKS) as Insecurity[]))
    .optional()
    .describe(
      'What a process with HOLDFAST_ENV=production may do without: `plain-http` (HTTPS), `plain-tcp` (mutual TLS to and between data nodes), `unencrypted-disk`, `unencrypted-backups`, `open-metrics`.',
    ),
};

export interface InsecureSettings {
  readonly env: 'development' | 'production';
  readonly allowInsecure?: readonly Insecurity[] | undefined;
}

/**
 * A check for the schema of an app: in production, a protection must be set up, or waived in `HOLDFAST_ALLOW_INSECURE`.
 *
 * ```ts
 * schema.check(requireInProduction('plain-tcp', 'tlsCert'))
 * ```
 *
 * @param key the setting that provides the protection; the error names it
 * @param isProtected default: whether that setting has a value
 */
export function requireInProduction<S extends InsecureSettings>(
  insecurity: Insecurity,
  key: keyof S & string,
  isProtected = (settings: S): boolean => settings[key] !== undefined,
): z.core.$ZodCheck<S> {
  return z.refine<S>(
    (settings) =>
      settings.env !== 'production' ||
      settings.allowInsecure?.includes(insecurity) === true ||
      isProtected(settings),
    {
      path: [key],
      error: `${RISKS[insecurity]}. To accept that in production, add ${insecurity} to HOLDFAST_ALLOW_INSECURE`,
    },
  );
}

import { certificatesSetting, parseCertificates, pemSetting, type SettingsOf } from '@holdfast/service';
import { z } from 'zod';

/** HTTPS of the gateway and the admin app. Check them with {@link checkHttps}. */
export const httpsSettings = {
  httpsCert: certificatesSetting
    .optional()
    .describe(
      'Certificate for HTTPS, followed by intermediate ones (PEM). With it, the port serves only HTTPS. Usually set with HOLDFAST_HTTPS_CERT_FILE.',
    ),
  httpsKey: pemSetting
    .optional()
    .describe('Private key of that certificate (PEM). Read it from a file with HOLDFAST_HTTPS_KEY_FILE.'),
  httpsClientCa: certificatesSetting
    .optional()
    .describe(
      'Root or intermediate authorities that sign the certificates of callers (PEM), other than that of HOLDFAST_TLS_CA. Callers without a certificate use tokens. Usually set with HOLDFAST_HTTPS_CLIENT_CA_FILE.',
    ),
};

export type HttpsSettings = SettingsOf<typeof httpsSettings>;

export type CheckedSettings = HttpsSettings & {
  readonly httpsClientGrants?: unknown;
  readonly tlsCa?: string | undefined;
};

/** A check for schemas with {@link httpsSettings}: the settings are complete, and callers have an authority of their own. */
export const checkHttps: z.core.$ZodCheck<CheckedSettings> = z.superRefine<CheckedSettings>(
  (settings, context) => {
    const refuse = (key: keyof CheckedSettings, message: string): void =>
      context.addIssue({ code: 'custom', path: [key], message });
    const require = (key: keyof CheckedSettings, by: keyof CheckedSettings, reason: string): void => {
      if (settings[by] !== undefined && settings[key] === undefined) refuse(key, reason);
    };
    require('httpsKey', 'httpsCert', 'the certificate for HTTPS needs its key');
    require('httpsCert', 'httpsKey', 'the key for HTTPS needs its certificate');
    require('httpsCert', 'httpsClientCa', 'client certificates need HTTPS');
    require('httpsClientGrants', 'httpsClientCa', 'no client certificate would have any right');
    require('httpsClientCa', 'httpsClientGrants', 'no client certificate could be verified');
    const problem = findClientCaProblem(settings);
    if (problem !== undefined) refuse('httpsClientCa', problem);
  },
);

/** Why `httpsClientCa` cannot be used; undefined when it can. */
export function findClientCaProblem({ httpsClientCa, tlsCa = '' }: CheckedSettings): string | undefined {
  if (httpsClientCa === undefined) return undefined;
  try {
    const ofCluster = parseCertificates(tlsCa);
    const isShared = parseCertificates(httpsClientCa).some((one) =>
      ofCluster.some(
        (other) =>
          other.publicKey.equals(one.publicKey) || one.verify(other.publicKey) || other.verify(one.publicKey),
      ),
    );
    return isShared
      ? 'must not have an authority of HOLDFAST_TLS_CA, nor one that signs or is signed by such an authority: data nodes would accept the certificates of callers, and those of processes would identify callers'
      : undefined;
  } catch {
    return 'this or HOLDFAST_TLS_CA has a malformed certificate';
  }
}

import { listSetting } from '@holdfast/service';
import { z } from 'zod';
import { certificateGrantsSetting } from './certificates/certificate-grants.ts';
import { groupGrantsSetting } from './grants/group-grants.ts';

/** Keys with this prefix are for development. Production rejects them. */
const DEVELOPMENT_KEY_PREFIX = 'hf_dev_';
/** 32 characters of base64url have 192 bits. */
const ROOT_KEY_LENGTH = { min: 32, max: 512 } as const;

/** The old and the new key during a rotation, and room for one that is interrupted. */
const ROOT_KEYS_MAX = 4;

/** Separated by white space, because a key can contain commas. */
const rootKeysSetting = z.preprocess(
  (value) => (typeof value === 'string' ? value.trim().split(/\s+/) : value),
  z
    .array(
      z
        .string()
        .regex(/^[\x21-\x7e]+$/, 'printable ASCII without spaces')
        .min(ROOT_KEY_LENGTH.min)
        .max(ROOT_KEY_LENGTH.max),
    )
    .min(1)
    .max(ROOT_KEYS_MAX),
);

function perSecond(what: string) {
  return z.coerce
    .number()
    .positive()
    .max(1e9)
    .optional()
    .describe(`${what}, at this gateway. The token can set another limit; the root key has none.`);
}

/** The settings for authentication. */
export const tokenSettings = {
  env: z
    .enum(['development', 'production'])
    .default('development')
    .describe(
      '`production` rejects disabled authentication and development keys, and requires HTTPS, TLS and a token for metrics unless HOLDFAST_ALLOW_INSECURE waives them.',
    ),
  auth: z
    .enum(['required', 'off'])
    .default('required')
    .describe('`off` disables authentication; development only.'),
  authWithoutMajority: z
    .enum(['allow', 'refuse'])
    .default('allow')
    .describe(
      'While no majority of the nodes answers, `allow` keeps accepting the API keys and sessions that this process has verified before and that stay in use. `refuse` responds with 503 to those too.',
    ),
  rootKey: rootKeysSetting
    .optional()
    .describe(
      `API key with all rights, ${ROOT_KEY_LENGTH.min} to ${ROOT_KEY_LENGTH.max} characters. During a rotation, one key per line. Read it from a file with HOLDFAST_ROOT_KEY_FILE.`,
    ),
  rootKeySha256: listSetting(z.string().regex(/^[0-9a-f]{64}$/, '64 hexadecimal digits in lower case'))
    .optional()
    .describe(
      'SHA-256 of the root key in hexadecimal digits, in place of HOLDFAST_ROOT_KEY, so that the key itself is on no machine. During a rotation, one per line. Read it from a file with HOLDFAST_ROOT_KEY_SHA256_FILE.',
    ),
  httpsClientGrants: certificateGrantsSetting
    .optional()
    .describe(
      'Rights of client certificates, by their common name, as JSON: `{"billing":{"grants":[{"role":"write","keyspace":"orders"}]}}`. Usually set with HOLDFAST_HTTPS_CLIENT_GRANTS_FILE.',
    ),
  jwtKeys: z
    .string()
    .min(1)
    .optional()
    .describe('Public keys that verify JWTs: file or https URL of a JSON Web Key Set.'),
  jwtKeysMaxAgeMinutes: z.coerce
    .number()
    .int()
    .min(1)
    .max(30 * 24 * 60)
    .default(24 * 60)
    .describe(
      'How long the last keys from a URL or an issuer stay in use while they cannot be read again, in minutes. After that, JWTs get 503.',
    ),
  jwtIssuer: z
    .url()
    .optional()
    .describe(
      'Required issuer of JWTs. Without HOLDFAST_JWT_KEYS, the keys are found through its OpenID configuration.',
    ),
  jwtAudience: z
    .string()
    .min(1)
    .optional()
    .describe('Required audience of JWTs. Must be set when JWTs are accepted.'),
  jwtGroupsClaim: z
    .string()
    .min(1)
    .default('groups')
    .describe('Claim with the groups of a JWT. A dot leads into an object: `realm_access.roles`.'),
  jwtGroupGrants: groupGrantsSetting
    .optional()
    .describe(
      'Grants of the JWTs of each group, as JSON: `{"billing":[{"role":"write","keyspace":"orders"}]}`.',
    ),
  jwtClockToleranceSeconds: z.coerce
    .number()
    .int()
    .min(0)
    .max(300)
    .default(30)
    .describe('Accepted difference between the clocks of the issuer and the gateway, in seconds.'),
};

/** The settings for authentication and limits. */
export const accessSettings = {
  ...tokenSettings,
  limitRequestsPerSecond: perSecond(
    'Limit of requests per second for each principal; every operation of a batch counts',
  ),
  limitBytesPerSecond: perSecond(
    'Limit of bytes per second for each principal, in request and response bodies',
  ),
  limitWatchers: z.coerce
    .number()
    .int()
    .min(0)
    .optional()
    .describe(
      'Limit of open watches for each principal, at this gateway. The token can set another limit; the root key has none.',
    ),
};

type TokenSettings = z.output<z.ZodObject<typeof tokenSettings>>;
/** An app without limits has only {@link tokenSettings}. */
export type AccessSettings = TokenSettings &
  Partial<z.output<z.ZodObject<typeof accessSettings>>> & {
    /** Temporary tokens of a client certificate end when its authority is removed from these. */
    readonly httpsClientCa?: string | undefined;
    readonly tlsCa?: string | undefined;
    /** Only gateways have it. */
    readonly wrappingKey?: string | undefined;
  };

/** Problems of the settings in combination, one sentence each. */
export function accessProblems(settings: TokenSettings): string[] {
  const { env, auth, rootKey, jwtKeys, jwtIssuer, jwtAudience } = settings;
  const problems: string[] = [];
  const takesJwts = jwtKeys !== undefined || jwtIssuer !== undefined;
  if (auth === 'off') {
    if (env === 'production') problems.push('HOLDFAST_AUTH: off is refused in production');
    return problems;
  }
  if (
    (rootKey ?? settings.rootKeySha256) === undefined &&
    !takesJwts &&
    settings.httpsClientGrants === undefined
  ) {
    problems.push(
      'HOLDFAST_ROOT_KEY: is missing: no caller could authenticate. Set it, HOLDFAST_JWT_KEYS, or HOLDFAST_AUTH=off for development',
    );
  }
  if (env === 'production' && rootKey?.some((key) => key.startsWith(DEVELOPMENT_KEY_PREFIX)) === true) {
    problems.push('HOLDFAST_ROOT_KEY: a development key is refused in production');
  }
  if (takesJwts && jwtAudience === undefined) {
    problems.push('HOLDFAST_JWT_AUDIENCE: is missing: tokens issued for any other service would be accepted');
  }
  if (!takesJwts && jwtAudience !== undefined) {
    problems.push('HOLDFAST_JWT_AUDIENCE: needs HOLDFAST_JWT_KEYS or HOLDFAST_JWT_ISSUER');
  }
  if (!takesJwts && settings.jwtGroupGrants !== undefined) {
    problems.push('HOLDFAST_JWT_GROUP_GRANTS: needs HOLDFAST_JWT_KEYS or HOLDFAST_JWT_ISSUER');
  }
  for (const [name, value] of [
    ['HOLDFAST_JWT_KEYS', jwtKeys],
    ['HOLDFAST_JWT_ISSUER', jwtIssuer],
  ] as const) {
    if (env === 'production' && value?.startsWith('http:') === true) {
      problems.push(`${name}: http is refused in production: the keys could be changed in transit`);
    }
  }
  return problems;
}

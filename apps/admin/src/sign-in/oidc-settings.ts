import { groupGrantsSetting, type GroupMapping } from '@holdfast/access';
import { z } from 'zod';

const SESSION_MINUTES = { default: 8 * 60, max: 24 * 60 } as const;
const webUrl = z.url({ protocol: /^https?$/ });

/** The settings for single sign-on to the console. */
export const oidcSettings = {
  oidcIssuer: webUrl
    .optional()
    .describe('Issuer of the OpenID Connect provider with which people sign in to the console.'),
  oidcClientId: z.string().min(1).optional().describe('Id of the client that is registered at the provider.'),
  oidcClientSecret: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Secret of the client; absent for a public client. Read it from a file with HOLDFAST_OIDC_CLIENT_SECRET_FILE.',
    ),
  oidcRedirectUrl: webUrl
    .refine((url) => !/[?#]/.test(url), 'has neither a query nor a fragment')
    .optional()
    .describe('Address of the console as browsers reach it, which is registered as the redirect URI.'),
  oidcScopes: z
    .string()
    .refine((scopes) => scopes.split(' ').includes('openid'), 'must include openid')
    .default('openid')
    .describe(
      'Scopes to request, separated by spaces. Dex sends groups only with `openid groups`; Keycloak refuses a scope that it does not have.',
    ),
  oidcUsernameClaim: z
    .string()
    .min(1)
    .default('sub')
    .describe('Claim that names a person in the audit log. `email` is accepted only if it is verified.'),
  oidcGroupsClaim: z
    .string()
    .min(1)
    .default('groups')
    .describe('Claim with the groups of a person. A dot leads into an object: `realm_access.roles`.'),
  oidcGroupGrants: groupGrantsSetting
    .optional()
    .describe('Grants of each group, as JSON: `{"operators":[{"role":"admin","keyspace":"*"}]}`.'),
  oidcSessionMinutes: z.coerce
    .number()
    .int()
    .min(1)
    .max(SESSION_MINUTES.max)
    .default(SESSION_MINUTES.default)
    .describe('Lifetime of a session, in minutes. Changes of groups apply at the next sign-in.'),
};

type OidcSettings = z.output<z.ZodObject<typeof oidcSettings>>;

/** A complete configuration of single sign-on. */
export interface OidcOptions extends GroupMapping {
  readonly issuer: URL;
  readonly clientId: string;
  readonly clientSecret: string | undefined;
  readonly redirectUrl: string;
  readonly scopes: string;
  readonly usernameClaim: string;
  readonly sessionMs: number;
}

const REQUIRED = ['oidcIssuer', 'oidcClientId', 'oidcRedirectUrl', 'oidcGroupGrants'] as const;

/** A refinement of schemas with {@link oidcSettings}. */
export function checkOidcSettings(
  settings: OidcSettings & { readonly env: string },
  context: z.RefinementCtx,
): void {
  if (REQUIRED.every((name) => settings[name] === undefined)) return;
  const refuse = (name: string, message: string): void =>
    context.addIssue({ code: 'custom', path: [name], message });
  for (const name of REQUIRED) if (settings[name] === undefined) refuse(name, 'single sign-on needs it');
  for (const name of ['oidcIssuer', 'oidcRedirectUrl'] as const) {
    if (settings.env === 'production' && /^http:/i.test(settings[name] ?? ''))
      refuse(name, 'http is refused in production');
  }
}

/** Undefined when single sign-on is not configured. */
export function readOidcOptions(settings: OidcSettings): OidcOptions | undefined {
  const { oidcIssuer, oidcClientId: clientId, oidcRedirectUrl, oidcGroupGrants = {} } = settings;
  if (oidcIssuer === undefined || clientId === undefined || oidcRedirectUrl === undefined) return undefined;
  return {
    issuer: new URL(oidcIssuer),
    clientId,
    clientSecret: settings.oidcClientSecret,
    // The token request has the normalized URL, and providers compare it with that of the authorization request.
    redirectUrl: new URL(oidcRedirectUrl).href,
    scopes: settings.oidcScopes,
    usernameClaim: settings.oidcUsernameClaim,
    groupsClaim: settings.oidcGroupsClaim,
    groupGrants: new Map(Object.entries(oidcGroupGrants)),
    sessionMs: settings.oidcSessionMinutes * 60_000,
  };
}

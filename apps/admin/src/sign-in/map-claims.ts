import type { GrantJson } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';
import type { OidcOptions } from './oidc-settings.ts';

/** The limit of `sub` (OpenID Connect Core 1.0, section 2), without control characters and lone surrogates. */
const USERNAME = /^[^\p{Cc}\p{Cs}\p{Bidi_Control}]{1,255}$/u;

export type Claims = Readonly<Record<string, unknown>>;

export interface Person {
  readonly user: string;
  /** Those of all groups; empty when none of the person's groups has any. */
  readonly grants: readonly GrantJson[];
}

/**
 * The name and the rights of the person whom verified claims describe.
 *
 * @param sources each claim is taken from the first one that has it
 * @throws HoldfastError HF_FORBIDDEN when the claims have no usable name
 */
export function mapClaims(
  sources: readonly Claims[],
  {
    usernameClaim,
    groupsClaim,
    groupGrants,
  }: Pick<OidcOptions, 'usernameClaim' | 'groupsClaim' | 'groupGrants'>,
): Person {
  const findSource = (name: string): Claims => sources.find((source) => name in source) ?? {};
  const { [usernameClaim]: user, email_verified: isVerified } = findSource(usernameClaim);
  if (typeof user !== 'string' || !USERNAME.test(user)) {
    throw new HoldfastError('HF_FORBIDDEN', {
      detail: `the provider has sent no name in the claim ${usernameClaim}`,
    });
  }
  // At many providers, people can enter any address.
  if (usernameClaim === 'email' && isVerified !== true) {
    throw new HoldfastError('HF_FORBIDDEN', { detail: 'the provider has not verified the email address' });
  }
  // Some providers send a single group as a string.
  const groups = new Set([findSource(groupsClaim)[groupsClaim]].flat());
  return { user, grants: [...groupGrants].flatMap(([group, grants]) => (groups.has(group) ? grants : [])) };
}

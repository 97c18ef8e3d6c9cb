import {
  AccessDenied,
  actAsPrincipal,
  describeGroups,
  Public,
  RequireToken,
  type TemporaryTokens,
} from '@holdfast/access';
import { bearerToken } from '@holdfast/http';
import type { Logger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { Body, Controller, Delete, Get, Header, Headers, HttpCode, Inject, Post } from '@nestjs/common';
import { z } from 'zod';
import { BodyLimit } from '../body-parser.ts';
import { IS_DEVELOPMENT, LOG, RELYING_PARTY, TEMPORARY_TOKENS } from '../tokens.ts';
import { mapClaims } from './map-claims.ts';
import type { AuthorizationRequest, RelyingParty } from './relying-party.ts';

/** Small, because these bodies are read without a token. Some providers have codes of two kilobytes. */
const BODY_BYTES_MAX = 8 * 1024;

const responseSchema = z.strictObject({
  /** The query string with which the provider has redirected the browser. */
  response: z.string(),
  /** RFC 7636, section 4.1. */
  verifier: z.string().regex(/^[\w.~-]{43,128}$/),
});

/**
 * Single sign-on. A session is a bearer token that the page keeps like an API key, so there are no cookies and no requests
 * that another site could forge. Only the page uses these routes, so they are not in the API document.
 */
@Controller('auth')
export class SignInController {
  constructor(
    @Inject(RELYING_PARTY) private readonly party: RelyingParty | null,
    @Inject(TEMPORARY_TOKENS) private readonly tokens: TemporaryTokens,
    @Inject(LOG) private readonly log: Logger,
    @Inject(IS_DEVELOPMENT) private readonly isDevelopment: boolean,
  ) {}

  @Get('methods')
  @Public()
  methods(): { readonly oidc: boolean; readonly link: boolean } {
    return { oidc: this.party !== null, link: this.isDevelopment };
  }

  @Get('authorization-request')
  @Public()
  @Header('cache-control', 'no-store')
  begin(): Promise<AuthorizationRequest> {
    return this.#demandParty().begin();
  }

  @Post('session')
  @Public()
  @BodyLimit(BODY_BYTES_MAX)
  @Header('cache-control', 'no-store')
  async signIn(
    @Body({ schema: responseSchema }) { response, verifier }: z.output<typeof responseSchema>,
  ): Promise<{ readonly token: string; readonly user: string }> {
    const party = this.#demandParty();
    const { user, groups, grants } = mapClaims(await party.complete(response, verifier), party.options);
    const principal = `oidc:${user}`;
    if (grants.length === 0) {
      const detail = `${user} is in no group that has rights in this cluster`;
      this.log.info(
        { reason: 'no group has grants', user, ...describeGroups(groups, party.options) },
        'a sign-in was refused',
      );
      throw new AccessDenied('HF_FORBIDDEN', { principal }, detail);
    }
    const { token } = await actAsPrincipal(principal, () =>
      this.tokens.openSession(user, grants, party.options.sessionMs),
    );
    return { token, user };
  }

  @Delete('session')
  @HttpCode(204)
  @RequireToken()
  signOut(@Headers('authorization') authorization: string | undefined): Promise<void> {
    return this.tokens.closeSession(bearerToken(authorization) ?? '');
  }

  #demandParty(): RelyingParty {
    if (this.party !== null) return this.party;
    throw new HoldfastError('HF_NOT_FOUND', {
      detail: 'single sign-on is not configured: HOLDFAST_OIDC_ISSUER',
    });
  }
}

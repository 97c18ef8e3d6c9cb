import { randomUUID } from 'node:crypto';
import type { DirectClient } from '@holdfast/client/direct';
import { findClientCaProblem, httpsSettings } from '@holdfast/http';
import { asError, type Clock } from '@holdfast/io';
import { type Environment, SettingsError, SettingsFiles, tlsSettings } from '@holdfast/service';
import type { Logger } from '@holdfast/telemetry';
import { Accounts } from './usage/accounts.ts';
import { accessProblems, type AccessSettings, tokenSettings } from './access-settings.ts';
import { ApiKeyRing } from './api-keys/api-key-ring.ts';
import { ApiKeyStore } from './api-keys/api-key-store.ts';
import {
  type Authenticator,
  OpenAccess,
  RootKey,
  TokenAuthenticator,
  type TokenSource,
} from './authenticator.ts';
import { CertificateGrants } from './certificates/certificate-grants.ts';
import { DynamoDbCredentials } from './dynamodb/dynamodb-credentials.ts';
import { WrappedSecrets } from './secrets/wrapped-secrets.ts';
import { WrappingKeys, wrappingKeySetting } from './secrets/wrapping-keys.ts';
import { JwtKeys } from './jwt/jwt-keys.ts';
import { JwtTokens } from './jwt/jwt-tokens.ts';
import { keysOfFile, keysOfIssuer, keysOfUrl } from './jwt/key-sources.ts';
import { Owners } from './owners.ts';
import { RestoredKeyspaces } from './grants/restored-keyspaces.ts';
import { CREDENTIAL_REFRESH_MS } from './cluster/credential-cache.ts';
import { SystemRecords } from './cluster/system-records.ts';
import { TemporaryTokens } from './temporary/temporary-tokens.ts';
import { UsageStore } from './usage/usage-store.ts';

/** How often the keys for JWTs are asked whether a refresh is due, in milliseconds. */
const JWT_KEYS_POLL_MS = 500;

/** The services for the routes that manage access. */
export interface AccessManagement {
  readonly store: ApiKeyStore;
  readonly ring: ApiKeyRing;
  readonly tokens: TemporaryTokens;
  readonly dynamoDbCredentials: DynamoDbCredentials;
  readonly secrets: WrappedSecrets;
  readonly accounts: Accounts;
  readonly usage: UsageStore;
  readonly restored: Pick<RestoredKeyspaces, 'awaitSuccessors'>;
  readonly clock: Clock;
}

export interface Access {
  readonly authenticator: Authenticator;
  readonly management: AccessManagement;
  readonly owners: Owners;
  /** Undefined when the settings name no issuer. */
  readonly jwts: JwtTokens | undefined;
  /** Stops following the credentials in use, the keys for JWTs, and the files of the root key, the wrapping key, and the grants and authorities of certificates. */
  close(): void;
}

/**
 * Builds authentication and limits from the settings.
 *
 * @param environment the one that the settings were read from. Default: that of the process.
 * @throws SettingsError with all problems
 */
export function createAccess(
  settings: AccessSettings,
  client: Pick<DirectClient, 'execute'>,
  clock: Clock,
  log: Logger,
  environment?: Environment,
): Access {
  const problems = accessProblems(settings);
  if (problems.length > 0) throw new SettingsError(problems);
  const records = new SystemRecords(client, { needsMajority: settings.authWithoutMajority === 'refuse' });
  const store = new ApiKeyStore(records);
  const ring = new ApiKeyRing(store, clock);
  // JWTs and grants are bound to their keyspaces also without a majority of the nodes.
  const recalled: Pick<SystemRecords, 'get'> = { get: (...key) => records.recall(...key) };
  const { rootKey, certificates, wrappingKeys, close } = followCredentials(settings, log, environment);
  const tokens = new TemporaryTokens({ records, keys: ring, rootKey, certificates, clock });
  const accounts = new Accounts(clock, {
    requestsPerSecond: settings.limitRequestsPerSecond,
    bytesPerSecond: settings.limitBytesPerSecond,
    watchers: settings.limitWatchers,
  });
  const usage = new UsageStore(records, accounts, randomUUID(), log);
  const { jwts, timer } =
    (settings.auth === 'off' ? undefined : openJwts(settings, clock, log, recalled)) ?? {};
  const dynamoDbCredentials = new DynamoDbCredentials({
    records,
    wrappingKeys,
    apiKeys: ring,
    rootKey,
    jwts,
    clock,
  });
  const secrets = new WrappedSecrets(wrappingKeys, records, clock);
  const restored = new RestoredKeyspaces(recalled, clock);
  const management = { store, ring, tokens, dynamoDbCredentials, secrets, accounts, usage, restored, clock };
  const open = settings.auth === 'off' ? new OpenAccess() : undefined;
  const owners = new Owners({ ring, tokens, certificates, restored, anonymous: open?.authenticate(), clock });
  if (open !== undefined) return { authenticator: open, management, owners, jwts: undefined, close };
  const sources: TokenSource[] = [rootKey, ring, tokens, dynamoDbCredentials.ring];
  if (jwts !== undefined) sources.push(jwts);
  const authenticator = new TokenAuthenticator(
    sources.map((source) => restored.following(source)),
    certificates,
  );
  const refreshing = setInterval(() => {
    for (const cached of [ring, tokens, dynamoDbCredentials.ring]) cached.refresh();
  }, CREDENTIAL_REFRESH_MS).unref();
  const closeAll = (): void => {
    clearInterval(refreshing);
    clearInterval(timer);
    close();
  };
  return { authenticator, management, owners, jwts, close: closeAll };
}

/** The credentials that come from settings. Each follows its own file, so that a mistake in one does not block the other. */
function followCredentials(settings: AccessSettings, log: Logger, environment: Environment | undefined) {
  const rootKey = new RootKey();
  rootKey.replace(settings.rootKey ?? [], settings.rootKeySha256);
  const certificates = new CertificateGrants(settings.httpsClientGrants);
  certificates.trust(settings.httpsClientCa ?? '');
  const common = { settings, log, environment };
  const keyFile = new SettingsFiles({
    ...common,
    shape: { rootKey: tokenSettings.rootKey, rootKeySha256: tokenSettings.rootKeySha256 },
    apply({ rootKey: keys = [], rootKeySha256 }) {
      const problems = accessProblems({ ...settings, rootKey: keys });
      if (problems.length > 0) throw new SettingsError(problems);
      rootKey.replace(keys, rootKeySha256);
    },
  });
  const grantsFile = new SettingsFiles({
    ...common,
    shape: { httpsClientGrants: tokenSettings.httpsClientGrants },
    apply: ({ httpsClientGrants = {} }) => certificates.replace(httpsClientGrants),
  });
  const authorityFile = new SettingsFiles({
    ...common,
    shape: { httpsClientCa: httpsSettings.httpsClientCa, tlsCa: tlsSettings.tlsCa },
    apply({ httpsClientCa = '', tlsCa }) {
      const problem = findClientCaProblem({ httpsClientCa, tlsCa });
      if (problem !== undefined) throw new Error(`HOLDFAST_HTTPS_CLIENT_CA: ${problem}`);
      certificates.trust(httpsClientCa);
    },
  });
  const wrappingKeys = new WrappingKeys(settings.wrappingKey);
  const wrappingFile = new SettingsFiles({
    ...common,
    shape: { wrappingKey: wrappingKeySetting },
    apply: ({ wrappingKey }) => wrappingKeys.replace(wrappingKey),
  });
  const close = (): void => {
    wrappingFile.close();
    keyFile.close();
    grantsFile.close();
    authorityFile.close();
  };
  return { rootKey, certificates, wrappingKeys, close };
}

/** Undefined when the settings name no issuer. */
function openJwts(
  settings: AccessSettings,
  clock: Clock,
  log: Logger,
  records: Pick<SystemRecords, 'get'>,
): { readonly jwts: JwtTokens; readonly timer: NodeJS.Timeout } | undefined {
  const keys = openJwtKeys(settings, clock, log);
  if (keys === undefined || settings.jwtAudience === undefined) return undefined;
  const options = {
    keys,
    log,
    audience: settings.jwtAudience,
    issuer: settings.jwtIssuer,
    clockToleranceSeconds: settings.jwtClockToleranceSeconds,
    groupsClaim: settings.jwtGroupsClaim,
    groupGrants: new Map(Object.entries(settings.jwtGroupGrants ?? {})),
  };
  const timer = setInterval(() => void keys.poll(), JWT_KEYS_POLL_MS).unref();
  return { jwts: new JwtTokens(options, clock, records), timer };
}

function openJwtKeys(
  { jwtKeys: place, jwtIssuer: issuer, jwtKeysMaxAgeMinutes }: AccessSettings,
  clock: Clock,
  log: Logger,
): JwtKeys | undefined {
  const ageMsMax = jwtKeysMaxAgeMinutes * 60_000;
  if (place === undefined)
    return issuer === undefined ? undefined : new JwtKeys(keysOfIssuer(issuer, ageMsMax), clock, log);
  try {
    return new JwtKeys(/^https?:/.test(place) ? keysOfUrl(place, ageMsMax) : keysOfFile(place), clock, log);
  } catch (error) {
    throw new SettingsError([`HOLDFAST_JWT_KEYS: ${place}: ${asError(error).message}`]);
  }
}

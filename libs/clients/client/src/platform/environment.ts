import { readFileSync } from 'node:fs';
import { env } from 'node:process';
import { decodeFile, EncodingError } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { ConnectOptions, TlsOptions } from './connect-options.ts';
import { checkConnect } from './target.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** A target and its credentials. Those of the environment are never sent to another address. */
export interface EnvironmentTarget {
  readonly target: string;
  readonly token: string | undefined;
  readonly tls: TlsOptions | undefined;
}

/** Checks the arguments of `connect`. Without a target, it completes them from the environment. @throws HoldfastError `HF_BAD_REQUEST` */
export function resolveTarget(
  target: string | undefined,
  options: ConnectOptions,
): { readonly target: string; readonly options: ConnectOptions } {
  checkConnect(target, options);
  if (target !== undefined) return { target, options };
  const found = targetOfEnvironment(env);
  return resolveTarget(found.target, {
    ...options,
    token: options.token ?? found.token,
    tls: options.tls ?? found.tls,
  });
}

/**
 * `HOLDFAST_URL`, and `HOLDFAST_TOKEN` or the first line of the file `HOLDFAST_TOKEN_FILE`. For `https://`, also the files in
 * `HOLDFAST_CA_FILE`, `HOLDFAST_CLIENT_CERT_FILE` and `HOLDFAST_CLIENT_KEY_FILE`. Empty variables count as unset.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` without `HOLDFAST_URL`, or when a file cannot be read.
 */
export function targetOfEnvironment(environment: Environment): EnvironmentTarget {
  const { HOLDFAST_URL: target, HOLDFAST_TOKEN: token } = environment;
  if (target === undefined || target === '') {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'no target: pass one to connect(), or set HOLDFAST_URL',
    });
  }
  const tls = target.startsWith('https:') ? readTls(environment) : undefined;
  if (token !== undefined && token !== '') return { target, token, tls };
  // During a rotation, the file also has the other token.
  return { target, token: readVariableFile('HOLDFAST_TOKEN_FILE', environment)?.split(/\r?\n/, 1)[0], tls };
}

function readTls(environment: Environment): TlsOptions | undefined {
  const [ca, cert, key] = ['CA', 'CLIENT_CERT', 'CLIENT_KEY'].map((name) =>
    readVariableFile(`HOLDFAST_${name}_FILE`, environment),
  );
  return (ca ?? cert ?? key) === undefined ? undefined : { ca, cert, key };
}

function readVariableFile(variable: string, environment: Environment): string | undefined {
  const file = environment[variable];
  if (file === undefined || file === '') return undefined;
  try {
    return decodeFile(readFileSync(file), file).trim();
  } catch (cause) {
    const problem = cause instanceof EncodingError ? cause.message : `cannot read ${file}`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail: `${variable}: ${problem}`, cause });
  }
}

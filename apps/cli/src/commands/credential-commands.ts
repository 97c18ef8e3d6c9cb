import { X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type Grant, KEY_BYTES_MAX, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/client';
import { decodeFile } from '@holdfast/io';
import { parseCertificates } from '@holdfast/service/certificates';
import { Argument, type Command } from 'commander';
import { EXIT } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, openGateway } from '../connection.ts';
import { grants } from '../grant-option.ts';
import type { Output } from '../output.ts';
import {
  addClient,
  type AuthorityName,
  renewCertificates,
  revokeClient,
  rotateAuthority,
  rotateSecret,
  type SecretName,
  SECRETS,
} from '../setup/cluster-setup.ts';
import { nextStep, ROTATION_STEPS, type RotationStep } from '../setup/rotation.ts';
import { changeSetup, readSetup } from '../setup/setup-directory.ts';
import { UsageError } from '../usage-error.ts';

const DIRECTORY = ['<directory>', 'the directory of holdfast init'] as const;
const DEPLOY =
  'Copy the directory "credentials" of each machine to it. Processes read it within ten seconds.';
/** As in `@holdfast/access`, which is too large for the command line. A test compares them. */
export const GRANT_RULES = { roles: ['monitor', 'read', 'write', 'admin'], countMax: 64 };

interface AuthorityOption {
  readonly clients?: true;
}

/** `cert` and `secret`, which change the directory of `holdfast init`. Only `secret rewrap` needs a connection. */
export function addCredentialCommands(program: Command, output: Output): void {
  const stepArgument = (): Argument => new Argument('<step>', 'in this order').choices(ROTATION_STEPS);
  const reportStep = (step: RotationStep): void => {
    output.note(DEPLOY);
    if (step !== 'retire')
      output.note(`When all processes and clients have the change, continue with ${nextStep(step)}.`);
  };
  const cert = program
    .command('cert')
    .description('show, renew and issue certificates, and rotate authorities');

  cert
    .command('show')
    .description('list certificates with their hosts and expiry')
    .argument('<path>', 'the directory of holdfast init, or a PEM file')
    .option('--json', 'print JSON')
    .action((path: string, { json }: { readonly json?: true }) => {
      const rows = readCertificates(path).map(describeCertificate);
      if (json) output.json(rows);
      else
        output.line(
          columns(
            ['name', 'expires', 'hosts', 'issuer'],
            rows.map(({ name, expires, hosts, issuer }) => [
              name,
              expires.slice(0, 10),
              hosts.join(),
              issuer,
            ]),
          ),
        );
    });

  cert
    .command('renew')
    .description('replace the certificates and keys of all processes')
    .argument(...DIRECTORY)
    .option('--clients', 'those of clients instead')
    .action(async (directory: string, options: AuthorityOption) => {
      await changeSetup(directory, (setup) => renewCertificates(setup, toAuthority(options)));
      output.note(
        options.clients ? `Give the clients their files from ${join(directory, 'clients')}.` : DEPLOY,
      );
    });

  cert
    .command('issue')
    .description('create a client certificate for the HTTPS API, and print the paths of it and its key')
    .argument(...DIRECTORY)
    .argument('<name>', 'of the client')
    .requiredOption('--grant <grant...>', 'role:keyspace[:prefix], as in write:users:acme/', grants)
    .action(async (directory: string, name: string, { grant }: { readonly grant: readonly Grant[] }) => {
      checkGrants(grant);
      await changeSetup(directory, (setup) => addClient(setup, name, grant));
      for (const extension of ['pem', 'key']) output.line(join(directory, 'clients', `${name}.${extension}`));
      output.note(DEPLOY);
    });

  cert
    .command('revoke')
    .description('remove all rights of a client certificate')
    .argument(...DIRECTORY)
    .argument('<name>', 'of the client')
    .action(async (directory: string, name: string) => {
      await changeSetup(directory, (setup) => revokeClient(setup, name));
      output.note(DEPLOY);
    });

  cert
    .command('rotate')
    .description('replace the authority of the cluster and all its certificates, in three steps')
    .argument(...DIRECTORY)
    .addArgument(stepArgument())
    .option('--clients', 'the authority of client certificates instead')
    .action(async (directory: string, step: RotationStep, options: AuthorityOption) => {
      await changeSetup(directory, (setup) => rotateAuthority(setup, toAuthority(options), step));
      reportStep(step);
    });

  const secret = program
    .command('secret')
    .description('rotate the root key, the wrapping key and the tokens of a cluster');
  secret
    .command('rotate')
    .description('replace a secret, in three steps')
    .argument(...DIRECTORY)
    .addArgument(new Argument('<secret>', 'which one').choices(SECRETS))
    .addArgument(stepArgument())
    .action(async (directory: string, name: SecretName, step: RotationStep) => {
      await changeSetup(directory, (setup) => rotateSecret(setup, name, step));
      reportStep(step);
      if (name === 'wrapping-key' && step === 'activate')
        output.note(
          'Before that, run "holdfast secret rewrap", and keep a copy of credentials/wrapping.key: earlier backups need the old key.',
        );
    });

  connectionOptions(secret.command('rewrap'))
    .description(
      'encrypt all stored secrets with the active wrapping key, so that the old one can be retired',
    )
    .action(async (options: ConnectionOptions) => {
      await using gateway = await openGateway(options);
      const result = await gateway.access.rewrapSecrets();
      for (const name of result.unreadable) output.note(`the gateway lacks the wrapping key of the ${name}`);
      // Scripts go on to retire the old key, which these secrets can still need.
      if (result.unreadable.length > 0) process.exitCode = EXIT.refused;
      if (options.json === true) output.json(result);
      else
        output.line(
          `${result.rewrapped} rewrapped; the active wrapping key is ${result.key_id ?? 'missing'}`,
        );
    });
}

function toAuthority({ clients }: AuthorityOption): AuthorityName {
  return clients ? 'client' : 'cluster';
}

/** No gateway checks these before they are deployed, and it would not start with an invalid one. */
function checkGrants(all: readonly Grant[]): void {
  const { roles, countMax } = GRANT_RULES;
  if (all.length > countMax) throw new UsageError(`there are ${all.length} grants; the limit is ${countMax}`);
  for (const { role, keyspace, prefix = '' } of all) {
    if (!roles.includes(role)) throw new UsageError(`${role}: a role is one of ${roles.join(', ')}`);
    if (keyspace.slice(0, -1).includes('*') || Buffer.byteLength(keyspace) > KEYSPACE_NAME_BYTES_MAX)
      throw new UsageError(
        `${keyspace}: a keyspace has at most ${KEYSPACE_NAME_BYTES_MAX} bytes, and * only at its end`,
      );
    if (Buffer.byteLength(prefix) > KEY_BYTES_MAX)
      throw new UsageError(`a prefix has at most ${KEY_BYTES_MAX} bytes`);
  }
}

function readCertificates(path: string): readonly X509Certificate[] {
  if (statSync(path).isDirectory()) {
    const { authorities, machines, clients } = readSetup(path);
    const ofMachines = machines.flatMap(({ certificates }) => Object.values(certificates));
    return [...authorities.cluster.values, ...ofMachines, ...authorities.client.values, ...clients].map(
      ({ cert }) => new X509Certificate(cert),
    );
  }
  const certificates = parseCertificates(decodeFile(readFileSync(path), path));
  if (certificates.length === 0) throw new UsageError(`${path} has no certificate in PEM`);
  return certificates;
}

function describeCertificate({ subject, issuer, validToDate, subjectAltName }: X509Certificate) {
  // Node.js returns no subject for a certificate that has only alternative names.
  const commonName = (name = ''): string => /^CN=(.*)$/m.exec(name)?.[1] ?? '';
  return {
    name: commonName(subject),
    expires: validToDate.toISOString(),
    hosts: subjectAltName?.split(', ').map((name) => name.replace(/^(DNS|IP Address):/, '')) ?? [],
    issuer: commonName(issuer),
  };
}

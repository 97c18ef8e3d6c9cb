import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { unknownVariables, variableName } from '@holdfast/service';
import { describe, expect, it } from 'vitest';
import { settingsSchema as admin } from '../../../apps/admin/src/settings.ts';
import { podSettingsSchema } from '../../../apps/data-node/src/pod/pod-settings.ts';
import { settingsSchema as gateway } from '../../../apps/gateway/src/settings.ts';

/** A call that blocks the process escapes the limit of its test. */
const PROGRAM_MS_MAX = 50_000;
const ROOT = dirname(dirname(dirname(import.meta.dirname)));
const CHART = join(ROOT, 'infra', 'helm', 'holdfast');
const MANIFESTS = join(ROOT, 'infra', 'kubernetes');
const has = (program: string): boolean =>
  spawnSync(program, ['--help'], { stdio: 'ignore', timeout: PROGRAM_MS_MAX }).error === undefined;

interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}
const helm = (...args: readonly string[]): Outcome =>
  spawnSync('helm', args, { encoding: 'utf8', timeout: PROGRAM_MS_MAX });
/** The objects of the chart as text, by kind and name. */
const objectsOf = (...values: readonly string[]): ReadonlyMap<string, string> => {
  const { stdout, stderr } = helm('template', 'hf', CHART, ...values.flatMap((value) => ['--set', value]));
  const objects = stdout.split(/^---$/m).flatMap((text) => {
    const kind = /^kind: (\w+)$/m.exec(text)?.[1];
    const name = /^ {2}name: (\S+)$/m.exec(text)?.[1];
    return kind === undefined ? [] : [[`${kind} ${name}`, text] as const];
  });
  if (objects.length === 0) throw new Error(stderr);
  return new Map(objects);
};
const variablesIn = (text = ''): readonly string[] =>
  Array.from(text.matchAll(/- name: ([A-Z]\w+)$/gm), ([, name = '']) => name);

describe.skipIf(!has('helm'))('the chart', () => {
  it('passes the strict lint', () => {
    const { status, stdout, stderr } = helm('lint', '--strict', CHART);
    expect(status, stdout + stderr).toBe(0);
  });

  it('is what the plain manifests are made from', () => {
    const values = join(MANIFESTS, 'values.yaml');
    const args = ['--namespace', 'holdfast', '--values', values, '--skip-tests'];
    const { stdout } = helm('template', 'holdfast', CHART, ...args);
    const path = join(MANIFESTS, 'holdfast.yaml');
    if (process.env['UPDATE'] === '1') writeFileSync(path, stdout);
    expect(readFileSync(path, 'utf8')).toBe(stdout);
  });

  it.each([
    ['an unknown value', 'dataNode.replica=3', "additional properties 'replica' not allowed"],
    ['a limit that no heap fits', 'gateway.resources.limits.memory=1G', '/gateway/resources/limits/memory'],
    ['TLS without certificates', 'tls.from=secret', '/tls/nodeSecret'],
    ['an ingress without a host', 'gateway.ingress.enabled=true', '/gateway/ingress/host'],
  ])('refuses %s', (_, value, message) => {
    const { status, stderr } = helm('template', 'hf', CHART, '--set', value);
    expect(status).not.toBe(0);
    expect(stderr).toContain(message);
  });

  it('sets only variables that the processes accept', () => {
    const objects = objectsOf('tls.from=cert-manager', 'tls.issuer.name=ca', 'admin.backups.to=s3://b');
    const processes = [
      ['StatefulSet hf', podSettingsSchema],
      ['Deployment hf-gateway', gateway],
      ['Deployment hf-admin', admin],
    ] as const;
    for (const [name, { shape }] of processes) {
      const variables = variablesIn(objects.get(name)).filter((variable) => variable !== 'NODE_OPTIONS');
      const known = Object.keys(shape).map(variableName);
      expect(variables.length, name).toBeGreaterThan(8);
      expect(variables.filter((variable) => !known.includes(variable.replace(/_FILE$/, '')))).toEqual([]);
      expect(unknownVariables(Object.fromEntries(variables.map((variable) => [variable, 'x'])))).toEqual([]);
    }
  });

  it('replaces its variables by those of the user, because the API refuses one that occurs twice', () => {
    const set = objectsOf('dataNode.env.HOLDFAST_HTTP_HOST=::1', 'dataNode.env.EXTRA=1').get(
      'StatefulSet hf',
    );
    const variables = variablesIn(set);
    expect(new Set(variables).size).toBe(variables.length);
    expect(variables).toContain('EXTRA');
    expect(set).toContain('value: "::1"');
  });

  it('gives the heap a share of the memory', () => {
    const set = objectsOf('dataNode.resources.limits.memory=4Gi').get('StatefulSet hf');
    expect(set).toContain('--max-old-space-size=1843');
  });

  it.skipIf(!has('kubernetes-validate'))('has only fields that Kubernetes accepts', () => {
    const file = join(MANIFESTS, 'holdfast.yaml');
    const { status, stdout, stderr } = spawnSync('kubernetes-validate', ['--strict', file], {
      encoding: 'utf8',
      timeout: PROGRAM_MS_MAX,
    });
    expect(status, stdout + stderr).toBe(0);
    // An object without a schema is only a warning.
    expect(stdout.match(/ passed for resource /g)?.length).toBe(
      readFileSync(file, 'utf8').match(/^kind: /gm)?.length,
    );
  });
});

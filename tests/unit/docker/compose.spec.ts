import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { readSettings, variableName } from '@holdfast/service';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { settingsSchema as admin } from '../../../apps/admin/src/settings.ts';
import { settingsSchema as dataNode } from '../../../apps/data-node/src/settings.ts';
import { settingsSchema as gateway } from '../../../apps/gateway/src/settings.ts';

interface Service {
  readonly build?: { readonly context: string; readonly dockerfile: string; readonly target: string };
  readonly environment?: Readonly<Record<string, string | number>>;
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
}

const DOCKER = join(import.meta.dirname, '..', '..', '..', 'infra', 'docker');
const SCHEMAS = { 'data-node': dataNode, gateway, admin };
const ROOT_KEY = '0123456789abcdef'.repeat(4);
const read = (...path: readonly string[]): string => readFileSync(join(DOCKER, ...path), 'utf8');
const matches = (text: string, pattern: RegExp): string[] =>
  Array.from(text.matchAll(pattern), ([, one = '']) => one);

const { services, volumes } = parse(read('compose.yaml'), { merge: true }) as {
  readonly services: Readonly<Record<string, Service>>;
  readonly volumes: object;
};
const processes = Object.entries(services).filter(([, { build }]) => build !== undefined);

/** The instructions of the service's stage in the Dockerfile, after those of the stages that it is built on. */
function imageOf({ build }: Service): string {
  if (build === undefined) return '';
  const stages = read(build.context, build.dockerfile).split(/^FROM /m);
  const stageOf = (name: string): string => {
    const stage = stages.find((text) => text.split('\n')[0]?.endsWith(` AS ${name}`));
    return stage === undefined ? '' : stageOf(stage.slice(0, stage.indexOf(' '))) + stage;
  };
  return stageOf(build.target);
}

/** The variables of the image and of the service, with the keys from the shell. */
function environmentOf(service: Service): Readonly<Record<string, string>> {
  const ofImage = matches(imageOf(service), /^ENV (\S+)$/gm).map((pair) => pair.split('='));
  const own = Object.entries(service.environment ?? {}).map(([name, value]) => [
    name,
    String(value)
      .replace(/^\$\{HOLDFAST_ROOT_KEY:\?.*\}$/, ROOT_KEY)
      .replace(/^\$\{HOLDFAST_WRAPPING_KEY:\?.*\}$/, '1'.repeat(64)),
  ]);
  return Object.fromEntries([...ofImage, ...own]) as Record<string, string>;
}

const portsOf = (service: Service): readonly string[] =>
  matches(imageOf(service), /^EXPOSE (.+)$/gm).flatMap((ports) => ports.split(' '));
const mountsOf = ({ volumes: mounts = [] }: Service): readonly (readonly string[])[] =>
  mounts.map((mount) => mount.split(':'));

describe.each(processes)('%s', (_, service) => {
  const target = service.build?.target as keyof typeof SCHEMAS;

  it('is a target of the Dockerfile, with settings that its process accepts', () => {
    expect(imageOf(service)).toContain(`CMD ["${target}"]`);
    const environment = environmentOf(service);
    const known = Object.keys(SCHEMAS[target].shape).map(variableName);
    expect(Object.keys(environment).filter((name) => !known.includes(name))).toEqual([]);
    const { httpPort } = readSettings(SCHEMAS[target], environment);
    expect(portsOf(service)).toContain(String(httpPort));
    for (const port of service.ports ?? []) expect(port).toBe(`127.0.0.1:${httpPort}:${httpPort}`);
  });

  it('has an image that refuses to start without a protection, unless that is waived', () => {
    const { HOLDFAST_ALLOW_INSECURE: _waived, ...environment } = environmentOf(service);
    expect(() => readSettings(SCHEMAS[target], environment)).toThrow('HOLDFAST_ALLOW_INSECURE');
  });
});

it('every data node is the member of its name, and has a volume of its own', () => {
  const nodes = processes.filter(([, { build }]) => build?.target === 'data-node');
  expect(nodes).toHaveLength(3);
  for (const [name, service] of nodes) {
    const { HOLDFAST_MEMBERS: members, HOLDFAST_NODE_ID: id } = environmentOf(service);
    expect(members).toContain(`${id}=${name}:`);
    expect(mountsOf(service)).toEqual([[name, ...matches(imageOf(service), /^VOLUME (.+)$/gm)]]);
  }
});

it('every address is a port of a service, and Prometheus scrapes every process', () => {
  const exposed = processes.flatMap(([name, service]) => portsOf(service).map((port) => `${name}:${port}`));
  const addressesIn = (text: string): string[] => matches(text, /([a-z][\w-]*:\d+)/g);
  const scraped = addressesIn(read('prometheus.yaml'));
  const used = processes.flatMap(([, { environment }]) => addressesIn(JSON.stringify(environment)));
  expect(new Set([...used, ...scraped])).toEqual(new Set(exposed));
  expect(scraped.map((address) => address.split(':')[0])).toEqual(processes.map(([name]) => name));
});

it('every mount is a file that exists or a declared volume', () => {
  const sources = Object.values(services).flatMap((service) => mountsOf(service).map(([from = '']) => from));
  const files = sources.filter((source) => source.startsWith('.'));
  expect(files.filter((file) => !existsSync(join(DOCKER, file)))).toEqual([]);
  expect(sources.filter((source) => !files.includes(source))).toEqual(Object.keys(volumes));
});

it('Prometheus and Grafana find rules and dashboards where they are mounted', () => {
  const targetsOf = (name: string): unknown[] => mountsOf(services[name] ?? {}).map(([, to]) => to);
  const [rules = ''] = matches(read('prometheus.yaml'), /^rule_files: \[(.+)\]$/gm);
  expect(targetsOf('prometheus')).toContain(posix.join('/etc/prometheus', rules));
  const [dashboards] = matches(read('grafana', 'dashboards.yaml'), /path: (\S+)/g);
  expect(targetsOf('grafana')).toContain(dashboards);
});

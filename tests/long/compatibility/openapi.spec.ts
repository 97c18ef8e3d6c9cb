/** The OpenAPI documents against those of every release. `oasdiff-levels.txt` adapts the rules of oasdiff to docs/compatibility.md. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { adminDocument } from '../../../apps/admin/src/openapi/admin-document.ts';
import { apiDocument } from '../../../apps/gateway/src/rest/openapi/api-document.ts';
import { RELEASES } from '../../../tools/release/releases.ts';
import { type Break, findUnannounced } from '../../../tools/release/upgrade-steps.ts';
import { ROOT } from '../../../tools/root.ts';
import { isInstalled } from '../../framework/is-installed.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { baselinePath } from './baselines.ts';

const CHANGELOG = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
const GATEWAY = 'openapi-gateway.json.gz';
const DOCUMENTS = Object.entries({
  [GATEWAY]: apiDocument('next'),
  'openapi-admin.json.gz': adminDocument('next'),
});

type Node = Record<string, unknown>;

function readBaseline(version: string, name: string): Node {
  const path = baselinePath(version, name);
  return JSON.parse(gunzipSync(readFileSync(path)).toString()) as Node;
}

/** The changes that oasdiff rates as errors or warnings. A step names one by its operation, or a removed error by its code. */
async function findBreakingChanges(before: object, after: object): Promise<Break[]> {
  const cwd = mkdtempSync(join(tmpdir(), 'holdfast-openapi-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'before.json'), JSON.stringify(before));
  writeFileSync(join(cwd, 'after.json'), JSON.stringify(after));
  const levels = join(import.meta.dirname, 'oasdiff-levels.txt');
  const args = ['breaking', 'before.json', 'after.json', '--format=json', `--severity-levels=${levels}`];
  const { stdout } = await promisify(execFile)('oasdiff', args, { cwd, maxBuffer: 2 ** 26 });
  const changes = JSON.parse(stdout) as { id: string; operation: string; path: string; text: string }[];
  return changes.map(({ id, operation, path, text }) => ({
    name: /\bHF_[A-Z_]+/.exec(text)?.[0] ?? `${operation} ${path}`,
    change: `${id}: ${text}`,
  }));
}

/**
 * Compares the first baseline with a copy that has one other value.
 * @param place names that are separated by spaces. An element of an array is found by its `name` or its value, or else appended.
 * @param value `undefined` removes what is there
 */
function plant(place: string, value: unknown): Promise<Break[]> {
  const before = readBaseline('0.1.0', GATEWAY);
  const after = structuredClone(before);
  let parent: Node = { after };
  let key = 'after';
  for (const name of place.split(' ')) {
    parent = parent[key] as Node;
    const reference = parent['$ref'] as string | undefined;
    parent =
      reference
        ?.split('/')
        .slice(1)
        .reduce((node, step) => node[step] as Node, after) ?? parent;
    key = Array.isArray(parent)
      ? String([...parent.map((one: Node) => one['name'] ?? one), name].indexOf(name))
      : name;
  }
  if (Array.isArray(parent) && value === undefined) parent.splice(Number(key), 1);
  else parent[key] = value;
  expect(JSON.stringify(after) === JSON.stringify(before), 'the document is unchanged').toBe(false);
  return findBreakingChanges(before, after);
}

const LIST = 'paths /v1/keyspaces/{keyspace}/keys get';
const REQUEST = 'paths /v1/keyspaces post requestBody content application/json schema';
const RESPONSE = 'paths /v1/keyspaces/{name} get responses 200 content application/json schema';
const CODES = 'components schemas Problem properties code enum';

describe('the HTTP API', skipIf(!isInstalled('oasdiff'), 'needs oasdiff'), () => {
  describe.each(RELEASES)('breaks only what the changelog names since $version', ({ version }) => {
    it.each(DOCUMENTS)('%s', async (name, document) => {
      const breaks = await findBreakingChanges(readBaseline(version, name), document);
      expect(findUnannounced(breaks, CHANGELOG, version)).toEqual([]);
    });
  });

  it.each([
    ['api-removed-without-deprecation', LIST, undefined],
    ['api-operation-id-removed', `${LIST} operationId`, 'renamed'],
    ['request-parameter-removed', `${LIST} parameters prefix`, undefined],
    ['request-parameter-became-required', `${LIST} parameters prefix required`, true],
    ['request-parameter-max-decreased', `${LIST} parameters limit schema maximum`, 10],
    ['request-parameter-default-value-changed', `${LIST} parameters snapshot schema default`, false],
    ['request-parameter-enum-value-removed', `${LIST} parameters consistency schema enum bounded`, undefined],
    ['request-property-removed', `${REQUEST} properties leader_zone`, undefined],
    ['request-property-became-required', `${REQUEST} required leader_zone`, 'leader_zone'],
    ['request-property-removed', 'components schemas PutStep properties value', undefined],
    ['response-success-status-removed', `${LIST} responses 200`, undefined],
    ['response-optional-property-removed', `${RESPONSE} properties leader_zone`, undefined],
    ['response-property-became-optional', `${RESPONSE} required name`, undefined],
    ['response-property-type-changed', `${RESPONSE} properties name type`, 'integer'],
    ['response-property-enum-value-removed', `${CODES} HF_CONFLICT`, undefined],
  ])('reports a planted change as %s', async (rule, place, value) => {
    expect((await plant(place, value)).map(({ change }) => change.split(':')[0])).toContain(rule);
  });

  it('accepts a planted change once an upgrade step names its operation', async () => {
    const breaks = await plant(`${LIST} parameters prefix`, undefined);
    const withStep = (step: string): string[] =>
      findUnannounced(breaks, `## 0.2.0\n### Upgrade steps\n- ${step}\n## 0.1.0\n`, '0.1.0');
    expect(withStep('Do not send `prefix` to `GET /v1/keyspaces`.')).toHaveLength(1);
    expect(withStep('Do not send `prefix` to `GET /v1/keyspaces/{keyspace}/keys`.')).toEqual([]);
  });

  it.each([
    ['option', `${REQUEST} properties colour`, { type: 'string' }],
    ['member of a response', `${RESPONSE} properties colour`, { type: 'string' }],
    ['error code', `${CODES} HF_NEW`, 'HF_NEW'],
  ])('accepts a new %s', async (_, place, value) => {
    expect(await plant(place, value)).toEqual([]);
  });
});

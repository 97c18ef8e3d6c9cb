import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { WantedReplicas } from '../../../apps/data-node/src/pod/wanted-replicas.ts';
import { ROOT } from '../../framework/launched-cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { KubeApi, MISSING_PROGRAMS } from './kube-api.ts';

const CHART = join(ROOT, 'infra', 'helm', 'holdfast');
const NAMESPACE = ['--namespace', 'store'];

it(
  'a real Kubernetes API takes the chart, keeps the scale of an operator, and tells pods the wanted number',
  { ...skipIf(MISSING_PROGRAMS.length > 0, `needs ${MISSING_PROGRAMS.join(', ')}`), timeout: 300_000 },
  async () => {
    await using api = await KubeApi.start();
    const set = (path: string): Promise<string> =>
      api.kubectl(...NAMESPACE, 'get', 'statefulset/hf', `--output=jsonpath={${path}}`);
    const upgrade = (...values: readonly string[]): Promise<string> =>
      api.helm('upgrade', 'hf', CHART, ...NAMESPACE, ...values.flatMap((value) => ['--set', value]));

    const notes = await api.helm('install', 'hf', CHART, ...NAMESPACE, '--create-namespace');
    expect(notes).toContain('kubectl -n store rollout status statefulset/hf');
    expect(await set('.spec.replicas')).toBe('3');

    // After `kubectl scale`, an upgrade that names no number keeps it.
    await api.kubectl(...NAMESPACE, 'scale', 'statefulset/hf', '--replicas=5');
    const certificates = async (): Promise<readonly string[]> => {
      const output = String.raw`--output=jsonpath={.data.ca\.crt} {.data.tls\.crt}`;
      return (await api.kubectl(...NAMESPACE, 'get', 'secret/hf-nodes-tls', output)).split(' ');
    };
    const [authority, certificate] = await certificates();
    await upgrade('admin.bullmq.enabled=true');
    const readQueueUrl = (): Promise<string> =>
      api.kubectl(...NAMESPACE, 'get', 'secret/hf-valkey', '--output=jsonpath={.data.url}');
    const queueUrl = await readQueueUrl();
    expect(atob(queueUrl)).toMatch(/^redis:/);
    await upgrade(
      'admin.bullmq.enabled=true',
      'gateway.replicas=3',
      'gateway.podLabels.team=store',
      'admin.ingress.enabled=true,admin.ingress.host=admin.example.com',
      'admin.backups.to=s3://bucket,admin.backups.schedule.cron=30 2 * * *',
      'admin.serviceAccount.annotations.role=backups',
      'admin.extraVolumes[0].name=more,admin.extraVolumes[0].configMap.name=more',
      'admin.extraVolumeMounts[0].name=more,admin.extraVolumeMounts[0].mountPath=/more',
      'encryption.existingSecret=keys',
      'podSecurityContext.runAsUser=null',
    );
    expect(await set('.spec.replicas')).toBe('5');
    expect(await set('.spec.template.spec.securityContext.runAsUser')).toBe('');
    const schedule = await api.kubectl(...NAMESPACE, 'get', 'jobs', '--output=jsonpath={..args}');
    expect(schedule).toContain('"backup","schedule","--cron","30 2 * * *"');
    expect(await readQueueUrl()).toBe(queueUrl);

    // It has also renewed the certificates, with the same authority.
    const renewed = await certificates();
    expect(renewed[0]).toBe(authority);
    expect(renewed[1]).not.toBe(certificate);

    // A pod may read the number, and nothing else.
    const account = mkdtempSync(join(tmpdir(), 'holdfast-account-'));
    const token = await api.kubectl(...NAMESPACE, 'create', 'token', 'hf-nodes');
    writeFileSync(join(account, 'token'), token);
    writeFileSync(join(account, 'ca.crt'), api.ca);
    const objects = `${api.url}/apis/apps/v1/namespaces/store/statefulsets`;
    expect(await new WantedReplicas(`${objects}/hf/scale`, account).read()).toBe(5);
    await expect(new WantedReplicas(`${objects}/hf`, account).read()).rejects.toThrow('answers 403');
    rmSync(account, { recursive: true });

    // Larger volumes need a new StatefulSet: docs/operations/kubernetes.md.
    await expect(upgrade('dataNode.persistence.size=40Gi')).rejects.toThrow('updates to statefulset spec');
    await api.kubectl(...NAMESPACE, 'delete', 'statefulset/hf', '--cascade=orphan', '--wait=false');
    // What the garbage collector of Kubernetes does, which does not run here.
    const released = '{"metadata":{"finalizers":null}}';
    await api.kubectl(...NAMESPACE, 'patch', 'statefulset/hf', '--type=merge', '--patch', released);
    await upgrade('dataNode.persistence.size=40Gi', 'dataNode.replicas=5');
    expect(await set('.spec.replicas')).toBe('5');
    expect(await set('.spec.volumeClaimTemplates[0].spec.resources.requests.storage')).toBe('40Gi');

    const plain = join(ROOT, 'infra', 'kubernetes', 'holdfast.yaml');
    await api.kubectl('create', 'namespace', 'holdfast');
    const applied = await api.kubectl('apply', '--server-side', '--dry-run=server', '--filename', plain);
    expect(applied).toContain('statefulset.apps/holdfast serverside-applied (server dry run)');
  },
);

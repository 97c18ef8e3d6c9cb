import { expect, it } from 'vitest';
import { listProcesses, readPorts } from './layout.ts';
import { selectSettings } from './passed-settings.ts';

const layout = {
  root: '/holdfast',
  dataDirectory: '/data',
  clusterId: '0'.repeat(32),
  rootKey: 'key',
  ports: readPorts({}),
  logLevel: 'info',
};

it('gives every server the settings of the environment, also in place of a default of the cluster', () => {
  const settings = {
    HOLDFAST_OIDC_ISSUER: 'https://login.example',
    HOLDFAST_JWT_GROUP_GRANTS_FILE: '/grants.json',
    HOLDFAST_COMPRESSION: 'none',
    HOLDFAST_BACKUP_TO: '/backups',
  };
  const { passed, ignored } = selectSettings({ ...settings, HOLDFAST_MEMORY: '', PATH: '/bin' });
  expect([passed, ignored]).toEqual([settings, []]);
  for (const server of listProcesses({ ...layout, sharedSettings: passed }))
    expect(server.settings).toMatchObject(settings);
});

it('names the settings that would break the layout of the cluster, instead of passing them', () => {
  const replaceable = ['LOG_LEVEL', 'ROOT_KEY', 'LEAVE_MS', 'BACKUP_TO'].map((name) => `HOLDFAST_${name}`);
  const chosen = new Set(listProcesses(layout).flatMap(({ settings }) => Object.keys(settings)));
  const fixed = [...chosen, 'HOLDFAST_HTTPS_CERT_FILE'].filter((name) => !replaceable.includes(name));
  expect(selectSettings(Object.fromEntries(fixed.map((name) => [name, '1'])))).toEqual({
    passed: {},
    ignored: fixed,
  });
});

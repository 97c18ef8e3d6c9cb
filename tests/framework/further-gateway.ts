import { answersOk, Child, findEntryPoint, httpUrl, until } from '@holdfast/launcher';
import { BUNDLES, START_MS, type TestCluster } from './cluster.ts';

/** One more gateway of a cluster. It outlives the cluster unless it is ended before. @param build of its program */
export async function startGateway(
  { nodesUrl, rootKey }: Pick<TestCluster, 'nodesUrl' | 'rootKey'>,
  port: number,
  settings: Readonly<Record<string, string>> = {},
  build: string = BUNDLES,
): Promise<Child> {
  const url = httpUrl(port);
  const spec = {
    name: 'gateway',
    entry: findEntryPoint(build, 'gateway'),
    settings: {
      HOLDFAST_HTTP_PORT: String(port),
      HOLDFAST_SEEDS: new URL(nodesUrl.replace('holdfast:', 'http:').replace(/,.*/, '')).host,
      HOLDFAST_ROOT_KEY: rootKey,
      ...settings,
    },
    url,
    ports: [port],
  };
  const child = new Child(spec, () => undefined);
  try {
    await until('the gateway is ready', START_MS, () => answersOk(`${url}/readyz`));
  } catch (error) {
    child.signal('SIGKILL');
    throw error;
  }
  return child;
}

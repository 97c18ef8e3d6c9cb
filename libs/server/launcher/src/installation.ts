import { existsSync } from 'node:fs';
import { join } from 'node:path';

export type App = 'data-node' | 'gateway' | 'admin' | 'single';

/** Whether the programs below `root` are the bundles of the package `holdfast`, and not the build of a checkout. */
export function isPackaged(root: string): boolean {
  return existsSync(join(root, 'dist', 'gateway.js'));
}

/** Whether the bundles are those that `tools/bundle` has made in a checkout. */
export function isOfCheckout(root: string): boolean {
  return root.endsWith(join('.holdfast', 'servers'));
}

/** The file that Node.js runs for an app. */
export function findEntryPoint(root: string, app: App): string {
  return isPackaged(root) ? join(root, 'dist', `${app}.js`) : join(root, 'apps', app, 'dist', 'main.js');
}

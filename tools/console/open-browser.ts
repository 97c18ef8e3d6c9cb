import { spawnSync } from 'node:child_process';
import { type Browser, chromium } from 'playwright-core';

/** The browser of this machine; undefined: there is none. */
export const CHROMIUM: string | undefined = ['chromium', 'chromium-browser', 'google-chrome'].find(
  (name) => spawnSync(name, ['--version']).status === 0,
);

/** @throws Error when there is none */
export function openBrowser(): Promise<Browser> {
  if (CHROMIUM === undefined) throw new Error('there is no Chromium on PATH');
  const executablePath = spawnSync('sh', ['-c', `command -v ${CHROMIUM}`], {
    encoding: 'utf8',
  }).stdout.trim();
  return chromium.launch({ executablePath });
}

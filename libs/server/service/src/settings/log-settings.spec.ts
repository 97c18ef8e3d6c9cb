import { createLogger } from '@holdfast/telemetry';
import { expect, it, onTestFinished } from 'vitest';
import { switchLevelBySignal } from './log-settings.ts';

it('SIGUSR2 changes the level to debug and back, and the log says so at any level', () => {
  const lines: string[] = [];
  const log = createLogger({
    app: 'test',
    level: 'warn',
    destination: { write: (line) => void lines.push(line) },
  });
  const before = process.listeners('SIGUSR2');
  switchLevelBySignal(log);
  onTestFinished(() => {
    for (const listener of process.listeners('SIGUSR2')) {
      if (!before.includes(listener)) process.off('SIGUSR2', listener);
    }
  });
  for (const work of ['first', 'second', 'third']) {
    log.debug(work);
    process.emit('SIGUSR2');
  }
  const said = lines.map((line) => JSON.parse(line) as { readonly msg: string; readonly now?: string });
  expect(said.map(({ msg, now = '' }) => `${msg} ${now}`.trim())).toEqual([
    'log level changed debug',
    'second',
    'log level changed warn',
    'log level changed debug',
  ]);
});

/** Loaded with `--import`, before the code under test: see `plantingOptions`. */
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { applyCanary, CANARY_VARIABLE, readCanary } from './canaries.ts';

const canary = readCanary(process.env[CANARY_VARIABLE] ?? '');

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    if (!canary.edits.some(({ path }) => url.endsWith(path))) return loaded;
    const source =
      typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source);
    return { ...loaded, source: applyCanary(canary, fileURLToPath(url), source) };
  },
});

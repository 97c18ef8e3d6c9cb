/** Loaded with `--import` before the tests in `tests/long/upgrade`, which then run the libraries of a planted next release. */
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { plantNextVersion } from '../../tools/bundle/next-version.ts';

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const source = plantNextVersion(url, () => readFileSync(new URL(url), 'utf8'));
    return source === undefined ? loaded : { ...loaded, source };
  },
});

/** Runs before every file of unit tests, and gives it the clock and the randomness of `hermetic.ts`. */
import { join, relative } from 'node:path';
import { crc32 } from 'node:zlib';
import { afterAll, expect } from 'vitest';
import { useHermetic, useMachine } from './hermetic.ts';

/** The tests of adapters to the real clock. */
const ON_THE_MACHINE = ['libs/base/io-node/src/system-clock.spec.ts'];

const file = relative(join(import.meta.dirname, '..', '..'), expect.getState().testPath!);
// The worker runs many files, which must not create the same ids.
if (!ON_THE_MACHINE.includes(file)) useHermetic(crc32(file));
afterAll(useMachine);

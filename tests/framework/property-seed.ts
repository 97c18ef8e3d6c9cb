/**
 * Runs before every test file. Property tests get the same inputs in each run, so that their result depends on the code
 * alone. The nightly workflow tries other seeds.
 */
import { configureGlobal } from 'fast-check';

configureGlobal({ seed: Number(process.env['HOLDFAST_TEST_PROPERTY_SEED'] ?? 1) });

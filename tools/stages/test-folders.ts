/** The folder decides when a test runs: docs/TESTING.md. A test outside of these folders is a unit test. */
export const STAGE_FOLDERS = '{integration,long,e2e,nightly}';
export const inPackages = (folder: string): string => `{apps/*,libs/*,libs/*/*}/test/${folder}/**/*.spec.ts`;
export const inTests = (folder: string): string => `tests/${folder}/**/*.spec.ts`;
export const inFolder = (folder: string): string[] => [inPackages(folder), inTests(folder)];

/** Unit tests that run a second time among the long ones, with more rounds. */
export const FUZZERS = [
  'libs/replication/raft/src/safety.fuzz.spec.ts',
  'libs/base/wire/src/wire.fuzz.spec.ts',
];

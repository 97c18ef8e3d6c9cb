/** The folder decides when a test runs: docs/TESTING.md. A test outside of these folders is a unit test. */
export const STAGE_FOLDERS = '{integration,long,e2e,release}';
export const inPackages = (folder: string): string => `{apps/*,libs/*,libs/*/*}/test/${folder}/**/*.spec.ts`;
export const inTests = (folder: string): string => `tests/${folder}/**/*.spec.ts`;
export const inFolder = (folder: string): string[] => [inPackages(folder), inTests(folder)];
export const ALL_TESTS = '{libs,apps,tests}/**/*.spec.ts';
export const NOT_SOURCES: readonly string[] = ['**/node_modules/**', '**/dist/**'];

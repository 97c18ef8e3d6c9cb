/**
 * `npm run gen -- dynamodb-clients [<name> …]`: runs one scenario for each SDK, tool and framework of DynamoDB against a local cluster,
 * with nothing but the variables of `holdfast dynamodb env`. It installs them in `.holdfast/dynamodb-clients`, and needs `micromamba`,
 * `python3` and `go`.
 */
import { execFile } from 'node:child_process';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../../root.ts';
import { withCluster } from '../../temporary-cluster.ts';

const WORK = join(ROOT, '.holdfast', 'dynamodb-clients');
const PYTHON = [
  'python/bin/python',
  'python3 -m venv python && python/bin/pip install -q boto3==1.45.10 pynamodb==6.1.0 celery==5.7.0',
];
const PROGRAMS = [
  'programs/plugins',
  'micromamba create -qy -p ./programs -c conda-forge awscli=2.36.47 opentofu=1.11.5 terraform-provider-aws=6.46.0',
];
const AUTH_PACKAGES =
  '@auth/dynamodb-adapter@2.11.3 @aws-sdk/client-dynamodb@3.1189.0 @aws-sdk/lib-dynamodb@3.1178.0';

/** For each: a file that shows its installation, the command that installs it, and the command that fails if it does not work. */
const SCENARIOS: Readonly<Record<string, readonly string[]>> = {
  boto3: [...PYTHON, 'python/bin/python scenarios.py boto3'],
  pynamodb: [...PYTHON, 'python/bin/python scenarios.py pynamodb'],
  celery: [...PYTHON, 'python/bin/python scenarios.py celery'],
  cli: [...PROGRAMS, 'PATH=$PWD/programs/bin:$PATH bash cli.sh'],
  opentofu: [...PROGRAMS, 'PATH=$PWD/programs/bin:$PATH node opentofu.mjs'],
  terraform: [...PROGRAMS, 'PATH=$PWD/programs/bin:$PATH bash terraform/run.sh'],
  'auth.js': [
    'node_modules/@auth',
    `echo {} > package.json && npm install --legacy-peer-deps ${AUTH_PACKAGES}`,
    'node auth.mjs',
  ],
  go: ['go/go.sum', 'cd go && go mod tidy', 'cd go && go run .'],
};

async function run(command: string, variables: object = {}): Promise<string> {
  return (
    await promisify(execFile)('bash', ['-c', command], { cwd: WORK, env: { ...process.env, ...variables } })
  ).stdout;
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(SCENARIOS);
cpSync(join(import.meta.dirname, 'scenarios'), WORK, { recursive: true });
for (const [file, install] of names.map((name) => SCENARIOS[name]))
  if (!existsSync(join(WORK, file))) await run(install);
await withCluster(async ({ gatewayUrl, rootKey }) => {
  const cli = join(ROOT, '.holdfast', 'servers', 'dist', 'cli.js');
  const printed = await run(`node '${cli}' dynamodb env --json`, {
    HOLDFAST_URL: gatewayUrl,
    HOLDFAST_TOKEN: rootKey,
  });
  for (const name of names) {
    try {
      await run(SCENARIOS[name][2], JSON.parse(printed) as object);
      console.log(`${name}: works`);
    } catch (error) {
      console.log(`${name}: ${String(error)}`);
      process.exitCode = 1;
    }
  }
});

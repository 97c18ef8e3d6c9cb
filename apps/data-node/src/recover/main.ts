/** `holdfast cluster recover`, which the command line starts as a program of its own because it needs the storage engine. */
import { readFile, stat } from 'node:fs/promises';
import { createInterface } from 'node:readline/promises';
import { parseArgs } from 'node:util';
import { decodeFile, DiskError, escapeControls, Prng } from '@holdfast/io';
import { FileDisk, SystemClock, systemRandomSeed } from '@holdfast/io-node';
import { nodeCodecs, storageKernels } from '@holdfast/lsm-node';
import {
  applyRecovery,
  type DiskReport,
  inspectDisk,
  planRecovery,
  RecoveryError,
  type StoppedNodeOptions,
} from '@holdfast/store';
import { isEncrypted, openDataDisk } from '../data-disk.ts';
import { type DataDirectory, findDataDirectories } from './data-directories.ts';
import { describePlan } from './describe-plan.ts';

const NEXT_STEPS = `When this has been done for every surviving directory, start those nodes. Never start the other nodes again.
A gateway then repairs the indexes and schemas. A keyspace with a unique index or a schema accepts only deletions until then.
Restore lost rows from a backup.
API keys and other stored credentials are suspended: repeat the revocations that were lost, and run \`holdfast api-key resume\`.
Then restart the change feeds that have failed, which \`holdfast doctor\` lists.`;

async function main(): Promise<void> {
  const options = {
    yes: { type: 'boolean' },
    'dry-run': { type: 'boolean' },
    report: { type: 'boolean' },
  } as const;
  const { values, positionals: paths } = parseArgs({ options, allowPositionals: true });
  const directories: DataDirectory[] = [];
  const reports: DiskReport[] = [];
  for (const path of paths) {
    if ((await stat(path)).isDirectory()) directories.push(...(await findDataDirectories(path)));
    else reports.push(...(await readReports(path)));
  }
  for (const directory of directories) reports.push(await inspect(directory));
  if (values.report === true) {
    console.log(JSON.stringify(reports));
    return;
  }
  // A directory and its own report are one disk.
  const plan = planRecovery([...new Map(reports.map((report) => [JSON.stringify(report), report])).values()]);
  console.log(escapeControls(describePlan(plan)));
  if (values['dry-run'] === true) return;
  if (directories.length === 0) throw new RecoveryError('name the directory of this machine, too');
  if (values.yes !== true) await confirm();
  for (const directory of directories) {
    await applyRecovery(await openOptions(directory), plan);
    console.log(`Recovered ${directory.path}`);
  }
  console.log(NEXT_STEPS);
}

async function inspect(directory: DataDirectory): Promise<DiskReport> {
  try {
    return await inspectDisk(await openOptions(directory));
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ELOCKED')
      throw new RecoveryError(`a node is running in ${directory.path}: stop it first`);
    throw error;
  }
}

async function readReports(path: string): Promise<readonly DiskReport[]> {
  const text = decodeFile(await readFile(path), path);
  if (!text.startsWith('[{"clusterId":')) throw new RecoveryError(`${path} is not the output of --report`);
  return JSON.parse(text) as readonly DiskReport[];
}

async function confirm(): Promise<void> {
  if (!process.stdin.isTTY) throw new RecoveryError('nothing was changed; confirm with --yes');
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await lines.question('This cannot be undone. Type "recover" to continue: ');
  lines.close();
  if (answer !== 'recover') throw new RecoveryError('not confirmed; nothing was changed');
}

async function openOptions({ path: directory, keys }: DataDirectory): Promise<StoppedNodeOptions> {
  const [files, clock] = [new FileDisk(), new SystemClock()];
  // A recovery does not turn encryption on.
  const needed = (await isEncrypted(files, directory)) ? keys : undefined;
  const { disk } = await openDataDisk(files, needed, { clock, directory, bytesPerSecond: 0 });
  return {
    disk,
    directory,
    clock,
    random: new Prng(systemRandomSeed()),
    kernels: storageKernels,
    tree: { options: { codecs: nodeCodecs } },
  };
}

try {
  await main();
} catch (error) {
  console.error(`error: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}

import { STORE_BUGGIFY_POINTS } from '@holdfast/store';
import { EXPECTED_PAIRS } from '../model/model-test.ts';
import type { BatchReport } from './report.ts';
import type { WorldName } from './worlds.ts';

/**
 * Events that a batch must have seen at least once to count as a test, besides the faults and workloads that its runs have
 * declared. If one is missing, a fault does not work or a branch is not reached any more.
 */
const EXPECTED: Readonly<Record<WorldName, readonly string[]>> = {
  model: EXPECTED_PAIRS,
  dynamodb: ['leader elected'],
  cluster: [
    ...STORE_BUGGIFY_POINTS.map((point) => `buggify: ${point}`),
    'snapshot installed',
    'snapshot without room',
    'disk: no-space',
    'disk: read-error',
    'disk: sync-error',
    'disk: write-error',
    'damaged log refused',
    'damaged table found',
    'damaged table repaired',
    'configuration changed',
    'empty disk refused',
    'joint configuration entered',
    'replica removed',
    'leader elected',
    'leader returned by a snapshot',
    'leader stepped down',
    'log suffix replaced',
    'not applied: bank',
    'not applied: cycle',
    'not applied: list-append',
    'moment met: entries replaced while they are written',
    'moment met: isolate the leader of a merge',
    'moment met: power off as entries are replaced',
    'old leader was read',
    'member added',
    'member removed',
    'removed node ended',
    'node stopped at a disk error',
    'progress during a gray failure',
    'range split',
    'ranges merged',
    'ranges offered because of a full disk',
    'ranges offered because of a slow disk',
    'replica recovered',
    'rotten: copy of the votes',
    'rotten: vote at the end of the log',
    'tail of a log cut',
    'unsynced log survived a crash',
  ],
  large: ['hundreds of ranges', 'latency: 150 ms', 'nodes: 7'],
  leaderless: [
    'fault: asymmetric cut',
    'fault: connections break',
    'fault: disk full',
    'fault: empty disk',
    'fault: kill all',
    'fault: partition',
    'fault: power off',
    'fault: power off all',
    'fault: wall clock jumps',
    'fault: zone lost',
    'deletions removed',
    'values: concurrent',
    'values: latest',
    'values: set',
  ],
  raft: [
    'configuration changed',
    'fault: add learner',
    'fault: asymmetric cut',
    'fault: bridge',
    'fault: change several',
    'fault: delay',
    'fault: demote voter',
    'fault: duplication',
    'fault: false alarm',
    'fault: isolate leader',
    'fault: kill all',
    'fault: leader sleeps apart',
    'fault: loss',
    'fault: partition',
    'fault: pause leader',
    'fault: promote learner',
    'fault: remove voter',
    'fault: slow answers',
    'fault: transfer leadership',
    'joint configuration entered',
    'leader elected',
    'leader stepped down',
    'log suffix replaced',
    'snapshot installed',
    'unsynced log survived a crash',
  ],
};

/** The faults, workloads and rare events that have not occurred in a batch. */
export function findUncovered(world: WorldName, { coverage }: BatchReport): readonly string[] {
  const declared = coverage.entries().flatMap(([name]) => (/^(fault|workload): /.test(name) ? [name] : []));
  return [...new Set([...declared, ...EXPECTED[world]])].filter((name) => coverage.count(name) === 0);
}

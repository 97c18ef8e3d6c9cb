import { describe, expect, it } from 'vitest';
import type { Backlog } from './backlog-findings.ts';
import { type ClusterPicture, judgeHealth } from './health-verdict.ts';
import type { NodeFigures, NodeRates, RangeRow } from '../console/messages.ts';

const activity: NodeRates = {
  readsPerSecond: 0,
  writesPerSecond: 0,
  cpuCores: 0,
  residentBytes: 0,
  disk: { totalBytes: 100, freeBytes: 50 },
  isShortOfSpace: false,
  tableBytes: 0,
  logBytes: 0,
  stalled: 0,
  watches: 0,
};

function node(id: number, change: Partial<NodeFigures> = {}): NodeFigures {
  const serving = { id, state: 'serving', ready: true, leads: 1, replicas: 1, entriesBehind: 0 } as const;
  return { ...serving, isClockAgreed: true, version: '1.0.0', activity, ...change };
}

const range = (id: number, leader: number): RangeRow => [id, leader, 3, 0, 0, 0, 0, 0, '', [], []];
const down = { state: 'down', ready: false } as const;

const NO_BACKLOG = {
  queues: [],
  troubled: [],
  isComplete: true,
  producers: [],
  webhookFailuresMs: new Map(),
  warningMs: 300_000,
};

function verdict(picture: Partial<ClusterPicture>) {
  const ranges = [range(1, 1), range(2, 1)];
  return judgeHealth({
    nodes: [node(1), node(2), node(3)],
    ranges,
    atMs: 0,
    reports: [],
    backups: { stoppedSchedules: [] },
    gateways: [],
    faults: [],
    lasting: [],
    backlog: NO_BACKLOG,
    unknownOutcomes: 0,
    ...picture,
  });
}

it('counts the copies of ranges, not the nodes, to tell how many may fail', () => {
  const nodes = [1, 2, 3, 4, 5, 6, 7].map((id) => node(id));
  expect(verdict({ nodes }).summary).toContain('; 1 may fail');
});

it('does not advise starting the nodes that a recovery has given up', () => {
  const reports = [{ id: 3, lostNodes: [1, 2, 9], ranges: [], security: {} }] as never;
  const { health, findings } = verdict({ nodes: [node(1, down), node(2, down), node(3)], reports });
  expect(health).toBe('degraded');
  expect(findings).toEqual([
    expect.objectContaining({
      title: 'Nodes 1 and 2 were given up in a recovery',
      advice: expect.stringContaining('Never start'),
    }),
  ]);
});

it('warns against starting a lost machine for the sake of its gateway', () => {
  const { findings } = verdict({ gateways: [{ url: 'https://lost:8080', isUp: false }] as never });
  expect(findings).toMatchObject([
    { kind: 'gateway-down', advice: expect.stringContaining('unless a recovery') },
  ]);
});

it('is failing while a keyspace refuses writes after a recovery', () => {
  const reports = [{ id: 1, recoveringKeyspaces: 2, ranges: [], security: {} }] as never;
  expect(verdict({ reports })).toMatchObject({
    health: 'failing',
    findings: [{ title: '2 keyspaces have accepted only deletions since a recovery' }],
  });
});

describe('the verdict on a cluster', () => {
  it('is healthy, with how many nodes may fail', () => {
    expect(verdict({})).toEqual({
      health: 'healthy',
      summary: 'All 3 nodes serve, and every range has a leader; 1 may fail without an interruption',
      findings: [],
    });
    const five = [1, 2, 3, 4, 5].map((id) => node(id));
    const ranges: readonly RangeRow[] = [[1, 1, 5, 0, 0, 0, 0, 0, '', [], []]];
    expect(verdict({ nodes: five, ranges }).summary).toContain('2 may fail');
    expect(verdict({ nodes: [node(1)] }).summary).toBe('The node serves, and every range has a leader');
  });

  it('names a lost node, what that means, and the way back', () => {
    const { health, summary, findings } = verdict({ nodes: [node(1), node(2, down), node(3)] });
    expect(health).toBe('degraded');
    expect(summary).toBe('Requests succeed, and one thing needs attention');
    expect(findings).toMatchObject([
      {
        title: 'Node 2 does not respond',
        effect: 'The other nodes serve its ranges. If one more fails, writes stop.',
        command: 'npm run cluster -- start 2',
      },
    ]);
  });

  it('puts the worst first: no majority, no leaders', () => {
    const nodes = [node(1, { version: '1.1.0' }), node(2, down), node(3, down)];
    const { health, summary, findings } = verdict({ nodes, ranges: [range(1, 0), range(2, 1)] });
    expect(health).toBe('failing');
    expect(summary).toBe('Some requests fail: 2 things need attention');
    expect(findings[0]?.title).toBe('Nodes 2 and 3 do not respond: no majority');
    expect(findings.map(({ level }) => level)).toEqual(['critical', 'critical', 'note']);
    expect(findings[1]?.title).toBe('1 of 2 ranges has no leader');
  });

  it.each([
    ['has 5 % left', 'degraded', { disk: { totalBytes: 100, freeBytes: 5 } }],
    ['is slow', 'degraded', { syncMsP99: 900 }],
    ['Writes wait for compaction', 'degraded', { stalled: 0.5 }],
  ] as const)('sees a disk: %s', (words, health, change) => {
    const found = verdict({ nodes: [node(1, { activity: { ...activity, ...change } })] });
    expect(found.health).toBe(health);
    expect(found.findings).toHaveLength(1);
    expect(found.findings[0]?.title).toContain(words);
    expect(found.findings[0]?.advice).toBeDefined();
  });

  it.each([
    ['disk-full', 'failing', { activity: { ...activity, disk: { totalBytes: 100, freeBytes: 0 } } }],
    ['disk-stalled', 'degraded', { ready: false, reason: 'the disk is stalled' }],
    ['slow', 'degraded', { activity: { ...activity, syncMsP99: 900 } }],
  ] as const)('shows the fault %s in place of its symptoms', (kind, health, change) => {
    const text = { title: 'Title', effect: 'Effect.', advice: 'Advice.' };
    const found = verdict({ nodes: [node(1, change)], faults: [{ kind, node: 1, ...text }] });
    expect(found).toMatchObject({ health, findings: [text] });
  });

  it('repeats why a node is not ready', () => {
    const reason = 'node 1 rejects this node: the token is wrong';
    const { health, findings } = verdict({ nodes: [node(1), node(2, { ready: false, reason }), node(3)] });
    expect(health).toBe('degraded');
    expect(findings).toMatchObject([
      { title: 'Node 2 is not ready', advice: 'Node 1 rejects this node: the token is wrong.' },
    ]);
    const nodes = [1, 2, 3].map((id) => node(id, { ready: false, reason: 'range 1 without a leader' }));
    expect(verdict({ nodes, ranges: [range(1, 0)] }).findings).toHaveLength(1);
  });

  it('stays healthy for what needs no action', () => {
    const nodes = [node(1), node(2, { version: '1.1.0' }), node(3, { entriesBehind: 10_000 })];
    const { health, findings } = verdict({ nodes, unknownOutcomes: 1 });
    expect(health).toBe('healthy');
    expect(findings.map(({ level }) => level)).toEqual(['note', 'note', 'note']);
  });

  it('distinguishes one gateway from all of them', () => {
    const gateway = (url: string, isUp: boolean) => ({
      url,
      isUp,
      requestsPerSecond: 0,
      failuresPerSecond: 0,
    });
    expect(verdict({ gateways: [gateway('http://a', false), gateway('http://b', true)] }).health).toBe(
      'degraded',
    );
    expect(verdict({ gateways: [gateway('http://a', false)] }).health).toBe('failing');
  });
});

describe('the verdict on asynchronous work', () => {
  const EMPTY = { name: 'q', ready: 0, delayed: 0, blocked: 0, inFlight: 0, dead: 0 };
  const keyspace = { id: 7, name: 'shop' };
  const judge = ({ queues = [], ...backlog }: Partial<Backlog>) =>
    verdict({
      backlog: { ...NO_BACKLOG, ...backlog, queues: queues.map((figures) => ({ keyspace, figures })) },
    });
  const stopped = { subject: { type: 'schedule', keyspace, name: 'daily' }, trouble: 'failed' } as const;

  it('is degraded while 118 events have waited for 13 minutes', () => {
    const late = { ...EMPTY, ready: 100, blocked: 18, delayed: 5, oldestAgeMs: 13.5 * 60_000 };
    expect(judge({ queues: [late, { ...EMPTY, ready: 7, oldestAgeMs: 1000 }] })).toMatchObject({
      health: 'degraded',
      findings: [
        {
          title: '1 queue has a backlog of 118 messages',
          effect: 'The oldest has waited for 13 minutes.',
          subjects: [{ type: 'queue', keyspace, name: 'q', state: 'ready' }],
        },
      ],
    });
  });

  it.each<[string, Partial<Backlog>]>([
    ['2 queues have 3 dead letters', { queues: [1, 0, 2].map((dead) => ({ ...EMPTY, dead })) }],
    [
      '1 webhook has delivered nothing for 3 hours',
      {
        webhookFailuresMs: new Map([
          ['a/b', 1000],
          ['a/c', 3 * 3_600_000],
        ]),
      },
    ],
    ['A change feed is 5 minutes behind', { producers: [{ kind: 'feed', failed: 0, lagMs: 300_001 }] }],
    ['1 change feed has been paused', { producers: [{ kind: 'feed', failed: 0, paused: 1, lagMs: 0 }] }],
    // The other one is that of a job.
    [
      '1 schedule has failed',
      { troubled: [stopped], producers: [{ kind: 'schedule', failed: 2, lagMs: 0 }] },
    ],
    ['A DynamoDB stream is 2 days behind', { producers: [{ kind: 'log', failed: 1, lagMs: 2e8 }] }],
  ])('warns: %s', (title, backlog) => {
    expect(judge(backlog)).toMatchObject({ health: 'degraded', findings: [{ title }] });
  });

  it('is healthy with a deep queue, and with waits up to the threshold', () => {
    const queues = [{ ...EMPTY, ready: 1e6, delayed: 1e6, oldestAgeMs: 300_000 }];
    const producers = [{ kind: 'feed', failed: 0, lagMs: 300_000 }];
    expect(judge({ queues, producers, webhookFailuresMs: new Map([['a/b', 300_000]]) })).toEqual(verdict({}));
  });

  it('says when it does not know all queues', () => {
    expect(judge({ isComplete: false }).summary).toMatch(/\. Some queues have not been checked$/);
  });
});

const DAY_MS = 86_400_000;

it.each<[string, Partial<ClusterPicture>]>([
  ['backup-old', { atMs: 3 * DAY_MS, backups: { stoppedSchedules: [], madeAtMs: 0, provenAtMs: 0 } }],
  ['backup-missing', { atMs: 3 * DAY_MS, backups: { stoppedSchedules: [], watchedSinceMs: 0 } }],
  [
    'backup-unproven',
    { atMs: 15 * DAY_MS, backups: { stoppedSchedules: [], madeAtMs: 14 * DAY_MS, watchedSinceMs: 0 } },
  ],
  ['memory-low', { lasting: [{ kind: 'memory-low', level: 'warning' }] }],
  ['backup-failed', { backups: { stoppedSchedules: [], backupFailure: 'no space' } }],
  ['backup-log-behind', { backups: { stoppedSchedules: [], logLagMs: 300_001 } }],
  ['certificate', { atMs: 99, reports: [{ id: 1, ranges: [], security: { certificateExpiresAtMs: 100 } }] }],
  ['replica-stopped', { reports: [{ id: 1, ranges: [{ id: 2, stopped: { index: 3 } }], security: {} }] }],
])('is not healthy with the finding %s', (kind, picture) => {
  const { health, findings } = verdict(picture);
  expect(findings).toMatchObject([{ kind }]);
  expect(health).not.toBe('healthy');
});

it('reports a cause once for each process', () => {
  const full = { ...activity, disk: { totalBytes: 100, freeBytes: 5 } };
  const lasting = ['node 1', 'node 2'].map((process) => ({
    kind: 'disk-fills-up',
    level: 'warning',
    process,
  }));
  const { findings } = verdict({ nodes: [node(1, { activity: full }), node(2)], lasting });
  expect(findings.map(({ process }) => process)).toEqual(['node 1', 'node 2']);
});

it('says when it has not read the state of the backups', () => {
  expect(verdict({ backups: undefined }).summary).toMatch(/\. Backups have not been checked$/);
});

import { once } from 'node:events';
import type { Election, HoldOptions, Lock, LockState } from '@holdfast/client';
import { formatField, quoteForShell } from '@holdfast/io';
import { type Command, Option } from 'commander';
import { ClusterError } from '../cluster-error.ts';
import { connectionOptions, type ConnectionOptions, openClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { ENDING_SIGNALS, lockLost, runWhileHeld, toSignalExitCode } from '../run-while-held.ts';
import { duration, UsageError, wholeNumber } from '../usage-error.ts';

const TTL_MS_DEFAULT = 10_000;
/** A holder learns of its loss a tenth of the time to live before anyone else can get the lock. The command gets half of that. */
const KILL_AFTER_SHARE = 0.05;

interface HoldingOptions extends ConnectionOptions {
  readonly keyspace: string;
  readonly holder?: string;
  readonly ttl?: number;
  readonly wait?: number;
  readonly try?: boolean;
}
interface LockOptions extends HoldingOptions {
  readonly shared?: boolean;
  readonly permits?: number;
}
interface HoldersOptions extends ConnectionOptions {
  readonly keyspace: string;
  readonly election?: boolean;
}
interface ElectOptions extends HoldingOptions {
  readonly observe?: boolean;
  readonly limit?: number;
}

const count = wholeNumber(1, Number.MAX_SAFE_INTEGER);

/** `lock`, `holders` and `elect`. */
export function addLockCommands(program: Command, output: Output): void {
  holds(program.command('lock'))
    .usage('[options] <name> -- <command...>')
    .argument('<name>', 'the name of the lock')
    .argument('<command...>', 'the command and its arguments')
    .addOption(new Option('--shared', 'exclude only holders that are not shared').conflicts('permits'))
    .option('--permits <holders>', 'admit so many holders at the same time', count)
    .description('run a command while a lock is held; its token is in HOLDFAST_FENCING_TOKEN')
    .action(async (name: string, command: readonly string[], options: LockOptions) => {
      const { keyspace, shared = false, permits } = options;
      const mode = permits === undefined ? (shared ? 'shared' : 'exclusive') : 'counting';
      await using client = await openClient(options);
      await hold((how) => client.lock(name, { ...how, keyspace, mode, permits }), command, options, output);
    });

  connectionOptions(program.command('holders'))
    .argument('<name>', 'the name of the lock')
    .option('-k, --keyspace <name>', 'keyspace', 'default')
    .option('--election', 'show the leader and the candidates of an election')
    .description('show who holds a lock, and who waits for it')
    .action(async (name: string, options: HoldersOptions) => {
      const { keyspace, election: isElection } = options;
      await using client = await openClient(options);
      const state = await client.coordination.inspectLock({ keyspace, name, isElection });
      if (options.json === true) return output.json(toJson(state));
      printHolders(state, output);
      if (isElection === true || state.holders.length > 0) return;
      const election = await client.coordination.inspectLock({ keyspace, name, isElection: true });
      const named = `${keyspace === 'default' ? '' : `-k ${keyspace} `}${quoteForShell(name)}`;
      if (election.holders.length > 0)
        output.note(
          `An election of this name has a leader: see "holdfast elect ${named}", or add --election.`,
        );
    });

  holds(program.command('elect'))
    .usage('[options] <name> [value] [-- <command...>]')
    .argument('<name>', 'the name of the election')
    .argument('[value]', 'campaign with this text, such as an address; without it, print the leader')
    .argument('[command...]', 'run this as the leader; without it, lead until Ctrl-C')
    .option('--observe', 'print the leader, and each later one')
    .option('-n, --limit <lines>', 'with --observe: end after so many', count)
    .description('campaign in a leader election, or show its leader')
    .action(
      async (name: string, value: string | undefined, command: readonly string[], options: ElectOptions) => {
        const { keyspace, observe = false, limit } = options;
        if (value !== undefined && observe) throw new UsageError('--observe takes no value and no command');
        if (limit !== undefined && !observe) throw new UsageError('--limit needs --observe');
        if (
          value === undefined &&
          (options.holder ?? options.ttl ?? options.wait ?? options.try) !== undefined
        )
          throw new UsageError('--holder, --ttl, --wait and --try need a value to campaign with');
        await using client = await openClient(options);
        const election = client.election(name, { keyspace });
        if (value === undefined) await showLeaders(election, options, output);
        else await hold((how) => election.campaign(value, how), command, options, output);
      },
    );
}

function holds(command: Command): Command {
  return connectionOptions(command)
    .option('-k, --keyspace <name>', 'keyspace', 'default')
    .option('--holder <name>', 'the name that operators see (default: host:pid)')
    .option('--ttl <time>', 'how long it outlasts a crash of this process (default: 10s)', duration)
    .option('--wait <time>', 'give up after this time (default: never)', duration)
    .addOption(new Option('--try', 'give up at once if it is taken').conflicts('wait'));
}

/** Acquires a lock, holds it for a command or else until a signal, releases it, and sets the exit code. */
async function hold(
  acquire: (options: HoldOptions) => Promise<Lock>,
  command: readonly string[],
  { holder, ttl: ttlMs = TTL_MS_DEFAULT, wait, try: isTry, json }: HoldingOptions,
  output: Output,
): Promise<void> {
  using interrupt = catchSignals();
  const { signal } = interrupt;
  await using lock = await acquire({ holder, ttlMs, waitMs: isTry === true ? 0 : wait, signal }).catch(
    (error: unknown) => {
      if (!signal.aborted) throw error;
      return undefined;
    },
  );
  if (lock === undefined || signal.aborted) {
    process.exitCode = toSignalExitCode(signal.reason as NodeJS.Signals);
  } else if (command.length > 0) {
    process.exitCode = await runWhileHeld(lock, command, KILL_AFTER_SHARE * ttlMs, output);
  } else {
    if (json === true) output.json({ token: lock.token });
    else output.line(String(lock.token));
    await output.flush?.();
    const ended = AbortSignal.any([signal, lock.signal]);
    if (!ended.aborted) await once(ended, 'abort');
    if (lock.signal.aborted) throw lockLost('while this candidate was the leader');
  }
}

/** As the HTTP API has it. */
function toJson({ holders, waiting, waiters }: LockState): object {
  const convert = ({ requestedAtMs, value, ...rest }: LockState['holders'][number]): object => ({
    ...rest,
    requested_at_ms: requestedAtMs,
    value: value === undefined ? undefined : (JSON.parse(value) as unknown),
  });
  return { holders: holders.map(convert), waiting, waiters: waiters?.map(convert) };
}

function printHolders({ holders, waiters = [], waiting }: LockState, output: Output): void {
  for (const [state, requests] of Object.entries({ holds: holders, waits: waiters })) {
    for (const { holder = '-', principal = '-', requestedAtMs: atMs, mode, token } of requests) {
      const time = atMs === undefined ? '-' : new Date(atMs).toISOString();
      output.line([state, formatField(holder), formatField(principal), time, mode, token].join('\t'));
    }
  }
  if (holders.length === 0) output.note('Nobody holds it.');
  if (waiting > waiters.length) output.note(`${waiting - waiters.length} more are waiting.`);
}

async function showLeaders(
  election: Election<unknown>,
  { observe, limit = Number.POSITIVE_INFINITY, json }: ElectOptions,
  output: Output,
): Promise<void> {
  const print = (leader: Awaited<ReturnType<typeof election.leader>>): void => {
    if (json === true) return output.json(leader ? { token: leader.token, value: leader.value } : null);
    if (leader === undefined) return output.line('-');
    const { token, value } = leader;
    output.line(`${token}\t${typeof value === 'string' ? formatField(value) : JSON.stringify(value)}`);
  };
  if (observe !== true) {
    const leader = await election.leader();
    if (leader !== undefined) {
      print(leader);
      return await output.flush?.();
    }
    const detail = 'the election has no leader';
    throw new ClusterError({ status: 404, code: 'HF_NOT_FOUND', detail, outcome: 'not_applied' });
  }
  let seen = 0;
  for await (const leader of election.observe()) {
    print(leader);
    await output.flush?.();
    if (++seen >= limit) break;
  }
}

/** The reason of its signal is the name of the first signal that this process gets. */
function catchSignals(): Disposable & { readonly signal: AbortSignal } {
  const controller = new AbortController();
  const abort = (signal: NodeJS.Signals): void => controller.abort(signal);
  for (const signal of ENDING_SIGNALS) process.on(signal, abort);
  return {
    signal: controller.signal,
    [Symbol.dispose]() {
      for (const signal of ENDING_SIGNALS) process.off(signal, abort);
    },
  };
}

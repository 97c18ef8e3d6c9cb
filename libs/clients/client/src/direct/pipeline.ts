import { appendStep, AuditingTransport } from '@holdfast/audit';
import { KeyspaceAdmin, SchemaCache } from '@holdfast/control';
import { CoordinatingTransport, Coordinator } from '@holdfast/coordination';
import { assert, EMPTY_BYTES, fromHex, pureKernels } from '@holdfast/io';
import type { Transport } from '@holdfast/transport';
import { DEADLINE_MS_DEFAULT } from '@holdfast/wire';
import { ConditionCompiler } from '@holdfast/query';
import { callerTrace } from '../base/caller-trace.ts';
import { Engine } from '../tcp/engine/engine.ts';
import { SPOKEN_VERSIONS } from '../tcp/link/hello.ts';
import { joinsSession } from '../tcp/engine/write-session.ts';
import { IdempotentWrites } from '../base/retry/idempotent-writes.ts';
import type { ClientOptions } from '../base/client-options.ts';
import { LeaderlessAssignments } from './leaderless-assignments.ts';

const AGENT = 'holdfast-client/0.1';

/** The transports of a client that is connected to the nodes, and what they contain. */
export interface Pipeline {
  /** The first one. */
  readonly transport: Transport;
  readonly coordinator: Coordinator;
  readonly keyspaceAdmin: KeyspaceAdmin;
  readonly schemas: SchemaCache;
}

/**
 * Joins the transports. An operation passes them in this order, and each one passes on unchanged what is not its concern:
 *
 * 1. {@link LeaderlessAssignments} turns the put of a model into a read and a put, in a leaderless keyspace.
 * 2. {@link CoordinatingTransport} compiles a write with a lease, a fence or messages to a transaction.
 * 3. {@link AuditingTransport} adds an entry of the audit log to a write of system records.
 * 4. {@link IdempotentWrites} gives a write its idempotency key. It must see the transaction that the write has become.
 * 5. {@link ConditionCompiler} replaces the text of each condition on fields by its program.
 * 6. {@link Engine} finds the node, sends the operation and retries it.
 */
export function createPipeline(options: ClientOptions): Pipeline {
  const { random, kernels, auditOrigin, exactlyOnce = false } = options;
  const engine = createEngine(options);
  const schemas = new SchemaCache(engine);
  const compiling = new ConditionCompiler(engine, schemas, kernels ?? pureKernels);
  const idempotent = new IdempotentWrites(compiling, random, exactlyOnce ? joinsSession : undefined);
  const sending = exactlyOnce ? idempotent : compiling;
  const audited = auditOrigin === undefined ? sending : new AuditingTransport(sending, auditOrigin);
  // Its own writes are always applied once, and it adds their audit records by itself.
  const coordinator = new Coordinator(idempotent, new KeyspaceAdmin(audited), schemas, random, {
    kernels,
    audit: auditOrigin && ((event) => appendStep([{ ...auditOrigin(), ...event, outcome: 'applied' }])),
  });
  const transport = new LeaderlessAssignments(new CoordinatingTransport(audited, coordinator));
  // Unlike that of the coordinator, this one can check fences.
  return { transport, coordinator, schemas, keyspaceAdmin: new KeyspaceAdmin(transport) };
}

function createEngine(options: ClientOptions): Engine {
  const { network, clock, random, seeds, clusterId, traceparent } = options;
  assert(seeds.length > 0, 'at least one seed');
  return new Engine({
    network,
    clock,
    random,
    kernels: options.kernels ?? pureKernels,
    observer: options.observer ?? {},
    seeds,
    clusterId: clusterId === undefined ? EMPTY_BYTES : clusterIdBytes(clusterId),
    token: options.currentToken ?? options.token ?? '',
    agent: options.agent ?? AGENT,
    zone: options.zone,
    versions: options.versions ?? SPOKEN_VERSIONS,
    deadlineMs: options.deadlineMs ?? DEADLINE_MS_DEFAULT,
    hedging: options.hedging ?? true,
    proxy: options.proxy ?? false,
    hasSessions: options.exactlyOnce === true,
    trace: options.trace ?? (traceparent && (() => callerTrace(traceparent()))),
  });
}

function clusterIdBytes(text: string): Uint8Array {
  assert(/^[0-9a-fA-F]{32}$/.test(text), 'a cluster id has 32 hexadecimal digits');
  return fromHex(text.toLowerCase());
}

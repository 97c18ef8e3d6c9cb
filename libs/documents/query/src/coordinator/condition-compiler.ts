import { Pacer } from '@holdfast/expression';
import { concatBytes, EMPTY_BYTES, type Kernels } from '@holdfast/io';
import {
  capture,
  ForwardingTransport,
  type Operation,
  type OpResult,
  type OpSink,
  type RequestedCheck,
  type Ticket,
  type Transport,
} from '@holdfast/transport';
import { Condition, Consistency, FINGERPRINT_BYTES, HoldfastError, OpKind } from '@holdfast/wire';
import { compileWithSchema, decodeFieldCondition, toConditionError } from '../bind/field-condition.ts';
import { type KeyspaceSchema, NO_SCHEMA, type SchemaCatalog } from '../bind/schema-catalog.ts';
import { TEXT_STEPS } from '../language/token-stream.ts';

type Keyspace = Operation['keyspace'];

/** A single condition of this size costs about as much as the rest of its write, so it never waits for others. */
const SHORT_SOURCE_BYTES = 128;

/**
 * Compiles the conditions on fields of writes, with the schemas of their keyspaces, so that no node receives SQL (ADR 0142).
 *
 * The fingerprint of its source precedes each program, and stands for it in the fingerprint of the request. So a retry is recognized
 * although another schema or another release compiles it differently. A condition that no longer compiles is sent without a program:
 * the node then returns the outcome of an earlier request, and otherwise refuses it.
 */
export class ConditionCompiler extends ForwardingTransport {
  readonly #context: Context;

  constructor(inner: Transport, schemas: SchemaCatalog, kernels: Pick<Kernels, 'sha256'>) {
    super(inner);
    this.#context = { transport: inner, catalog: schemas, kernels, pacer: Pacer.on(inner.clock) };
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    if (operation.where === undefined && operation.transaction?.checks.some(isOnFields) !== true)
      return this.inner.submit(operation, sink, tag);
    return new ConditionalWrite(this.#context, capture(operation), sink, tag);
  }

  override cancel(ticket: Ticket, serial: number, cause: unknown): void {
    if (ticket instanceof ConditionalWrite) ticket.cancel(cause);
    else super.cancel(ticket, serial, cause);
  }
}

interface Context {
  readonly transport: Transport;
  readonly catalog: SchemaCatalog;
  readonly kernels: Pick<Kernels, 'sha256'>;
  readonly pacer: Pacer;
  /** The current pause of the pacer. All writes share it, because many of them fit into one turn of the event loop. */
  pause?: Promise<void> | undefined;
}

/** A check on fields, or the condition of a single write in that form. */
type FieldCheck = Pick<RequestedCheck, 'keyspace' | 'key' | 'value'>;

interface Compiled {
  readonly value: Uint8Array;
  readonly keyspaceId: number | undefined;
  /** Why the value has no program. */
  readonly refusal?: HoldfastError;
}

/** One write. It is sent at once, unless a schema is not cached or this turn of the event loop has compiled enough. */
class ConditionalWrite implements Ticket, OpSink {
  readonly serial = 0;
  readonly #context: Context;
  readonly #operation: Operation;
  readonly #tag: number;
  readonly #startMs: number;
  readonly #checks: readonly FieldCheck[];
  /** For each keyspace with a condition, the key of one. */
  readonly #keys: ReadonlyMap<Keyspace, Uint8Array>;
  /** Undefined once it has been called. */
  #sink: OpSink | undefined;
  #sent: readonly [ticket: Ticket, serial: number] | undefined;
  /** Why a condition has no program. */
  #refusal: HoldfastError | undefined;
  #isRebound = false;

  constructor(context: Context, operation: Operation, sink: OpSink, tag: number) {
    this.#context = context;
    this.#operation = operation;
    this.#sink = sink;
    this.#tag = tag;
    this.#startMs = context.transport.clock.monotonicMs();
    this.#checks = operation.transaction?.checks.filter(isOnFields) ?? [
      { key: operation.key, value: operation.where },
    ];
    this.#keys = new Map(this.#checks.map(({ keyspace = operation.keyspace, key }) => [keyspace, key]));
    this.#begin();
  }

  done(result: OpResult): void {
    this.#takeSink()?.done(result, this.#tag);
  }

  failed(error: HoldfastError): void {
    const code = error.outcome === 'not_applied' ? error.code : undefined;
    this.#sent = undefined;
    // A name can have passed to another keyspace since its schema was cached.
    if (code === 'HF_KEYSPACE_NOT_FOUND' && !this.#isRebound) {
      for (const keyspace of this.#keys.keys()) this.#context.catalog.forget(keyspace);
      this.#isRebound = true;
      return this.#begin();
    }
    this.#takeSink()?.failed(code === 'HF_QUERY_INVALID' ? (this.#refusal ?? error) : error, this.#tag);
  }

  cancel(cause: unknown): void {
    if (this.#sent === undefined)
      this.failed(new HoldfastError('HF_CANCELLED', { outcome: 'not_applied', cause }));
    else this.#context.transport.cancel(...this.#sent, cause);
  }

  #takeSink(): OpSink | undefined {
    const sink = this.#sink;
    this.#sink = undefined;
    return sink;
  }

  #begin(): void {
    this.#send(false).catch((cause: unknown) =>
      this.failed(
        cause instanceof HoldfastError
          ? cause
          : new HoldfastError('HF_INTERNAL', { outcome: 'not_applied', cause }),
      ),
    );
  }

  async #send(isLatest: boolean): Promise<void> {
    const { catalog, transport, pacer } = this.#context;
    const options = { consistency: Consistency.strong, isLatest, deadlineMs: this.#leftMs };
    const requested = new Map(
      Array.from(this.#keys, ([keyspace, key]) => [keyspace, catalog.get({ keyspace, key, ...options })]),
    );
    const schemas = areCached(requested) ? requested : await awaitSchemas(requested);
    const compiled: Compiled[] = [];
    for (const { keyspace = this.#operation.keyspace, value: source = EMPTY_BYTES } of this.#checks) {
      if (compiled.length > 0 || source.length > SHORT_SOURCE_BYTES) {
        while (pacer.isOver) await this.#pause();
        pacer.charge(TEXT_STEPS * source.length);
      }
      if (this.#sink === undefined) return;
      const schema = schemas.get(keyspace) ?? NO_SCHEMA;
      compiled.push(this.#compile(source, keyspace, schema));
    }
    this.#refusal = compiled.find(({ refusal }) => refusal !== undefined)?.refusal;
    const operation = this.#toOperation(compiled);
    // A cached schema may lack a new field.
    if (this.#refusal !== undefined && !isLatest) return this.#send(true);
    if (this.#refusal !== undefined && operation.idempotencyKey === undefined) throw this.#refusal;
    const ticket = transport.submit(operation, this, 0);
    this.#sent = ticket && [ticket, ticket.serial];
  }

  /** @throws HoldfastError `HF_DEADLINE_EXCEEDED` */
  async #pause(): Promise<void> {
    const context = this.#context;
    await (context.pause ??= context.pacer.wait().finally(() => (context.pause = undefined)));
    const { clock, deadlineMs } = context.transport;
    if (clock.monotonicMs() - this.#startMs >= (this.#operation.deadlineMs ?? deadlineMs))
      throw new HoldfastError('HF_DEADLINE_EXCEEDED');
  }

  get #leftMs(): number {
    const { clock, deadlineMs: defaultMs } = this.#context.transport;
    const { deadlineMs = defaultMs } = this.#operation;
    // An invalid deadline stays as it is, so that it is refused.
    return Math.min(deadlineMs, Math.max(1, deadlineMs - Math.floor(clock.monotonicMs() - this.#startMs)));
  }

  #toOperation(compiled: readonly Compiled[]): Operation {
    const operation = { ...this.#operation, deadlineMs: this.#leftMs };
    if (operation.kind !== OpKind.transaction) {
      const [{ value: where, keyspaceId }] = compiled;
      return { ...operation, where, keyspaceId: operation.keyspaceId ?? keyspaceId } as Operation;
    }
    let next = 0;
    const checks = operation.transaction.checks.map((check) => {
      if (!isOnFields(check)) return check;
      const { value, keyspaceId } = compiled[next++];
      return { ...check, value, keyspaceId };
    });
    return { ...operation, transaction: { ...operation.transaction, checks } };
  }

  #compile(source: Uint8Array, keyspace: Keyspace, schema: KeyspaceSchema): Compiled {
    const { keyspaceId } = schema;
    const { kernels, transport } = this.#context;
    const fingerprint = kernels.sha256(source).subarray(0, FINGERPRINT_BYTES);
    const name =
      typeof keyspace === 'string'
        ? keyspace
        : (transport.knownKeyspaces?.keyspace(keyspace)?.name ?? 'the keyspace');
    try {
      const { program } = compileWithSchema(decodeFieldCondition(source), name, schema);
      return { value: concatBytes([fingerprint, program]), keyspaceId };
    } catch (error) {
      return { value: fingerprint, keyspaceId, refusal: toConditionError(error) };
    }
  }
}

type Requested = ReadonlyMap<Keyspace, ReturnType<SchemaCatalog['get']>>;

function isOnFields({ condition }: RequestedCheck): boolean {
  return condition === Condition.matches;
}

function areCached(schemas: Requested): schemas is ReadonlyMap<Keyspace, KeyspaceSchema> {
  return ![...schemas.values()].some((schema) => schema instanceof Promise);
}

async function awaitSchemas(schemas: Requested): Promise<ReadonlyMap<Keyspace, KeyspaceSchema>> {
  return new Map(
    await Promise.all(Array.from(schemas, async ([keyspace, schema]) => [keyspace, await schema] as const)),
  );
}

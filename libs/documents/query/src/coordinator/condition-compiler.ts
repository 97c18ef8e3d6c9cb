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
import { forgetSchemas, type KeyspaceSchema, NO_SCHEMA, type SchemaCatalog } from '../bind/schema-catalog.ts';

type Keyspace = Operation['keyspace'];

/**
 * Compiles the conditions on fields of writes, with the schemas of their keyspaces, so that no node receives SQL (ADR 0142).
 *
 * The fingerprint of its source precedes each program, and stands for it in the fingerprint of the request. So a retry is recognized
 * although another schema or another release compiles it differently. A condition that no longer compiles is sent without a program:
 * the node then returns the outcome of an earlier request, and otherwise refuses it.
 */
export class ConditionCompiler extends ForwardingTransport {
  readonly #schemas: SchemaCatalog;
  readonly #kernels: Pick<Kernels, 'sha256'>;

  constructor(inner: Transport, schemas: SchemaCatalog, kernels: Pick<Kernels, 'sha256'>) {
    super(inner);
    this.#schemas = schemas;
    this.#kernels = kernels;
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    if (operation.where === undefined && operation.transaction?.checks.some(isOnFields) !== true)
      return this.inner.submit(operation, sink, tag);
    return new ConditionalWrite(
      { transport: this.inner, catalog: this.#schemas, kernels: this.#kernels },
      capture(operation),
      sink,
      tag,
    );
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
}

/** One write. If its schemas are cached, it is sent at once, and so keeps its place among the operations of its caller. */
class ConditionalWrite implements Ticket, OpSink {
  readonly serial = 0;
  readonly #context: Context;
  readonly #operation: Operation;
  readonly #tag: number;
  readonly #startMs: number;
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
    const places = operation.transaction?.checks.filter(isOnFields) ?? [operation];
    this.#keys = new Map(places.map(({ keyspace = operation.keyspace, key }) => [keyspace, key]));
    this.#begin();
  }

  done(result: OpResult): void {
    this.#takeSink()?.done(result, this.#tag);
  }

  failed(error: HoldfastError): void {
    const code = error.outcome === 'not_applied' ? error.code : undefined;
    this.#sent = undefined;
    // A name can have passed to another keyspace since its schema was cached.
    if (
      code === 'HF_KEYSPACE_NOT_FOUND' &&
      !this.#isRebound &&
      forgetSchemas(this.#context.catalog, this.#keys.keys())
    ) {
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
    const { catalog, transport } = this.#context;
    const options = { consistency: Consistency.strong, isLatest, deadlineMs: this.#leftMs };
    const schemas = new Map(
      Array.from(this.#keys, ([keyspace, key]) => [keyspace, catalog.get({ keyspace, key, ...options })]),
    );
    const operation = this.#compile(areCached(schemas) ? schemas : await awaitSchemas(schemas));
    if (this.#sink === undefined) return;
    // A cached schema may lack a new field.
    if (this.#refusal !== undefined && !isLatest) return this.#send(true);
    if (this.#refusal !== undefined && operation.idempotencyKey === undefined) throw this.#refusal;
    const ticket = transport.submit(operation, this, 0);
    this.#sent = ticket && [ticket, ticket.serial];
  }

  get #leftMs(): number {
    const { clock, deadlineMs: defaultMs } = this.#context.transport;
    const { deadlineMs = defaultMs } = this.#operation;
    // An invalid deadline stays as it is, so that it is refused.
    return Math.min(deadlineMs, Math.max(1, deadlineMs - Math.floor(clock.monotonicMs() - this.#startMs)));
  }

  #compile(schemas: ReadonlyMap<Keyspace, KeyspaceSchema>): Operation {
    const operation = { ...this.#operation, deadlineMs: this.#leftMs };
    const compile = (source = EMPTY_BYTES, keyspace = operation.keyspace) => {
      const schema = schemas.get(keyspace) ?? NO_SCHEMA;
      return { value: this.#toProgram(source, keyspace, schema), keyspaceId: schema.keyspaceId };
    };
    this.#refusal = undefined;
    if (operation.kind !== OpKind.transaction) {
      const { value: where, keyspaceId } = compile(operation.where);
      return { ...operation, where, keyspaceId: operation.keyspaceId ?? keyspaceId } as Operation;
    }
    const checks = operation.transaction.checks.map((check) =>
      isOnFields(check) ? { ...check, ...compile(check.value, check.keyspace) } : check,
    );
    return { ...operation, transaction: { ...operation.transaction, checks } };
  }

  #toProgram(source: Uint8Array, keyspace: Keyspace, schema: KeyspaceSchema): Uint8Array {
    const { kernels, transport } = this.#context;
    const fingerprint = kernels.sha256(source).subarray(0, FINGERPRINT_BYTES);
    const name =
      typeof keyspace === 'string'
        ? keyspace
        : (transport.knownKeyspaces?.keyspace(keyspace)?.name ?? 'the keyspace');
    try {
      return concatBytes([
        fingerprint,
        compileWithSchema(decodeFieldCondition(source), name, schema).program,
      ]);
    } catch (error) {
      this.#refusal ??= toConditionError(error);
      return fingerprint;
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

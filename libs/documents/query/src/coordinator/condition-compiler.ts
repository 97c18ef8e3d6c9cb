import { concatBytes, EMPTY_BYTES, type Kernels } from '@holdfast/io';
import { capture, ForwardingTransport, type Operation, type OpSink, type RequestedCheck, type Ticket, type Transport } from '@holdfast/transport';
import { Condition, Consistency, FINGERPRINT_BYTES, HoldfastError } from '@holdfast/wire';
import { compileWithSchema, decodeFieldCondition, toConditionError } from '../bind/field-condition.ts';
import { type KeyspaceSchema, NO_SCHEMA, type SchemaCatalog } from '../bind/schema-catalog.ts';

type Keyspace = Operation['keyspace'];

/** An operation whose conditions are programs. */
interface Compiled {
  readonly operation: Operation;
  /** Why one of them is empty instead. */
  readonly refusal: HoldfastError | undefined;
}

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
    const startMs = this.clock.monotonicMs();
    const schemas = this.#requestSchemas(operation, false, operation.deadlineMs);
    const compiled = areCached(schemas) ? this.#compile(operation, schemas) : undefined;
    if (compiled !== undefined && compiled.refusal === undefined)
      return this.inner.submit(compiled.operation, sink, tag);
    const write = new DeferredWrite(this.inner, sink, tag);
    this.#compileLater(capture(operation), schemas, startMs)
      .then((late) => write.send(late))
      .catch((error: unknown) => write.fail(error));
    return write;
  }

  override cancel(ticket: Ticket, serial: number, cause: unknown): void {
    if (ticket instanceof DeferredWrite) ticket.cancel(cause);
    else super.cancel(ticket, serial, cause);
  }

  async #compileLater(operation: Operation, schemas: Requested, startMs: number): Promise<Compiled> {
    const leftMs = (): number =>
      Math.max(1, Math.ceil(startMs + (operation.deadlineMs ?? this.deadlineMs) - this.clock.monotonicMs()));
    let compiled = this.#compile(operation, await awaitSchemas(schemas));
    // A cached schema may lack a new field.
    if (compiled.refusal !== undefined)
      compiled = this.#compile(
        operation,
        await awaitSchemas(this.#requestSchemas(operation, true, leftMs())),
      );
    if (compiled.refusal !== undefined && operation.idempotencyKey === undefined) throw compiled.refusal;
    return { ...compiled, operation: { ...compiled.operation, deadlineMs: leftMs() } };
  }

  #requestSchemas(operation: Operation, isLatest: boolean, deadlineMs: number | undefined): Requested {
    const schemas = new Map<Keyspace, ReturnType<SchemaCatalog['get']>>();
    for (const { keyspace = operation.keyspace, key } of operation.transaction?.checks.filter(isOnFields) ?? [
      operation,
    ]) {
      if (!schemas.has(keyspace))
        schemas.set(
          keyspace,
          this.#schemas.get({ keyspace, key, consistency: Consistency.strong, isLatest, deadlineMs }),
        );
    }
    return schemas;
  }

  #compile(operation: Operation, schemas: ReadonlyMap<Keyspace, KeyspaceSchema>): Compiled {
    let refusal: HoldfastError | undefined;
    const compile = (source = EMPTY_BYTES, keyspace = operation.keyspace): Uint8Array => {
      const fingerprint = this.#kernels.sha256(source).subarray(0, FINGERPRINT_BYTES);
      const name =
        typeof keyspace === 'string'
          ? keyspace
          : (this.knownKeyspaces?.keyspace(keyspace)?.name ?? 'the keyspace');
      try {
        return concatBytes([
          fingerprint,
          compileWithSchema(decodeFieldCondition(source), name, schemas.get(keyspace) ?? NO_SCHEMA).program,
        ]);
      } catch (error) {
        refusal ??= toConditionError(error);
        return fingerprint;
      }
    };
    const { transaction, where } = operation;
    const checks = transaction?.checks.map((check) =>
      isOnFields(check) ? { ...check, value: compile(check.value, check.keyspace) } : check,
    );
    const changed =
      checks === undefined ? { where: compile(where) } : { transaction: { ...transaction, checks } };
    return { operation: { ...operation, ...changed } as Operation, refusal };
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

/** A write that waits for a schema. */
class DeferredWrite implements Ticket {
  readonly serial = 0;
  readonly #transport: Transport;
  readonly #tag: number;
  /** Undefined once it has been called, or passed on. */
  #sink: OpSink | undefined;
  #sent: readonly [ticket: Ticket, serial: number] | undefined;

  constructor(transport: Transport, sink: OpSink, tag: number) {
    this.#transport = transport;
    this.#sink = sink;
    this.#tag = tag;
  }

  send({ operation, refusal }: Compiled): void {
    const sink = this.#sink;
    if (sink === undefined) return;
    const explaining: OpSink | undefined = refusal && {
      done: (result, tag) => sink.done(result, tag),
      failed: (error, tag) =>
        sink.failed(
          error.code === 'HF_QUERY_INVALID' && error.outcome === 'not_applied' ? refusal : error,
          tag,
        ),
    };
    const ticket = this.#transport.submit(operation, explaining ?? sink, this.#tag);
    this.#sink = undefined;
    this.#sent = ticket && [ticket, ticket.serial];
  }

  fail(error: unknown): void {
    const sink = this.#sink;
    this.#sink = undefined;
    sink?.failed(
      error instanceof HoldfastError
        ? error
        : new HoldfastError('HF_INTERNAL', { outcome: 'not_applied', cause: error }),
      this.#tag,
    );
  }

  cancel(cause: unknown): void {
    if (this.#sent === undefined)
      this.fail(new HoldfastError('HF_CANCELLED', { outcome: 'not_applied', cause }));
    else this.#transport.cancel(...this.#sent, cause);
  }
}

/** Runs transactions whose calls name their keys, and records each answer as a check (ADR 0174). */
import type { Transaction } from '@holdfast/client';
import { violation } from '../checker/compare.ts';
import type { WriteOutcome } from '../history.ts';
import { assignmentsToSql } from '../reference/statement.ts';
import type { AnswerCheck, Step } from '../reference/transaction.ts';
import type { KeyCall, RequestFor } from '../request.ts';
import type { Session } from './session.ts';
import { recordWrite, toOperations, toOutcome } from './writes.ts';

/** Records the last run of the function. Earlier runs must have no effect. */
export async function keyTransaction(
  session: Session,
  request: RequestFor<'key transaction'>,
): Promise<void> {
  const { operation, calls, pauseMs, throws } = request;
  const startMs = session.clock.nowMs();
  const thrown = new Error('the function of the transaction has thrown');
  const ended: WriteOutcome = { status: 'decided', results: [] };
  let last: Run | undefined;
  const outcome = await session.client
    .transaction(async (tx) => {
      last = new Run(session, tx);
      for (const call of calls) await last.perform(call);
      await session.clock.sleep(pauseMs);
      if (throws) throw thrown;
    }, session.call)
    .then(
      () => {
        if (!throws) return ended;
        throw violation('write', 'A transaction has not passed on the exception of its function.', {
          request,
        });
      },
      (error: unknown) => (error === thrown ? ended : toOutcome(session, error)),
    );
  if (last === undefined) return;
  const success = throws && outcome?.status !== 'not-integer' ? [] : last.steps;
  recordWrite(session, operation, startMs, { checks: last.checks, success, failure: [] }, outcome);
}

/** One run of the function. Its writes have new ids. */
class Run {
  readonly checks: AnswerCheck[] = [];
  readonly steps: Step[] = [];
  readonly #session: Session;
  readonly #tx: Transaction;

  constructor(session: Session, tx: Transaction) {
    this.#session = session;
    this.#tx = tx;
  }

  async perform(call: KeyCall): Promise<void> {
    const { keyspace, key } = call;
    const [tx, id] = [this.#tx, this.#session.knowledge.nextId()];
    const rows = tx.in(this.#session.keyspace(keyspace));
    const sawValue = (result: { readonly value: unknown } | undefined): void =>
      this.#saw(
        { keyspace, keys: [key], columns: ['_value'] },
        result ? [{ _key: key, _value: result.value }] : [],
      );
    switch (call.op) {
      case 'get':
        return sawValue(await rows.get(key));
      case 'select': {
        const { columns, aMin } = call;
        const keys = [key, ...call.others];
        const text = `SELECT ${['_key', ...columns].join(', ')} FROM ${keyspace} WHERE _key IN $1`;
        const answer = await tx.query(aMin === undefined ? text : `${text} AND a >= ${aMin}`, [keys]);
        return this.#saw({ keyspace, keys, columns, aMin }, answer);
      }
      case 'update':
        return this.#update(call, id);
      case 'put': {
        const value = { ...call.document, id };
        this.steps.push({ keyspace, key, op: 'put', value });
        return rows.set(key, value);
      }
      case 'patch': {
        const step = { keyspace, key, op: 'patch', id, delta: call.delta } as const;
        // Before the call, which can fail because of this step.
        this.steps.push(step);
        if (!call.returns) return rows.patch(key, toOperations(step));
        return sawValue(await rows.patch(key, toOperations(step), { returning: 'new' }));
      }
      case 'increment':
        this.steps.push({ keyspace, key, op: 'increment', delta: id });
        if (!call.returns) return rows.increment(key, id);
        return sawValue(await rows.increment(key, id, { returning: 'new' }));
    }
  }

  async #update(call: KeyCall & { readonly op: 'update' }, id: number): Promise<void> {
    const { keyspace, key, aMin, shift, returning, merges } = call;
    const inserted = call.inserted && { ...call.inserted, id };
    const change = `SET ${assignmentsToSql({ id, shift })} WHERE a >= ${aMin}`;
    const text = inserted
      ? `INSERT INTO ${keyspace} (_key, _value) VALUES ($1, $2) ON CONFLICT DO UPDATE ${change}`
      : `UPDATE ${keyspace} ${change} AND _key = $1`;
    const query = this.#tx.query(
      returning ? `${text} RETURNING ${['_key', ...returning].join(', ')}` : text,
      inserted ? [key, inserted] : [key],
    );
    const answer = returning && (await query);
    const isChanged = (answer?.length ?? (await query.changes()).changed) === 1;
    const row = { keyspace, keys: [key] };
    this.#saw(
      { ...row, columns: [], aMin, matchesAbsent: inserted !== undefined },
      isChanged ? [{ _key: key }] : [],
    );
    if (!isChanged) return;
    this.steps.push({ keyspace, key, op: 'update', id, shift, inserted });
    if (returning && answer) this.#saw({ ...row, columns: returning }, answer);
    if (!merges) return;
    // Only here is the value known to be a document. A merge patch would replace a counter.
    const members = { id: this.#session.knowledge.nextId(), updates: 0, updatedBy: 0 };
    this.steps.push({ keyspace, key, op: 'patch', id: members.id, delta: 0 });
    await this.#tx.in(this.#session.keyspace(keyspace)).update(key, members);
  }

  #saw(question: Omit<AnswerCheck, 'pending' | 'answer'>, answer: readonly unknown[]): void {
    const { keyspace, keys } = question;
    const pending = this.steps.filter((step) => step.keyspace === keyspace && keys.includes(step.key));
    this.checks.push({ ...question, pending, answer });
  }
}

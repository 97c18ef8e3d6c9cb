import { EMPTY_BYTES } from '@holdfast/io';
import { latestRevision } from '@holdfast/leaderless';
import { AnswerFlag, OpKind, ScanRowsBuilder } from '@holdfast/wire';
import { readStoredValue } from '../../base/stored-value.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import type { ReadView } from '../requests/read-view.ts';
import { contextFor } from './contexts.ts';
import { liveDots, decodeState } from './merged-state.ts';

/**
 * Answers a read where concurrent values are kept: with the value, if there is one, otherwise with a row for each, or none. The
 * context names all that the client sees.
 */
export function answerConcurrent(
  call: DataCall,
  op: number,
  stored: Uint8Array,
  { served, stalenessMs, nowMs }: Pick<ReadView, 'served' | 'stalenessMs' | 'nowMs'>,
): void {
  const state = decodeState(stored);
  const context = contextFor(call, op, state);
  const isWithValues = call.reader.kind(op) === OpKind.get;
  const shown = liveDots(state, nowMs).map((dot) => {
    const value = readStoredValue(dot.value);
    return { ...value, value: isWithValues ? value.value : EMPTY_BYTES, revision: dot.revision };
  });
  const [only] = shown;
  if (only !== undefined && shown.length === 1) {
    call.found(op, only.revision, only, served, stalenessMs, 0, context);
    return;
  }
  const rows = new ScanRowsBuilder();
  for (const { value, revision, contentType, expiresAtMs } of shown)
    rows.add(call.reader.key(op), value, revision, contentType, expiresAtMs);
  const flags = shown.length > 0 ? AnswerFlag.found : 0;
  call.rows(op, rows, { served, stalenessMs, revision: latestRevision(state), flags, resumeKey: context });
}

import { Prng } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { mutate } from '../testdata/mutate.ts';
import { MAINTENANCE_SAMPLES } from '../testdata/sample-maintenance.ts';
import { ProtocolError } from './holdfast-error.ts';
import {
  encodeMaintenanceRequest,
  MAINTENANCE_KINDS,
  readMaintenanceRequest,
} from './maintenance-request.ts';

const ROUNDS = 500;
const ALL = MAINTENANCE_SAMPLES.flatMap(({ request, encoded }) => [
  encodeMaintenanceRequest(request),
  encoded,
]);

/** Reads damaged copies of the bytes, and returns how many were refused. */
function countRefusals(bytes: Uint8Array, read: (bytes: Uint8Array) => unknown): number {
  let refused = 0;
  for (let seed = 1; seed <= ROUNDS; seed++) {
    try {
      read(mutate(new Prng(seed), bytes, ALL));
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw new Error(`seed ${seed}`, { cause: error });
      refused++;
    }
  }
  return refused;
}

it('every kind of maintenance has a sample', () => {
  expect(MAINTENANCE_SAMPLES.map(({ request }) => request.kind)).toEqual(MAINTENANCE_KINDS);
});

describe.each(MAINTENANCE_SAMPLES)(
  'maintenance of the kind $request.kind',
  ({ request, response, encoded, read }) => {
    it('is read as it was written', () => {
      expect(readMaintenanceRequest(encodeMaintenanceRequest(request))).toEqual(request);
      expect(read(encoded)).toEqual(response);
    });

    it('is read as data or refused when it is damaged', () => {
      expect(countRefusals(encodeMaintenanceRequest(request), readMaintenanceRequest)).toBeGreaterThan(
        ROUNDS / 4,
      );
      expect(countRefusals(encoded, read)).toBeGreaterThan(ROUNDS / 4);
    });
  },
);

it('a long name of a compaction is cut', () => {
  const bytes = encodeMaintenanceRequest({ kind: 'compact', name: '€'.repeat(200) });
  expect(readMaintenanceRequest(bytes)).toEqual({ kind: 'compact', name: '€'.repeat(128) });
});

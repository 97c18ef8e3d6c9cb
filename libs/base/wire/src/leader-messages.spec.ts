import { pureKernels, rangeId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { FRAME_HEADER_BYTES } from './frame.ts';
import {
  encodeLeaderAnswer,
  encodeLeaderRequest,
  readLeaderAnswer,
  readLeaderRequest,
} from './leader-messages.ts';

const payloadOf = (frame: Uint8Array): Uint8Array => frame.subarray(FRAME_HEADER_BYTES);

it('carries ranges with large terms and clocks, and rejects what is cut off', () => {
  const question = {
    round: 2 ** 32 - 1,
    clock: Number.MAX_SAFE_INTEGER,
    ranges: [
      { range: rangeId(1), term: 1 },
      { range: rangeId(2 ** 31), term: 2 ** 50 + 1 },
    ],
  };
  const asked = payloadOf(encodeLeaderRequest(pureKernels, 4, question));
  expect(readLeaderRequest(asked)).toEqual(question);
  const answer = { round: 7, clock: 5, ranges: [rangeId(3), rangeId(4)] };
  const answered = payloadOf(encodeLeaderAnswer(pureKernels, 4, answer));
  expect(readLeaderAnswer(answered)).toEqual(answer);
  for (const length of [0, 11, 13]) {
    expect(() => readLeaderRequest(asked.subarray(0, length))).toThrow('a question about leaders');
    expect(() => readLeaderAnswer(answered.subarray(0, length))).toThrow('a question about leaders');
  }
  expect(() => readLeaderAnswer(new Uint8Array(12).fill(255))).toThrow('a question about leaders');
});

import { pureKernels } from '@holdfast/io';
import { expect, it } from 'vitest';
import type { Frame } from './frame.ts';
import { FrameDecoder } from './frame-decoder.ts';
import { ProtocolError } from './holdfast-error.ts';
import { encodeNodeState, readNodeState } from './node-state.ts';

it.each([true, false])('brings the state of a node over: short of space %s', (isShortOfSpace) => {
  const bytes = encodeNodeState(pureKernels, 2, { isShortOfSpace });
  const frames: Frame[] = [];
  const decoder = new FrameDecoder(pureKernels);
  decoder.accept(bytes.length, 2);
  decoder.push(bytes, (frame) => frames.push(frame));
  expect(frames.map(({ payload }) => readNodeState(payload))).toEqual([{ isShortOfSpace }]);
});

it('takes bytes of later versions, and refuses none at all', () => {
  expect(readNodeState(Uint8Array.of(0b1000_0001, 7))).toEqual({ isShortOfSpace: true });
  expect(() => readNodeState(new Uint8Array(0))).toThrow(ProtocolError);
});

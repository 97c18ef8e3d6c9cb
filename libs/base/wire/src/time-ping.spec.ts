import { pureKernels } from '@holdfast/io';
import { expect, it } from 'vitest';
import { encodePong } from './control.ts';
import type { Frame } from './frame.ts';
import { FrameDecoder } from './frame-decoder.ts';
import { ProtocolError } from './holdfast-error.ts';
import { asksForTime, ClockHealth, encodeTimePing, encodeTimePong, readTimePong } from './time-ping.ts';

const NOW_MS = Date.UTC(2026, 11, 24);

function frameOf(bytes: Uint8Array, version: number): Frame {
  const frames: Frame[] = [];
  const decoder = new FrameDecoder(pureKernels);
  decoder.accept(bytes.length, version);
  decoder.push(bytes, (frame) => frames.push(frame));
  return frames[0];
}

it('brings the time back with the question', () => {
  const ping = frameOf(encodeTimePing(pureKernels, 2, 12.75), 2);
  expect(asksForTime(ping)).toBe(true);
  const pong = frameOf(encodeTimePong(pureKernels, ping, { ms: NOW_MS, clockHealth: ClockHealth.ahead }), 2);
  expect(readTimePong(pong.payload)).toEqual({
    requestedMs: 12.75,
    ms: NOW_MS,
    clockHealth: ClockHealth.ahead,
  });
});

it('refuses a pong without a time, and times that are none', () => {
  const ping = frameOf(encodeTimePing(pureKernels, 2, 5), 2);
  expect(() => readTimePong(frameOf(encodePong(pureKernels, ping), 2).payload)).toThrow(ProtocolError);
  const payload = new Uint8Array(17).fill(0xff);
  expect(() => readTimePong(payload)).toThrow(ProtocolError);
});

import { builtinModules } from 'node:module';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { expect, it, onTestFinished, vi } from 'vitest';
import { returnFreePagesAbove } from './free-pages.ts';

const MIB = 2 ** 20;
const { header } = process.report.getReport() as {
  readonly header: { readonly glibcVersionRuntime?: string };
};
const canTrim = header.glibcVersionRuntime !== undefined && builtinModules.includes('node:ffi');

it(
  'returns the holes between buffers to the system, but only above the limit',
  FULL_SCALE_ONLY,
  ({ skip }) => {
    skip(!canTrim, 'needs glibc and node:ffi');
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    // 120 MiB. The buffers that stay keep the C library from shrinking its heap by itself.
    const buffers = Array.from({ length: 2000 }, () => new Uint8Array(60 * 1024).fill(1).buffer);
    for (const [i, buffer] of buffers.entries()) if (i % 20 !== 19) buffer.transfer(0);
    const before = process.memoryUsage.rss();
    const freedAbove = (bytes: number): number => {
      const end = returnFreePagesAbove(bytes);
      vi.advanceTimersToNextTimer();
      end();
      return before - process.memoryUsage.rss();
    };
    expect(freedAbove(2 * before)).toBeLessThan(30 * MIB);
    expect(freedAbove(before / 2)).toBeGreaterThan(60 * MIB);
    expect(buffers.at(-1)?.byteLength).toBe(60 * 1024);
  },
);

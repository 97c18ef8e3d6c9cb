import { pureKernels as kernels, rangeId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { encodeExplainCall, encodeExplainEntry, readExplainCall, readExplainEntry } from './explain.ts';
import { FRAME_BYTES_MAX as MAX } from './limits.ts';
import { checkFrameHeader, openFrame, TRACE_CONTEXT_BYTES } from './frame.ts';

const context = Uint8Array.from({ length: TRACE_CONTEXT_BYTES }, (_, i) => i);
const opened = (bytes: Uint8Array) =>
  openFrame(kernels, bytes, 0, checkFrameHeader(kernels, bytes, 0, MAX, 3));

it('names a request, or an entry, and the context of the spans', () => {
  expect(readExplainCall(opened(encodeExplainCall(kernels, 3, context, 0xffff_ffff)))).toEqual({
    context,
    requestId: 0xffff_ffff,
  });
  const place = { range: rangeId(7), index: 2 ** 40 };
  expect(readExplainEntry(opened(encodeExplainEntry(kernels, 3, context, place)))).toEqual({
    context,
    ...place,
  });
});

it('rejects one for the other', () => {
  const call = opened(encodeExplainCall(kernels, 3, context, 1));
  expect(() => readExplainEntry(call)).toThrow('a question about an entry');
  expect(() => readExplainCall({ ...call, trace: undefined })).toThrow('a question about a request');
});

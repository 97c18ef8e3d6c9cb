import { describe, expect, it } from 'vitest';
import { createSampler } from './sampler.ts';
import { decodeContext, encodeContext, newSpanId, newTraceId, parseTraceparent } from './trace-context.ts';

const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';
const SPAN = '00f067aa0ba902b7';

describe('traceparent', () => {
  it('names the trace, the span of the caller, and its decision', () => {
    const ids = { traceId: TRACE, spanId: SPAN };
    expect(parseTraceparent(`00-${TRACE}-${SPAN}-01`)).toEqual({ ...ids, isSampled: true });
    expect(parseTraceparent(`00-${TRACE}-${SPAN}-02`)).toEqual({ ...ids, isSampled: false });
    expect(parseTraceparent(`01-${TRACE}-${SPAN}-01-later`)).toEqual({ ...ids, isSampled: true });
  });

  it.each([
    '',
    `00-${TRACE}-${SPAN}`,
    `00-${TRACE}-${SPAN}-01-more`,
    `ff-${TRACE}-${SPAN}-01`,
    `00-${'0'.repeat(32)}-${SPAN}-01`,
    `00-${TRACE}-${'0'.repeat(16)}-01`,
    `00-${TRACE.toUpperCase()}-${SPAN}-01`,
  ])('ignores %j', (header) => expect(parseTraceparent(header)).toBeUndefined());
});

it('ids are different, also when random bytes are fetched again', () => {
  const ids = Array.from({ length: 2000 }, () => [newTraceId(), newSpanId()]).flat();
  expect(new Set(ids).size).toBe(4000);
  for (const id of ids) expect(id).toMatch(/^([0-9a-f]{32}|[0-9a-f]{16})$/);
});

it('a context fits into a frame', () => {
  const ids = { traceId: newTraceId(), spanId: newSpanId() };
  const context = encodeContext(ids);
  expect(context).toHaveLength(25);
  expect(decodeContext(context)).toEqual(ids);
});

describe('the sampler', () => {
  const parent = (isSampled: boolean) => ({ traceId: TRACE, spanId: SPAN, isSampled });
  const share = (environment: Record<string, string>): number => {
    const sampler = createSampler(environment);
    return Array.from({ length: 20_000 }, () => sampler.samples(undefined)).filter(Boolean).length / 20_000;
  };

  it('takes a hundredth, and what the caller takes', () => {
    expect(share({})).toBeCloseTo(0.01, 1);
    expect([true, false].map((one) => createSampler({}).samples(parent(one)))).toEqual([true, false]);
  });

  it('is the one of the environment', () => {
    expect(share({ OTEL_TRACES_SAMPLER: 'always_on' })).toBe(1);
    expect(share({ OTEL_TRACES_SAMPLER: 'always_off' })).toBe(0);
    expect(share({ OTEL_TRACES_SAMPLER: 'traceidratio', OTEL_TRACES_SAMPLER_ARG: '0.5' })).toBeCloseTo(
      0.5,
      1,
    );
    expect(createSampler({ OTEL_TRACES_SAMPLER: 'always_on' }).samples(parent(false))).toBe(true);
    expect(createSampler({ OTEL_TRACES_SAMPLER: 'parentbased_always_on' }).samples(parent(false))).toBe(
      false,
    );
  });

  it('names an unknown setting', () => {
    expect(() => createSampler({ OTEL_TRACES_SAMPLER: 'jaeger_remote' })).toThrow(
      'jaeger_remote is not supported',
    );
    expect(() => createSampler({ OTEL_TRACES_SAMPLER_ARG: '2' })).toThrow('a ratio from 0 to 1');
  });
});

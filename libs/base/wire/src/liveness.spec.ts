import { describe, expect, it } from 'vitest';
import { Liveness } from './liveness.ts';

const make = (): Liveness =>
  new Liveness({ silenceInFlightMs: 250, silenceIdleMs: 2000, pingTimeoutMs: 750 }, 0);

describe('Liveness', () => {
  it('pings a peer that owes an answer sooner than an idle one', () => {
    expect(make().check(249, true, 0)).toBe('wait');
    expect(make().check(250, true, 0)).toBe('ping');
    expect(make().check(1999, false, 0)).toBe('wait');
    expect(make().check(2000, false, 0)).toBe('ping');
  });

  it('declares the peer dead when nothing follows a ping', () => {
    const liveness = make();
    expect(liveness.check(300, true, 0)).toBe('ping');
    expect(liveness.check(1049, true, 0)).toBe('wait');
    expect(liveness.check(1050, true, 0)).toBe('dead');
  });

  it('gives a large frame the time to arrive before the ping', () => {
    const liveness = make();
    expect(liveness.check(300, true, 2000)).toBe('ping');
    expect(liveness.check(3049, true, 2000)).toBe('wait');
    expect(liveness.check(3050, true, 2000)).toBe('dead');
  });

  it('takes any byte as a sign of life', () => {
    const liveness = make();
    liveness.check(300, true, 0);
    liveness.heard(1000);
    expect(liveness.check(1050, true, 0)).toBe('wait');
    expect(liveness.check(1250, true, 0)).toBe('ping');
  });

  it('does not count the silence from before the request', () => {
    const liveness = make();
    liveness.asked(1500);
    expect(liveness.check(1600, true, 0)).toBe('wait');
  });

  it('does not let a new request call off a ping', () => {
    const liveness = make();
    liveness.check(2000, false, 0);
    liveness.asked(2100);
    expect(liveness.check(2750, true, 0)).toBe('dead');
  });
});

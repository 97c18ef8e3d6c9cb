import { nodeId } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { SetClock } from '../../../testing/set-clock.ts';
import { AHEAD_MS_MAX, NodeTime } from './node-time.ts';

const START_MS = Date.UTC(2026, 11, 1);
const HOUR_MS = 3_600_000;
const TICK_MS = 200;

/** Nodes that tick together, and ask each other for the time whenever they are connected. */
class Nodes {
  readonly clocks: SetClock[];
  readonly times: NodeTime[];
  readonly #connected = new Set<number>();

  /** @param wallErrorsMs of the machines */
  constructor(...wallErrorsMs: readonly number[]) {
    // A wall clock shows the millisecond that is over.
    this.clocks = wallErrorsMs.map((error) => new SetClock(START_MS + error - 1));
    this.times = this.clocks.map((clock) => new NodeTime(clock));
  }

  /** The process on a machine starts again. */
  restart(i: number): NodeTime {
    this.disconnect(i);
    this.times[i] = new NodeTime(this.clocks[i]);
    this.#connected.add(i);
    return this.times[i];
  }

  connect(...nodes: readonly number[]): this {
    for (const i of nodes) this.#connected.add(i);
    return this;
  }

  disconnect(i: number): void {
    this.#connected.delete(i);
    for (const j of this.times.keys()) {
      this.times[j].lost(nodeId(i + 1));
      this.times[i].lost(nodeId(j + 1));
    }
  }

  /** @param roundTripMs of each request */
  pass(ms: number, roundTripMs = 0): this {
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      for (const clock of this.clocks) clock.pass(TICK_MS);
      for (const [i, time] of this.times.entries()) {
        for (const j of this.#connected) {
          if (i === j || !this.#connected.has(i)) continue;
          time.heard(nodeId(j + 1), this.times[j].opinion(), time.elapsedMs() - roundTripMs);
        }
        time.tick(this.times.length >> 1);
      }
    }
    return this;
  }

  /** How far each is ahead of the first machine's true time. */
  errors(startMs = START_MS): readonly number[] {
    return this.times.map((time) => time.nowMs() - startMs - this.clocks[0].monotonic);
  }

  get leaders(): readonly boolean[] {
    return this.times.map(({ mayLead }) => mayLead);
  }
}

describe('a node alone', () => {
  it('takes its wall clock at the start, and goes on whatever becomes of that', () => {
    const nodes = new Nodes(0).pass(TICK_MS);
    const [clock] = nodes.clocks;
    expect([nodes.errors(), nodes.leaders]).toEqual([[0], [true]]);
    for (const jump of [HOUR_MS, -2 * HOUR_MS, HOUR_MS]) {
      clock.wall += jump;
      expect(nodes.pass(2000).errors()[0]).toBeCloseTo(0, -1);
    }
    expect(nodes.times[0].status()).toMatchObject({ jumps: 3 });
  });

  it('corrects a wall clock that stays different, but not by more than a quartz may be wrong', () => {
    const nodes = new Nodes(0).pass(TICK_MS);
    nodes.clocks[0].wall += HOUR_MS;
    const [error] = nodes.pass(100_000).errors();
    expect(error).toBeGreaterThan(40);
    expect(error).toBeLessThanOrEqual(51);
  });

  it('is never earlier than its log', () => {
    const nodes = new Nodes(-HOUR_MS);
    nodes.times[0].observe(START_MS + 7);
    expect(nodes.times[0].nowMs()).toBe(START_MS + 7);
    nodes.pass(TICK_MS);
    expect(nodes.times[0].nowMs()).toBe(START_MS + 7 + TICK_MS);
  });

  it('counts the time in which the machine slept, and none that a faked clock invents', () => {
    const nodes = new Nodes(0).pass(TICK_MS);
    const [clock] = nodes.clocks;
    clock.slept += HOUR_MS;
    clock.wall += HOUR_MS;
    expect(nodes.pass(TICK_MS).errors(START_MS + HOUR_MS)).toEqual([0]);
    // The monotonic clock jumps, and the machine's uptime knows nothing of it.
    clock.monotonic += HOUR_MS;
    clock.slept -= HOUR_MS;
    const nowMs = START_MS + HOUR_MS + 2 * TICK_MS;
    expect(nodes.times[0].nowMs()).toBe(nowMs);
  });

  it('gives a value its whole time to live right after the machine has slept', () => {
    const nodes = new Nodes(0).pass(TICK_MS);
    const [[clock], [time]] = [nodes.clocks, nodes.times];
    clock.slept += HOUR_MS;
    clock.wall += HOUR_MS;
    const expiresAtMs = time.computeExpiry(1000);
    nodes.pass(TICK_MS);
    expect(expiresAtMs - time.nowMs()).toBe(1000 - TICK_MS);
    expect(time.computeExpiry(0)).toBe(0);
  });

  it('never goes back', () => {
    const nodes = new Nodes(0, 0, 0).connect(0, 1, 2).pass(TICK_MS);
    // Its clock is fast by a tenth, the others pull it back.
    let last = 0;
    for (let i = 0; i < 50; i++) {
      nodes.clocks[0].monotonic += TICK_MS / 10;
      nodes.pass(TICK_MS);
      const now = nodes.times[0].nowMs();
      expect(now).toBeGreaterThanOrEqual(last);
      last = now;
    }
  });
});

describe('a cluster that starts', () => {
  it('is not set back by a wrong clock whose log is only a moment old', () => {
    const nodes = new Nodes(-HOUR_MS, 0, 0);
    nodes.times[0].observe(START_MS - 500);
    nodes.connect(0, 1).pass(TICK_MS);
    nodes.connect(2).pass(2 * TICK_MS);
    for (const error of nodes.errors()) expect(Math.abs(error)).toBeLessThanOrEqual(1);
  });

  it.each([
    ['ahead', HOUR_MS],
    ['behind', -HOUR_MS],
  ])('goes by the majority when one wall clock is an hour %s', (_, error) => {
    const nodes = new Nodes(error, 30, 0).connect(0, 1);
    nodes.pass(1000);
    // Of two that differ, either may be wrong: a third may still come.
    expect(nodes.leaders).toEqual([false, false, false]);
    nodes.connect(2).pass(1000);
    expect(nodes.leaders).toEqual([true, true, true]);
    for (const node of nodes.errors()) expect(Math.abs(node)).toBeLessThanOrEqual(30);
  });

  it('goes by the earlier of two when the third does not come', () => {
    const nodes = new Nodes(HOUR_MS, 0, 0).connect(0, 1).pass(4000);
    expect(nodes.errors().slice(0, 2)).toEqual([0, 0]);
    expect(nodes.leaders).toEqual([true, true, false]);
  });

  it('leads nothing without a majority', () => {
    expect(new Nodes(0, 0, 0).pass(10_000).leaders).toEqual([false, false, false]);
  });
});

describe('a node of a running cluster', () => {
  it.each([HOUR_MS, -HOUR_MS])('takes over its time when it comes back with a clock %i ms off', (error) => {
    const nodes = new Nodes(0, 0, 0).connect(0, 1, 2).pass(1000);
    nodes.clocks[2].wall += error;
    expect(nodes.restart(2).mayLead).toBe(false);
    nodes.pass(1000);
    expect(nodes.leaders).toEqual([true, true, true]);
    for (const difference of nodes.errors()) expect(Math.abs(difference)).toBeLessThanOrEqual(1);
  });

  it('goes on beside one that is an hour ahead, which must not lead', () => {
    const nodes = new Nodes(0, 0, 0).connect(0, 1, 2).pass(1000);
    nodes.times[0].observe(START_MS + HOUR_MS);
    nodes.pass(1000);
    expect(nodes.leaders).toEqual([false, true, true]);
    expect(Math.abs(nodes.errors()[1])).toBeLessThanOrEqual(1);
  });

  it('catches up when it has stood still', () => {
    const nodes = new Nodes(0, 0, 0).connect(0, 1, 2).pass(1000);
    // As a virtual machine that is moved: neither its clock nor its uptime knows.
    nodes.clocks[0].monotonic -= 60_000;
    nodes.clocks[0].slept = 0;
    nodes.pass(1000);
    const [moved, other] = nodes.times.map((time) => time.nowMs());
    expect(Math.abs(moved - other)).toBeLessThanOrEqual(1000);
  });

  it('counts sleep once, also when a log or a peer speaks of it first', () => {
    const nodes = new Nodes(0, 0, 0, 0, 0).connect(0, 1, 2, 3, 4).pass(1000);
    for (const clock of nodes.clocks.slice(1)) clock.pass(5000);
    nodes.clocks[0].slept += 5000;
    const [asleep, other] = nodes.times;
    asleep.heard(nodeId(2), other.opinion(), asleep.elapsedMs());
    asleep.observe(other.nowMs());
    expect(Math.abs(nodes.pass(1000).times[0].nowMs() - other.nowMs())).toBeLessThanOrEqual(1);
  });

  it.each([
    ['one long sleep', [5000]],
    ['many short ones', Array.from({ length: 20 }, () => 300)],
  ])('counts %s once when a log speaks of it in small steps', (_, sleepsMs) => {
    const nodes = new Nodes(0, 0, 0, 0, 0).connect(0, 1, 2, 3, 4).pass(1000);
    const [asleep, other] = nodes.times;
    for (const sleptMs of sleepsMs) {
      const beforeMs = asleep.nowMs();
      for (const clock of nodes.clocks.slice(1)) clock.pass(sleptMs);
      nodes.clocks[0].slept += sleptMs;
      nodes.clocks[0].wall += sleptMs;
      for (let ms = 50; ms <= sleptMs; ms += 50) asleep.observe(beforeMs + ms);
      nodes.pass(TICK_MS);
      expect(Math.abs(asleep.nowMs() - other.nowMs())).toBeLessThanOrEqual(1);
    }
  });

  it('follows the others once they are ahead together', () => {
    const nodes = new Nodes(0, 0, 0, 0, 0).connect(0, 1, 2, 3, 4).pass(1000);
    const [first] = nodes.times;
    first.observe(START_MS + HOUR_MS);
    // One after the other takes over its time from a log.
    for (const time of nodes.times.slice(1, 4)) {
      time.observe(first.nowMs());
      nodes.pass(1000);
    }
    expect(nodes.leaders).toEqual([true, true, true, true, true]);
  });

  it('is pulled back slowly, and only as far as the round trip lets it be sure', () => {
    const nodes = new Nodes(0, 0, 0).connect(0, 1, 2).pass(1000);
    nodes.times[0].observe(nodes.times[0].nowMs() + AHEAD_MS_MAX / 2);
    const before = nodes.errors()[0];
    const after = nodes.pass(1000, 100).errors()[0];
    expect(before - after).toBeGreaterThan(25);
    expect(before - after).toBeLessThan(40);
    const settled = nodes.pass(60_000, 100).errors()[0];
    // Its wall clock pulls a little as well.
    expect(settled).toBeGreaterThan(65);
    expect(settled).toBeLessThan(105);
  });
});

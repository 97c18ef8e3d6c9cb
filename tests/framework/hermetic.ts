/**
 * Replaces the clocks and the sources of randomness of this process, so that the result of a unit test depends on the code
 * alone. Cores get these by injection; this covers the apps, the platform libraries and the tests themselves.
 *
 * The clock starts at the same instant for every file, and stands still while code runs. It moves only when a timer fires, and
 * then to the time for which that timer was set.
 */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import timers from 'node:timers/promises';
import { Prng } from '@holdfast/io';

/** In the past, because TLS checks the certificates of tests against the clock of the machine. */
export const START_MS = Date.UTC(2026, 5, 1, 12);
export const UPTIME_MS = 3_600_000;
/** Its offset is negative, has a half hour, and changes in summer, so that code which assumes UTC fails everywhere. */
const TIME_ZONE = 'America/St_Johns';

const undo: (() => void)[] = [];

/** Gives the process its own clocks and randomness back. */
export function useMachine(): void {
  for (const restore of undo.splice(0).toReversed()) restore();
  syncBuiltinESMExports();
}

/** Starts a new clock, and a new random sequence from this seed. */
export function useHermetic(seed: number): void {
  useMachine();
  process.env['TZ'] = TIME_ZONE;
  replaceClocks();
  replaceRandomness(new Prng(seed));
  syncBuiltinESMExports();
}

function replaceClocks(): void {
  let elapsedMs = 0;
  const reach = (dueMs: number): void => void (elapsedMs = Math.max(elapsedMs, dueMs));
  const wallMs = (): number => START_MS + Math.floor(elapsedMs);
  const uptimeMs = (): number => UPTIME_MS + elapsedMs;
  const nanoseconds = (): bigint => BigInt(Math.round(uptimeMs() * 1e6));
  const hrtime = ([seconds, rest] = [0, 0]): [number, number] => {
    const since = Number(nanoseconds()) - seconds * 1e9 - rest;
    return [Math.floor(since / 1e9), since % 1e9];
  };
  const construct = (date: DateConstructor, args: unknown[], target: Function): Date =>
    Reflect.construct(date, args.length === 0 ? [wallMs()] : args, target) as Date;

  replace(Date, 'now', wallMs);
  replace(globalThis, 'Date', new Proxy(Date, { construct }));
  replace(performance, 'now', uptimeMs);
  replace(process, 'hrtime', Object.assign(hrtime, { bigint: nanoseconds }));
  replace(process, 'uptime', () => uptimeMs() / 1000);
  replace(os, 'uptime', () => uptimeMs() / 1000);

  for (const name of ['setTimeout', 'setInterval'] as const) {
    const apply = (
      start: Function,
      _: unknown,
      [task, delayMs, ...args]: [Function, number?, ...unknown[]],
    ) => {
      const periodMs = Math.max(1, delayMs || 1);
      let dueMs = elapsedMs;
      const fire = function (this: unknown): void {
        reach((dueMs += periodMs));
        Reflect.apply(task, this, args);
      };
      return Reflect.apply(start, undefined, [fire, delayMs]) as unknown;
    };
    replace(globalThis, name, new Proxy(globalThis[name], { apply }));
  }
  const sleep = timers.setTimeout;
  replace(timers, 'setTimeout', (...args: Parameters<typeof sleep>) => {
    const dueMs = elapsedMs + (args[0] ?? 1);
    return sleep(...args).then((value) => (reach(dueMs), value));
  });
  const { wait } = Atomics;
  replace(Atomics, 'wait', (words: Int32Array, index: number, value: number, waitMs: number) => {
    const outcome = wait(words, index, value, waitMs);
    if (outcome === 'timed-out') reach(elapsedMs + waitMs);
    return outcome;
  });
}

/** `randomInt` stays as it is: it chooses ports, which must differ between concurrent runs. So do generated key pairs. */
function replaceRandomness(random: Prng): void {
  // A key stream fills megabytes much faster than a loop.
  const key = Uint32Array.from({ length: 4 }, () => random.nextU32());
  const stream = crypto.createCipheriv('aes-128-ctr', key, Buffer.alloc(16));
  const bytes = (length: number): Buffer => stream.update(Buffer.alloc(length));
  const fill = <T extends ArrayBufferView>(view: T, offset = 0, length = view.byteLength - offset): T => {
    new Uint8Array(view.buffer, view.byteOffset + offset, length).set(bytes(length));
    return view;
  };
  const uuid = (): string =>
    bytes(16)
      .toString('hex')
      .replace(/(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-');

  replace(Math, 'random', () => random.nextU32() / 2 ** 32);
  replace(crypto, 'randomBytes', (length: number, done?: (error: null, bytes: Buffer) => void) =>
    done === undefined ? bytes(length) : process.nextTick(done, null, bytes(length)),
  );
  replace(crypto, 'randomFillSync', fill);
  replace(crypto, 'randomUUID', uuid);
  replace(globalThis.crypto, 'getRandomValues', fill);
  replace(globalThis.crypto, 'randomUUID', uuid);
}

function replace(owner: object, name: string, value: unknown): void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, {
    value,
    writable: true,
    configurable: true,
    enumerable: before?.enumerable ?? false,
  });
  undo.push(() =>
    before === undefined ? Reflect.deleteProperty(owner, name) : Object.defineProperty(owner, name, before),
  );
}

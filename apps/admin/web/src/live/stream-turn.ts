/**
 * Over HTTP/1.1, all tabs of a browser share six connections to the admin app. So only the newest visible tab holds its stream open,
 * and the others read the beginning of one from time to time.
 */

/** The holder announces itself with each state, every second. After this much silence, another tab takes over. In milliseconds. */
const HELD_MS = 3000;
/** The pause between two reads of a tab without the stream, in milliseconds. A hidden one still shows the health in its title. */
const PAUSE_MS = { visible: 2000, hidden: 15_000 } as const;

const tabs = new BroadcastChannel('holdfast-stream');
const openedAtMs = performance.timeOrigin;
let takenUntilMs = 0;

tabs.addEventListener('message', ({ data }: MessageEvent<number>) => {
  if (data > openedAtMs) takenUntilMs = performance.now() + HELD_MS;
});

/** Whether this tab may keep its stream open. If so, the other tabs are told. */
export function claimStream(): boolean {
  if (document.hidden || performance.now() < takenUntilMs) return false;
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no other origin
  tabs.postMessage(openedAtMs);
  return true;
}

/** Resolves when a tab without the stream reads again. */
export function awaitTurn(): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', end);
      resolve();
    };
    const timer = setTimeout(end, PAUSE_MS[document.hidden ? 'hidden' : 'visible']);
    document.addEventListener('visibilitychange', end);
  });
}

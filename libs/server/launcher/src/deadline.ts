const POLL_MS = 25;

/** Something did not happen in the time it had. */
export class DeadlineError extends Error {
  override readonly name = 'DeadlineError';
}

/** It will never happen: there is no point in waiting for it. */
export class UnrecoverableError extends Error {
  override readonly name = 'HopelessError';
}

/**
 * Asks until the answer is something other than undefined or false. An error of `ask` counts as "not yet".
 *
 * @throws DeadlineError with the last trouble when `ms` are over; a HopelessError of `ask`, at once.
 */
export async function until<T>(
  what: string,
  ms: number,
  ask: () => Promise<T | undefined | false> | T | undefined | false,
): Promise<T> {
  const endMs = performance.now() + ms;
  let lastFailure = '';
  for (;;) {
    try {
      const answer = await ask();
      if (answer !== undefined && answer !== false) return answer;
      lastFailure = '';
    } catch (error) {
      if (error instanceof UnrecoverableError) throw error;
      lastFailure = `; last: ${error instanceof Error ? error.message : String(error)}`;
    }
    if (performance.now() > endMs) throw new DeadlineError(`not within ${ms} ms: ${what}${lastFailure}`);
    await pause(POLL_MS);
  }
}

/** The passing of time itself: for think times and schedules, never to wait for something to happen. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, Math.max(0, ms));
  });
}

/** The longest part of a response that an error quotes, in characters. */
const QUOTED_CHARS_MAX = 500;

/** For {@link until}, whose timeout then says why a process was not ready. @throws Error with the response, unless its status is 2xx */
export async function requireOk(url: string): Promise<true> {
  const response = await fetch(url, { signal: AbortSignal.timeout(2000) });
  const text = await response.text();
  if (response.ok) return true;
  throw new Error(`${response.status} ${text.slice(0, QUOTED_CHARS_MAX)}`);
}

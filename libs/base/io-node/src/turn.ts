/**
 * The end of a turn of this thread's event loop: the check phase, which follows the poll phase with its socket and file
 * events. All batches close in one `setImmediate`: first the deferred tasks, then the flushes, so that bytes written by
 * a deferred task leave in the same turn.
 */
let tasks: (() => void)[] = [];
let flushes: (() => void)[] = [];
let planned = false;

/** Runs `task` once at the end of this turn. A task deferred by a deferred task runs one turn later. */
export function deferToTurnEnd(task: () => void): void {
  tasks.push(task);
  plan();
}

/** Runs `flush` once at the end of this turn, after all deferred tasks. */
export function flushAtTurnEnd(flush: () => void): void {
  flushes.push(flush);
  plan();
}

function plan(): void {
  if (planned) return;
  planned = true;
  setImmediate(endTurn);
}

function endTurn(): void {
  planned = false;
  const now = tasks;
  tasks = [];
  runAll(now, (rest) => (tasks = rest.concat(tasks)));
  const writes = flushes;
  flushes = [];
  runAll(writes, (rest) => (flushes = rest.concat(flushes)));
}

/** After an exception the remaining tasks run in the next turn, if the process still runs. */
function runAll(list: readonly (() => void)[], putBack: (rest: (() => void)[]) => void): void {
  let done = 0;
  try {
    for (const task of list) {
      done++;
      task();
    }
  } finally {
    if (done < list.length) {
      putBack(list.slice(done));
      plan();
    }
  }
}

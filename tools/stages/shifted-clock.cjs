/** Preloaded by `hostile.sh` and by tests: moves the wall clock of this process by `CLOCK_OFFSET_MS`. The times of files stay. */
const offsetMs = Number(process.env.CLOCK_OFFSET_MS);
const { now } = Date;

Date.now = () => now() + offsetMs;
globalThis.Date = new Proxy(Date, {
  construct: (date, args, target) =>
    Reflect.construct(date, args.length === 0 ? [now() + offsetMs] : args, target),
});

import type { SeriesWindow } from '../../../src/console/messages.ts';

/** Appends new steps to a window and removes as many at its beginning. */
export function slide(window: SeriesWindow, more: SeriesWindow): SeriesWindow {
  const { fromMs, stepMs, series } = window;
  const length = windowLength(window);
  const missing = Math.max(0, Math.round((more.fromMs - fromMs) / stepMs) - length);
  const added = missing + windowLength(more);
  const gap = Array.from({ length: missing }, () => null);
  const names = new Set([...Object.keys(series), ...Object.keys(more.series)]);
  const next: Record<string, readonly (number | null)[]> = {};
  for (const name of names) {
    const before = series[name] ?? Array.from({ length }, () => null);
    const behind = more.series[name] ?? Array.from({ length: windowLength(more) }, () => null);
    next[name] = [...before, ...gap, ...behind].slice(-length);
  }
  return { fromMs: fromMs + added * stepMs, stepMs, series: next };
}

export function windowLength({ series }: SeriesWindow): number {
  return Object.values(series)[0]?.length ?? 0;
}

/** The share of the highest value at which a cell has half of the full colour. Most cells are far below the peak. */
const HALF = 0.12;

/** The strength of a cell's colour, from 0 to 1. Rarely used keys stay visible beside a hot one. */
export function consistencyStrength(value: number, peak: number): number {
  if (peak <= 0 || value <= 0) return 0;
  const part = value / peak;
  return (part * (1 + HALF)) / (part + HALF);
}

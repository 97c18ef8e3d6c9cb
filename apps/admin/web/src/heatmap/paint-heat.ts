import type { Heatmap } from '../../../src/console/messages.ts';
import { colour } from '../app/theme.ts';
import { consistencyStrength } from './heat-strength.ts';

/** Paints each cell as a rectangle of whole pixels. */
export function paintHeat(canvas: HTMLCanvasElement, { rows, columns, cells }: Heatmap): void {
  const { clientWidth, clientHeight } = canvas;
  const context = canvas.getContext('2d');
  if (context === null || clientWidth === 0) return;
  canvas.width = Math.round(clientWidth * devicePixelRatio);
  canvas.height = Math.round(clientHeight * devicePixelRatio);
  context.clearRect(0, 0, canvas.width, canvas.height);
  context.fillStyle = colour('--heat');
  const peak = cells.reduce((max, cell) => Math.max(max, cell), 0);
  const x = (column: number): number => Math.round((column / columns) * canvas.width);
  const y = (row: number): number => Math.round((row / rows.length) * canvas.height);
  const gap = rows.length * 6 * devicePixelRatio < canvas.height ? 1 : 0;
  for (let row = 0; row < rows.length; row++) {
    for (let column = 0; column < columns; column++) {
      const strength = consistencyStrength(cells[row * columns + column] ?? 0, peak);
      if (strength === 0) continue;
      context.globalAlpha = strength;
      context.fillRect(x(column), y(row), x(column + 1) - x(column), y(row + 1) - y(row) - gap);
    }
  }
  context.globalAlpha = 1;
}

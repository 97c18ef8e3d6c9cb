/** The figures of one moment: by the title of a panel, the value of each of its lines. */
export type Panels = Readonly<Record<string, Readonly<Record<string, number>>>>;

/** The area of the lines in one panel, and the distance between two panels, in pixels. */
const [WIDTH, HEIGHT, PITCH] = [600, 160, 220];
/** The palette of Okabe and Ito, which readers with colour blindness can tell apart. */
const COLOURS = ['#0072b2', '#d55e00', '#009e73', '#cc79a7', '#e69f00', '#56b4e9'];
const TICKS = [0, 0.25, 0.5, 0.75, 1];

/** An SVG image of at least one sample. They are taken at equal intervals, the last one after `minutes`. */
export function plotSamples(samples: readonly Panels[], minutes: number): string {
  const panels = Object.keys(samples[0]).map((title, i) => {
    const lines = plotPanel(
      samples.map((sample) => sample[title]),
      minutes,
    );
    return `<g transform="translate(50 ${30 + i * PITCH})"><text y="-12" font-weight="bold">${title}</text>\n${lines}</g>`;
  });
  const size = `width="${WIDTH + 140}" height="${panels.length * PITCH}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} font-family="sans-serif" font-size="12"><rect ${size} fill="#fff"/>\n${panels.join('\n')}</svg>\n`;
}

function plotPanel(samples: readonly Panels[string][], minutes: number): string {
  const top = 20 * Math.ceil(Math.max(1, ...samples.flatMap((sample) => Object.values(sample))) / 20);
  const axes = TICKS.flatMap((tick) => [
    `<path d="M0 ${HEIGHT * tick}H${WIDTH}" stroke="#ddd"/>`,
    `<text x="-6" y="${HEIGHT * (1 - tick) + 4}" text-anchor="end">${top * tick}</text>`,
    `<text x="${WIDTH * tick}" y="${HEIGHT + 16}" text-anchor="middle">${minutes * tick} min</text>`,
  ]);
  const lines = Object.keys(samples[0]).flatMap((name, line) => {
    const colour = COLOURS[line % COLOURS.length];
    const points = samples.map((sample, i) =>
      [(WIDTH * (i + 1)) / samples.length, HEIGHT * (1 - sample[name] / top)].map(Math.round).join(),
    );
    return [
      `<polyline points="${points.join(' ')}" fill="none" stroke="${colour}"/>`,
      `<text x="${WIDTH + 10}" y="${12 + 16 * line}" fill="${colour}">${name}</text>`,
    ];
  });
  return [...axes, ...lines].join('\n');
}

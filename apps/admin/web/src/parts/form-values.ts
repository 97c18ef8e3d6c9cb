const UNITS_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 } as const;

/** The texts that an input accepts, and what it says about any other. */
export interface Format {
  readonly pattern: string;
  readonly advice: string;
}

export const DURATION: Format = {
  pattern: String.raw`\d{1,12}(ms|s|m|h|d)`,
  advice: 'Enter a whole number with a unit, such as 0s, 90s, 15m, 12h or 30d.',
};

/** The texts of inputs by their names. A checkbox has `on` or an empty text. */
export type Fields = Readonly<Record<string, string>>;

/** `90s`, `15m`, `12h` or `30d` in milliseconds; undefined for any other text. */
export function parseDuration(text: string): number | undefined {
  const unit = new RegExp(`^${DURATION.pattern}$`).exec(text)?.[1] as keyof typeof UNITS_MS | undefined;
  return unit === undefined ? undefined : Number.parseInt(text, 10) * UNITS_MS[unit];
}

/** The inverse of {@link parseDuration}, in the largest unit that is exact. */
export function formatDuration(ms: number): string {
  const [unit = 'ms', unitMs = 1] = Object.entries(UNITS_MS).find(([, size]) => ms % size === 0) ?? [];
  return `${ms / unitMs}${unit}`;
}

/** The current content of a form. An empty or absent field is undefined, so that JSON omits it. */
export class FormValues {
  readonly #form: HTMLFormElement | undefined;
  readonly #data: FormData;

  constructor(form?: HTMLFormElement, data = new FormData(form)) {
    this.#form = form;
    this.#data = data;
  }

  /** These fields with their current texts. Those for which the form has no input stay. */
  over(fields: Fields): Fields {
    return Object.fromEntries(
      Object.entries(fields).map(([name, text]) => [
        name,
        this.#data.has(name) || this.#form?.elements.namedItem(name) ? (this.text(name) ?? '') : text,
      ]),
    );
  }

  /** A copy in which these fields have other texts. */
  with(fields: Fields): FormValues {
    const data = new FormData();
    for (const [name, value] of this.#data) data.append(name, value);
    for (const [name, text] of Object.entries(fields)) data.set(name, text);
    return new FormValues(this.#form, data);
  }

  /** Exactly as typed, because spaces can be part of a key. */
  text(name: string): string | undefined {
    const [text = ''] = this.all(name);
    return text === '' ? undefined : text;
  }

  /** Of all fields with this name, also the empty ones. */
  all(name: string): readonly string[] {
    return this.#data.getAll(name).filter((value) => typeof value === 'string');
  }

  number(name: string): number | undefined {
    const text = this.text(name);
    return text === undefined ? undefined : Number(text);
  }

  durationMs(name: string): number | undefined {
    return parseDuration(this.text(name) ?? '');
  }

  /** A `datetime-local` field as a time in UTC. */
  time(name: string): string | undefined {
    const ms = Date.parse(this.text(name) ?? '');
    return Number.isNaN(ms) ? undefined : new Date(ms).toISOString();
  }

  isChecked(name: string): boolean {
    return this.text(name) !== undefined;
  }
}

import type { ParentContext } from './trace-context.ts';

/** The share of requests that are traced without a decision of their caller. */
const RATIO_DEFAULT = 0.01;

type Environment = Readonly<Record<string, string | undefined>>;

/** Decides whether a request is traced, before anything is recorded. */
export class Sampler {
  readonly #ratio: number;
  readonly #followsParent: boolean;

  /** @param ratio from 0 to 1 @param followsParent whether the decision of a caller holds */
  constructor(ratio: number, followsParent: boolean) {
    this.#ratio = ratio;
    this.#followsParent = followsParent;
  }

  samples(parent: ParentContext | undefined): boolean {
    if (parent !== undefined && this.#followsParent) return parent.isSampled;
    return Math.random() < this.#ratio;
  }
}

/**
 * The sampler of `OTEL_TRACES_SAMPLER` and `OTEL_TRACES_SAMPLER_ARG`, as OpenTelemetry specifies them, which its SDK
 * does not read. Default: a hundredth, and whatever the caller samples.
 *
 * @throws Error for an unknown name or an invalid ratio
 */
export function createSampler(environment: Environment): Sampler {
  const name = environment['OTEL_TRACES_SAMPLER'] || 'parentbased_traceidratio';
  const [, parentBased, kind] = /^(parentbased_)?(always_on|always_off|traceidratio)$/.exec(name) ?? [];
  if (kind === undefined) throw new Error(`OTEL_TRACES_SAMPLER: ${name} is not supported`);
  return new Sampler(parseRatio(kind, environment['OTEL_TRACES_SAMPLER_ARG']), parentBased !== undefined);
}

function parseRatio(kind: string, argument: string | undefined): number {
  if (kind !== 'traceidratio') return kind === 'always_on' ? 1 : 0;
  if (argument === undefined || argument === '') return RATIO_DEFAULT;
  const ratio = Number(argument);
  if (!(ratio >= 0 && ratio <= 1)) throw new Error('OTEL_TRACES_SAMPLER_ARG: a ratio from 0 to 1');
  return ratio;
}

/** The throughput of tables and global indexes. It limits nothing, but infrastructure tools compare it with their configuration. */
import { z } from 'zod';
import { invalidParameter } from '../errors.ts';
import { toSeconds } from '../requests/shapes.ts';

/** Amazon's values for a new on-demand table, which Terraform takes for "not configured". */
const WARM_DEFAULT = { ReadUnitsPerSecond: 12_000, WriteUnitsPerSecond: 4000 };

const provisioned = z.object({ ReadCapacityUnits: z.int().min(0), WriteCapacityUnits: z.int().min(0) });
/** The API defines -1 as no maximum. */
const maximum = z.int().min(-1).optional();
const onDemand = z.object({ MaxReadRequestUnits: maximum, MaxWriteRequestUnits: maximum });
const rate = z.int().min(0).optional();
const warm = z.object({ ReadUnitsPerSecond: rate, WriteUnitsPerSecond: rate });
/** The members of requests that set the throughput of a table or an index. */
export const throughputMembers = {
  ProvisionedThroughput: provisioned.optional(),
  OnDemandThroughput: onDemand.optional(),
  WarmThroughput: warm.optional(),
};

type Provisioned = z.output<typeof provisioned>;

/** The throughput that was requested, as it is stored. */
export interface ThroughputSettings {
  /** Undefined: `PAY_PER_REQUEST`. */
  readonly throughput?: Provisioned | undefined;
  readonly onDemandThroughput?: z.output<typeof onDemand> | undefined;
  readonly warmThroughput?: z.output<typeof warm> | undefined;
  /** The last changes of `throughput`, in milliseconds since 1970. */
  readonly increasedAtMs?: number | undefined;
  readonly decreasedAtMs?: number | undefined;
}

/**
 * Applies the throughput in a request. Members that the request lacks keep their values, unless they belong to the other
 * billing mode.
 *
 * @throws DynamoDbError
 */
export function changeThroughput(
  before: ThroughputSettings,
  request: z.output<z.ZodObject<typeof throughputMembers>>,
  isOnDemand: boolean,
  nowMs: number,
): ThroughputSettings {
  const { ProvisionedThroughput: units, OnDemandThroughput: maxima, WarmThroughput: rates } = request;
  if (!isOnDemand && Math.max(maxima?.MaxReadRequestUnits ?? 0, maxima?.MaxWriteRequestUnits ?? 0) > 0)
    throw invalidParameter('OnDemandThroughput cannot be specified when BillingMode is PROVISIONED');
  const old = before.throughput;
  const throughput = readProvisioned(isOnDemand ? units : (units ?? old), isOnDemand);
  const differences =
    old && throughput ? provisioned.keyof().options.map((name) => throughput[name] - old[name]) : [];
  return {
    throughput,
    onDemandThroughput: isOnDemand ? merge(before.onDemandThroughput, maxima) : undefined,
    warmThroughput: merge(before.warmThroughput, rates),
    increasedAtMs: differences.some((difference) => difference > 0) ? nowMs : before.increasedAtMs,
    decreasedAtMs: differences.some((difference) => difference < 0) ? nowMs : before.decreasedAtMs,
  };
}

/**
 * The members of a description that report throughput.
 *
 * @param status of the table or index. Terraform's AWS provider waits for it in `WarmThroughput`, since version 6.13.
 */
export function describeThroughput(settings: ThroughputSettings, status: string): object {
  return {
    ProvisionedThroughput: {
      NumberOfDecreasesToday: 0,
      LastIncreaseDateTime: toSeconds(settings.increasedAtMs),
      LastDecreaseDateTime: toSeconds(settings.decreasedAtMs),
      ReadCapacityUnits: 0,
      WriteCapacityUnits: 0,
      ...settings.throughput,
    },
    OnDemandThroughput: settings.onDemandThroughput,
    WarmThroughput: { ...WARM_DEFAULT, ...settings.warmThroughput, Status: status },
  };
}

function merge<T extends object>(before: T | undefined, given: T | undefined): T | undefined {
  return given === undefined || Object.keys(given).length === 0 ? before : { ...before, ...given };
}

/** Some clients send zeros where there is no throughput. */
function readProvisioned(given: Provisioned | undefined, isOnDemand: boolean): Provisioned | undefined {
  const units = [given?.ReadCapacityUnits ?? 0, given?.WriteCapacityUnits ?? 0];
  if (isOnDemand && units.some((count) => count > 0))
    throw invalidParameter(
      'Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST',
    );
  if (!isOnDemand && units.includes(0))
    throw invalidParameter(
      'ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED',
    );
  return isOnDemand ? undefined : given;
}

import type { Command } from 'commander';
import { EXIT } from '../cluster-error.ts';
import { connectionOptions, type ConnectionOptions, withClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { duration, wholeNumber } from '../usage-error.ts';

interface NameOptions extends ConnectionOptions {
  readonly keyspace: string;
}
interface RateOptions extends NameOptions {
  readonly limit: number;
  readonly period: number;
  readonly burst?: number;
  readonly cost?: number;
}

const units = wholeNumber(1, Number.MAX_SAFE_INTEGER);

/** `rate-limit` and its commands. */
export function addRateLimitCommands(program: Command, output: Output): void {
  const rateLimit = program
    .command('rate-limit')
    .description('take, show and reset the units of rate limits');
  const add = (name: string, description: string): Command =>
    connectionOptions(rateLimit.command(name))
      .description(description)
      .argument('<name>', 'the name of the rate limit')
      .option('-k, --keyspace <name>', 'keyspace', 'default');

  for (const [action, method, description] of [
    [
      'take',
      'rateLimit',
      `take units, and print how many are left; exits with ${EXIT.tryAgain} if it is denied`,
    ],
    ['show', 'inspectRateLimit', 'print how many units are left, without taking any'],
  ] as const) {
    add(action, description)
      .requiredOption('--limit <units>', 'units per period', units)
      .requiredOption('--period <time>', '30s, 15m, 2h, 7d', duration)
      .option('--burst <units>', 'units that can be taken at once (default: the limit)', units)
      .option('--cost <units>', 'units to take (default: 1)', units)
      .action((name: string, options: RateOptions) =>
        withClient(options, async (client) => {
          const { keyspace, limit, period: periodMs, burst, cost } = options;
          const result = await client[method](name, { keyspace, limit, periodMs, burst, cost });
          const { allowed, remaining, retryAfterMs, resetAfterMs } = result;
          if (options.json === true)
            output.json({ allowed, remaining, retry_after_ms: retryAfterMs, reset_after_ms: resetAfterMs });
          else output.line(String(remaining));
          if (!allowed && action === 'take') process.exitCode = EXIT.tryAgain;
        }),
      );
  }

  add('reset', 'replenish all units').action((name: string, options: NameOptions) =>
    withClient(options, (client) => client.resetRateLimit(name, { keyspace: options.keyspace })),
  );
}

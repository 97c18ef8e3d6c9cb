/** The commands, settings and metrics, from the declarations that the programs themselves use. */
import { variableName } from '@holdfast/service';
import type { MetricDescription } from '@holdfast/telemetry';
import { z } from 'zod';
import type { createProgram } from '../../apps/cli/src/program.ts';
import { formatDefault } from '../pages/settings-page.ts';
import { type Item, REQUIRED } from './item.ts';

type Command = Awaited<ReturnType<typeof createProgram>>;

export function listCommands(command: Command, name = command.name()): Item[] {
  const input = (part: string, traits: readonly (string | false | undefined)[]): Item => ({
    area: 'command',
    name: name + part,
    use: 'in',
    traits: traits.filter((trait) => typeof trait === 'string'),
  });
  const describe = (value: Command['registeredArguments' | 'options'][number]) => [
    ...(value.argChoices?.map((choice) => JSON.stringify(choice)) ?? ['string']),
    value.variadic && 'several',
    value.defaultValue !== undefined && `default ${JSON.stringify(value.defaultValue)}`,
  ];
  return [
    input(
      '',
      command.aliases().map((alias) => `also ${alias}`),
    ),
    ...command.registeredArguments.map((argument, at) =>
      input(`(${at + 1})`, [...describe(argument), argument.required && REQUIRED]),
    ),
    ...command.options.map((option) =>
      input(` ${option.long ?? option.short}`, [
        ...(option.required || option.optional ? describe(option) : []),
        !option.required && 'no value',
        option.short && `also ${option.short}`,
        option.envVar && `also ${option.envVar}`,
        option.mandatory && REQUIRED,
      ]),
    ),
    ...command.commands.flatMap((inner) => listCommands(inner, `${name} ${inner.name()}`)),
  ];
}

export function listSettings(process: string, { shape }: z.ZodObject): Item[] {
  return Object.entries<z.ZodType>(shape).map(([key, field]) => {
    const value = formatDefault(field);
    const choices = z.toJSONSchema(field, { io: 'input', unrepresentable: 'any' }).enum;
    return {
      area: `setting of ${process}`,
      name: variableName(key),
      use: 'in',
      traits: [
        ...(choices?.map((choice) => JSON.stringify(choice)) ?? ['string']),
        value === 'required' ? REQUIRED : `default ${value.replaceAll('`', '')}`,
      ],
    };
  });
}

export function listMetrics(metrics: readonly MetricDescription[]): Item[] {
  return metrics.flatMap(({ name, kind, labels = [] }): Item[] => [
    { area: 'metric', name, use: 'out', traits: [kind] },
    ...labels.map((label): Item => ({ area: 'metric', name: `${name}.${label}`, use: 'out', traits: [] })),
  ]);
}

/** The keys in the `values.yaml` of the Helm chart. */
export function listChartValues(values: unknown, prefix = ''): Item[] {
  if (typeof values !== 'object' || values === null || Array.isArray(values)) return [];
  return Object.entries(values).flatMap(([key, value]): Item[] => [
    { area: 'chart value', name: prefix + key, use: 'in', traits: [] },
    ...listChartValues(value, `${prefix}${key}.`),
  ]);
}

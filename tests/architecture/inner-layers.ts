/** The order of the layers inside packages, and the graph of imports between files. */
import { posix } from 'node:path';
import { read } from './layers.ts';

export interface InnerLayers {
  /** Folders below `src`, lowest first. A file belongs to the longest one that contains it. */
  readonly order: readonly string[];
  /** What a layer may not import although it is lower, as prefixes of paths below `src`. */
  readonly forbidden?: Readonly<Record<string, readonly string[]>>;
}

/** What uses the cluster of a gateway without checking the rights of a caller. */
const UNCHECKED = ['core/core-module', 'core/dependencies', 'core/store-client', 'core/caller/services'];

export const INNER_LAYERS: Readonly<Record<string, InnerLayers>> = {
  'libs/store': {
    order: ['base/', 'log/', 'range/state/', 'range/', 'control/', 'serve/', 'node/', 'index.ts'],
    // Every replica must get the same result from an entry.
    forbidden: {
      'range/state/': ['base/time/', 'base/peers/', 'base/service', 'base/node-', 'base/settings.ts'],
    },
  },
  'libs/documents/expression': { order: ['value/', 'program/', 'evaluate/', 'patch/', 'apply/', 'index.ts'] },
  'libs/documents/query': {
    order: [
      'language/',
      'bind/',
      'plan/',
      'execute/',
      'message/',
      'change/',
      'join/',
      'coordinator/',
      'index.ts',
    ],
  },
  'libs/clients/client': {
    order: ['base/', 'tcp/', 'http/', 'api/', 'direct/', 'platform/', 'index.ts'],
    // An application that connects over HTTP has nothing of `tcp` and `direct` in its bundle.
    forbidden: { 'http/': ['tcp/'], 'api/': ['tcp/'] },
  },
  'apps/gateway': {
    // The files beside the folders compose them.
    order: ['core/', 'rest/', 'deno-kv/', 'dynamodb/', ''],
    // Protocols do not know each other, and reach the cluster only through a `CallerClient`.
    forbidden: {
      'rest/': UNCHECKED,
      'deno-kv/': ['rest/', ...UNCHECKED],
      'dynamodb/': ['rest/', 'deno-kv/', ...UNCHECKED],
    },
  },
};

/** For each file, the files that it imports by a relative path, including imports of types. */
export type ImportGraph = ReadonlyMap<string, readonly string[]>;

export function buildImportGraph(paths: readonly string[], readText: (path: string) => string): ImportGraph {
  return new Map(
    paths.map((path) => {
      const specifiers = read({ path, text: readText(path) }).imports.map(({ specifier }) => specifier);
      const relative = specifiers.filter((specifier) => specifier.startsWith('.'));
      return [path, relative.map((specifier) => posix.join(posix.dirname(path), specifier))];
    }),
  );
}

/** @param source the folder of the layers, with a trailing slash */
export function findLayerViolations(graph: ImportGraph, source: string, layers: InnerLayers): string[] {
  const { order, forbidden = {} } = layers;
  const findLayer = (path: string): string | undefined =>
    order.toSorted((a, b) => b.length - a.length).find((layer) => path.startsWith(source + layer));
  return [...graph].flatMap(([path, imported]) => {
    if (!path.startsWith(source)) return [];
    const own = findLayer(path);
    if (own === undefined) return [`${path} is in no layer`];
    const isAllowed = (target: string): boolean =>
      order.indexOf(findLayer(target) ?? own) <= order.indexOf(own) &&
      !forbidden[own]?.some((prefix) => target.startsWith(source + prefix));
    return imported
      .filter((target) => !isAllowed(target))
      .map((target) => `${path} may not import ${target}`);
  });
}

/** One cycle for each import that closes one in a depth-first search, as `a -> b -> a`. */
export function findCycles(graph: ImportGraph): string[] {
  const cycles: string[] = [];
  const finished = new Set<string>();
  const visit = (path: string, trail: readonly string[]): void => {
    if (trail.includes(path)) cycles.push([...trail.slice(trail.indexOf(path)), path].join(' -> '));
    else if (!finished.has(path)) for (const target of graph.get(path) ?? []) visit(target, [...trail, path]);
    if (!trail.includes(path)) finished.add(path);
  };
  for (const path of graph.keys()) visit(path, []);
  return cycles;
}

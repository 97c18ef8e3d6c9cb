/**
 * Who may import whom, and what a core may never touch. Whatever the table does not name is forbidden.
 */
import ts from 'typescript';

export interface Layer {
  /** Packages that may be imported; `@scope/*` names a whole scope. */
  readonly imports: readonly string[];
  /** Packages of which only types may be imported. */
  readonly typeImports?: readonly string[];
  /** Where `node:` modules may be imported, as a path prefix inside the package. Absent: nowhere. */
  readonly nodeUnder?: string;
  /** Packages that a core may import in `src/platform/` only. */
  readonly platformImports?: readonly string[];
  /** Single files that may, too. */
  readonly nodeFiles?: readonly string[];
  /** The file of a core that implements its clock with the timers of the web platform. */
  readonly clockFile?: string;
  /** True for the libs that know neither clock, chance, timer, socket nor file. */
  readonly core?: boolean;
}

const CORES = [
  'io',
  'raft',
  'lsm',
  'gossip',
  'leaderless',
  'json',
  'schema',
  'index',
  'expression',
  'query',
  'wire',
  'catalog',
  'transport',
  'control',
  'coordination',
  'audit',
  'transactions',
  'store',
  'client',
  'backup',
  'migrate',
];
const lib = (name: string): string => `@holdfast/${name}`;
const libs = (...names: readonly string[]): string[] => names.map(lib);

const EVERY_LIB = libs(
  ...CORES,
  'io-node',
  'encryption',
  'lsm-node',
  'level',
  'adapters',
  'deno-kv',
  'dynamodb',
  'import',
  'webhooks',
  'telemetry',
  'service',
  'http',
  'access',
  'sim',
);

export const LAYERS: Readonly<Record<string, Layer>> = {
  'libs/base/io': { core: true, imports: ['@noble/hashes', 'toad-cache'] },
  'libs/base/json': { core: true, imports: libs('io') },
  'libs/documents/schema': { core: true, imports: libs('io', 'json') },
  'libs/replication/raft': { core: true, imports: libs('io') },
  'libs/storage/lsm': { core: true, imports: libs('io') },
  'libs/replication/gossip': { core: true, imports: libs('io') },
  'libs/replication/leaderless': { core: true, imports: libs('io') },
  'libs/documents/index': { core: true, imports: libs('io', 'json') },
  'libs/documents/expression': { core: true, imports: libs('io', 'json', 'index', 'wire') },
  'libs/documents/query': {
    core: true,
    imports: libs('io', 'json', 'schema', 'index', 'expression', 'wire', 'transport'),
  },
  'libs/base/wire': {
    core: true,
    imports: [...libs('io'), 'flatbuffers'],
    typeImports: libs('raft', 'gossip'),
  },
  'libs/base/catalog': { core: true, imports: libs('io', 'wire'), typeImports: libs('index', 'schema') },
  'libs/base/transport': { core: true, imports: libs('io', 'wire') },
  'libs/services/control': {
    core: true,
    imports: libs(
      'io',
      'json',
      'schema',
      'wire',
      'catalog',
      'index',
      'expression',
      'query',
      'transport',
      'transactions',
    ),
  },
  'libs/services/coordination': {
    core: true,
    imports: [
      ...libs('io', 'json', 'wire', 'catalog', 'expression', 'query', 'transport', 'transactions'),
      'cron-parser',
    ],
  },
  'libs/services/transactions': {
    core: true,
    imports: libs('io', 'wire', 'expression', 'query', 'transport'),
  },
  'libs/services/audit': { core: true, imports: libs('io', 'wire', 'catalog', 'transport') },
  'libs/store': {
    core: true,
    imports: libs(
      'io',
      'raft',
      'lsm',
      'gossip',
      'leaderless',
      'json',
      'schema',
      'index',
      'expression',
      'query',
      'wire',
      'catalog',
    ),
  },
  // Its `src/platform/` joins the client to Node, and to runtimes with `fetch`.
  'libs/clients/client': {
    core: true,
    imports: [
      ...libs(
        'io',
        'json',
        'wire',
        'catalog',
        'expression',
        'query',
        'transport',
        'control',
        'coordination',
        'transactions',
        'audit',
      ),
      'eventsource-parser',
    ],
    nodeUnder: 'src/platform/',
    clockFile: 'src/platform/web-clock.ts',
  },
  'libs/clients/adapters': {
    imports: [...libs('client'), 'express-session', 'keyv', 'unstorage'],
    nodeUnder: 'src/',
  },
  // Stands above the gateway, which it puts in front of a simulated cluster.
  'libs/testing/testing': { imports: libs('io', 'wire', 'client', 'sim', 'gateway'), nodeUnder: 'src/' },
  'libs/features/deno-kv': {
    imports: [...libs('io', 'json', 'wire', 'client'), '@bufbuild/protobuf'],
    nodeUnder: 'src/',
  },
  'libs/features/dynamodb': {
    imports: [
      ...libs(
        'io',
        'json',
        'wire',
        'catalog',
        'index',
        'schema',
        'expression',
        'transport',
        'transactions',
        'coordination',
        'client',
      ),
      'zod',
    ],
    nodeUnder: 'src/',
  },
  'libs/clients/nest': { imports: [...libs('client'), '@nestjs/common'], nodeUnder: 'src/' },
  'libs/features/backup': {
    core: true,
    imports: libs('io', 'wire', 'catalog', 'schema', 'index', 'coordination', 'client', 'migrate'),
    nodeUnder: 'src/platform/',
    platformImports: ['@aws-sdk/*'],
  },
  'libs/features/migrate': {
    core: true,
    imports: libs(
      'io',
      'json',
      'schema',
      'index',
      'wire',
      'catalog',
      'expression',
      'query',
      'transactions',
      'client',
    ),
    nodeUnder: 'src/platform/',
  },
  // Runs in browsers too.
  'libs/features/import': { imports: [...libs('io', 'json', 'schema'), 'csv-parse'] },
  'libs/features/webhooks': {
    imports: [...libs('io', 'wire', 'catalog', 'transactions', 'coordination', 'client'), 'ipaddr.js'],
    nodeUnder: 'src/',
  },
  'libs/server/launcher': { imports: libs('io', 'io-node', 'client', 'service'), nodeUnder: 'src/' },
  'libs/base/io-node': { imports: libs('io'), nodeUnder: 'src/' },
  'libs/storage/encryption': { imports: libs('io', 'io-node'), nodeUnder: 'src/' },
  'libs/storage/lsm-node': {
    imports: [...libs('io', 'lsm', 'io-node', 'encryption'), '@node-rs/crc32', 'lz4-napi'],
    nodeUnder: 'src/',
  },
  'libs/storage/level': {
    imports: [...libs('io', 'lsm', 'io-node', 'lsm-node'), 'abstract-level'],
    nodeUnder: 'src/',
  },
  'libs/server/telemetry': {
    imports: [...libs('io'), '@opentelemetry/*', 'pino'],
    nodeUnder: 'src/',
  },
  'libs/server/service': { imports: [...libs('io', 'telemetry'), 'zod'], nodeUnder: 'src/' },
  'libs/server/http': {
    imports: [...libs('io', 'json', 'telemetry', 'wire', 'service'), '@nestjs/*', 'fastify', 'zod'],
    nodeUnder: 'src/',
  },
  'libs/server/access': {
    imports: [
      ...libs(
        'io',
        'io-node',
        'wire',
        'catalog',
        'encryption',
        'audit',
        'client',
        'telemetry',
        'service',
        'http',
      ),
      '@nestjs/common',
      'fastify',
      'jose',
      'zod',
    ],
    nodeUnder: 'src/',
  },
  // Reaches a cluster as applications do, through the client, and knows neither the protocol nor the transports (ADR 0168).
  'apps/cli': {
    imports: [
      ...libs(
        'client',
        'backup',
        'migrate',
        'import',
        'dynamodb',
        'deno-kv',
        'audit',
        'service',
        'io',
        'json',
        'query',
        'schema',
      ),
      '*',
    ],
    nodeUnder: 'src/',
  },
  // The only app that imports others: it runs three of them in one process.
  'apps/single': {
    imports: [...libs('admin', 'data-node', 'gateway', 'launcher', 'service', 'telemetry'), 'zod'],
    nodeUnder: 'src/',
  },
  // What a run takes from its host: V8's queue of microtasks is emptied between two events; native checksums.
  'libs/testing/sim': {
    imports: libs(...CORES, 'dynamodb'),
    nodeUnder: 'src/bin/',
    nodeFiles: ['src/world/drain-microtasks.ts', 'src/world/host-kernels.ts'],
  },
};

/** Apps stand above every lib and are composed with whatever packages they declare; they never import each other. */
const APP: Layer = { imports: [...EVERY_LIB, '*'], nodeUnder: 'src/' };

/** Joins the client, and backups, to Node: the only folder of a core that may know `io-node`. */
const CONNECT_FOLDER = 'src/platform/';
const CONNECT_IMPORT = lib('io-node');

/** Free names and members that would let real time, chance or the process into a core. */
const BANNED_NAMES = new Set([
  'Buffer',
  'console',
  'performance',
  'process',
  'setImmediate',
  'setInterval',
  'setTimeout',
]);
const BANNED_MEMBERS = new Set(['Date.now', 'Math.random']);

interface SourceFile {
  /** Path from the root of the repository, with forward slashes. */
  readonly path: string;
  readonly text: string;
}

export interface PackageFacts {
  /** `libs/replication/raft`, `apps/gateway`. */
  readonly folder: string;
  readonly dependencies: readonly string[];
}

interface Import {
  readonly specifier: string;
  readonly typeOnly: boolean;
  readonly line: number;
}

/** What one file says that matters here. */
interface Reading {
  readonly imports: readonly Import[];
  readonly banned: readonly { readonly name: string; readonly line: number }[];
  readonly reexports: boolean;
  readonly defaultExport: boolean;
}

/** Specs, benchmarks, and whatever stands beside `src`: they compose freely, and no build contains them. */
export function isTestCode(path: string): boolean {
  return /\.(spec|bench)\.ts$/.test(path) || !/^(apps|libs|libs\/[^/]+)\/[^/]+\/src\//.test(path);
}

function isGenerated(path: string): boolean {
  return path.includes('/generated/');
}

function findLayer(folder: string): Layer | undefined {
  return LAYERS[folder] ?? (folder.startsWith('apps/') ? APP : undefined);
}

/** Every violation in one file, as lines a person can act on. */
export function findViolations(file: SourceFile, owner: PackageFacts): string[] {
  const layer = findLayer(owner.folder);
  if (layer === undefined) return [`${file.path}: ${owner.folder} is not in the table of layers`];
  const inside = file.path.slice(owner.folder.length + 1);
  const reading = read(file);
  const found: string[] = [];
  const report = (line: number, text: string): void => void found.push(`${file.path}:${line}: ${text}`);

  for (const { specifier, typeOnly, line } of reading.imports) {
    if (specifier.startsWith('.')) {
      if (leavesPackage(inside, specifier)) report(line, `${specifier} leaves the package`);
    } else if (!isTestCode(file.path)) {
      const problem = importProblem(specifier, typeOnly, inside, owner, layer);
      if (problem !== undefined) report(line, problem);
    }
  }
  if (isGenerated(file.path)) return found;

  if (layer.core === true && !isTestCode(file.path) && inside !== layer.clockFile) {
    for (const { name, line } of reading.banned) report(line, `${name} does not exist for a core`);
  }
  if (owner.folder.startsWith('libs/') && inside.startsWith('src/')) {
    // Nitro imports the default export of a driver.
    if (reading.defaultExport && inside !== 'src/unstorage/holdfast-driver.ts') report(1, 'a default export');
    if (inside !== 'src/index.ts' && /(^|\/)index\.ts$/.test(inside)) report(1, 'an index.ts below src');
    if (inside !== 'src/index.ts' && reading.reexports)
      report(1, 're-exports: src/index.ts is the only barrel');
  }
  return found;
}

function importProblem(
  specifier: string,
  typeOnly: boolean,
  inside: string,
  owner: PackageFacts,
  layer: Layer,
): string | undefined {
  if (specifier.startsWith('node:')) {
    if (layer.nodeUnder !== undefined && inside.startsWith(layer.nodeUnder)) return undefined;
    if (layer.nodeFiles?.includes(inside) === true) return undefined;
    return `${specifier} is out of reach here`;
  }
  const name = parsePackageName(specifier);
  const connects =
    layer.core === true &&
    inside.startsWith(CONNECT_FOLDER) &&
    matches([CONNECT_IMPORT, ...(layer.platformImports ?? [])], name);
  const allowed =
    connects || matches(layer.imports, name) || (typeOnly && matches(layer.typeImports ?? [], name));
  if (!allowed) {
    return matches(layer.typeImports ?? [], name)
      ? `only types may come from ${name}`
      : `${owner.folder} may not import ${name}`;
  }
  return owner.dependencies.includes(name) ? undefined : `${name} is not in dependencies of ${owner.folder}`;
}

function matches(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => {
    if (pattern === '*') return !name.startsWith('@holdfast/');
    return pattern.endsWith('/*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
  });
}

/** `@scope/name/deep` and `name/deep` without what follows the name. */
function parsePackageName(specifier: string): string {
  return specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/');
}

function leavesPackage(inside: string, specifier: string): boolean {
  let depth = inside.split('/').length - 1;
  for (const part of specifier.split('/')) {
    if (part === '..') depth -= 1;
    else if (part !== '.') depth += 1;
    if (depth < 0) return true;
  }
  return false;
}

export function read(file: SourceFile): Reading {
  const source = ts.createSourceFile(file.path, file.text, ts.ScriptTarget.ESNext, true);
  const imports: Import[] = [];
  const banned: { name: string; line: number }[] = [];
  let reexports = false;
  let defaultExport = false;
  const lineOf = (node: ts.Node): number => source.getLineAndCharacterOfPosition(node.getStart()).line + 1;
  const imported = (specifier: ts.Node | undefined, typeOnly: boolean): void => {
    if (specifier !== undefined && ts.isStringLiteralLike(specifier)) {
      imports.push({ specifier: specifier.text, typeOnly, line: lineOf(specifier) });
    }
  };

  const visit = (node: ts.Node): void => {
    if (ts.isImportDeclaration(node)) {
      imported(node.moduleSpecifier, isTypeOnlyImport(node));
    } else if (ts.isExportDeclaration(node)) {
      imported(node.moduleSpecifier, node.isTypeOnly);
      if (node.moduleSpecifier !== undefined) reexports = true;
      if (node.exportClause !== undefined && ts.isNamedExports(node.exportClause)) {
        defaultExport ||= node.exportClause.elements.some((element) => element.name.text === 'default');
      }
    } else if (ts.isExportAssignment(node)) {
      defaultExport = true;
    } else if (node.kind === ts.SyntaxKind.DefaultKeyword && ts.isStatement(node.parent)) {
      defaultExport = true;
    } else if (ts.isImportTypeNode(node)) {
      imported(ts.isLiteralTypeNode(node.argument) ? node.argument.literal : undefined, true);
    } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
      imported(node.arguments[0], false);
    } else {
      const name = bannedName(node);
      if (name !== undefined) banned.push({ name, line: lineOf(node) });
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return { imports, banned, reexports, defaultExport };
}

function isTypeOnlyImport({ importClause }: ts.ImportDeclaration): boolean {
  if (importClause === undefined) return false;
  if (importClause.phaseModifier === ts.SyntaxKind.TypeKeyword) return true;
  const { name, namedBindings } = importClause;
  if (name !== undefined || namedBindings === undefined || !ts.isNamedImports(namedBindings)) return false;
  return namedBindings.elements.length > 0 && namedBindings.elements.every((element) => element.isTypeOnly);
}

function bannedName(node: ts.Node): string | undefined {
  if (ts.isPropertyAccessExpression(node) && ts.isIdentifier(node.expression)) {
    const member = `${node.expression.text}.${node.name.text}`;
    return BANNED_MEMBERS.has(member) ? member : undefined;
  }
  if (ts.isNewExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === 'Date') {
    return (node.arguments?.length ?? 0) === 0 ? 'new Date()' : undefined;
  }
  if (!ts.isIdentifier(node) || !BANNED_NAMES.has(node.text)) return undefined;
  const { parent } = node;
  const isUse =
    ((ts.isPropertyAccessExpression(parent) || ts.isElementAccessExpression(parent)) &&
      parent.expression === node) ||
    ((ts.isCallExpression(parent) || ts.isNewExpression(parent)) &&
      (parent.expression === node || (parent.arguments ?? []).some((argument) => argument === node))) ||
    (ts.isVariableDeclaration(parent) && parent.initializer === node) ||
    ts.isTypeReferenceNode(parent);
  return isUse ? node.text : undefined;
}

/** The npm scripts that have cases. A new benchmark, fuzzer or generator is an entry here, not a new script. */
export interface Case {
  readonly about: string;
  /** The program, from the root of the checkout. */
  readonly file: string;
  /** Arguments that come before those of the user. */
  readonly args?: readonly string[];
  /** It starts the compiled apps. */
  readonly needsBuild?: boolean;
}

type Cases = Readonly<Record<string, Case>>;

const BENCH: Cases = {
  cluster: {
    about: 'throughput and latency beside etcd and Redis; also failover',
    file: 'tools/bench/cluster/main.ts',
    needsBuild: true,
  },
  http: {
    about: 'the same through the gateway, beside etcd over gRPC',
    file: 'tools/bench/cluster/main.ts',
    args: ['--systems=holdfast-http,etcd', '--workloads=put,get', '--clients=64,256'],
    needsBuild: true,
  },
  against: {
    about: 'this build and that of another commit in turns, as ratios',
    file: 'tools/bench/against/main.ts',
    needsBuild: true,
  },
  gate: {
    about: 'a short run against a fixed earlier commit, which fails on a large loss; it runs every night',
    file: 'tools/bench/gate/main.ts',
    needsBuild: true,
  },
  history: {
    about: 'appends the ratios of gate and against to the branch benchmark-history of origin',
    file: 'tools/bench/history/main.ts',
  },
  cold: {
    about: 'loading data, and gets of rows that are not in the page cache, beside another commit',
    file: 'tools/bench/cold/main.ts',
    needsBuild: true,
  },
  growth: {
    about: 'processor time with many tenants, ranges and watchers; rebalancing; gigabytes of data',
    file: 'tools/bench/growth/main.ts',
    needsBuild: true,
  },
  scale: {
    about: 'simulated throughput while a cluster grows from 3 to 27 nodes; calibrates and checks its model',
    file: 'tools/bench/scale/main.ts',
    needsBuild: true,
  },
  footprint: {
    about: 'memory and idle processor time of everything that npm start starts, beside another commit',
    file: 'tools/bench/footprint.ts',
    needsBuild: true,
  },
  sizing: {
    about: 'memory, disk space and processor time of a data node by the number of keys',
    file: 'tools/bench/sizing.ts',
    needsBuild: true,
  },
  encryption: {
    about: 'puts and gets with encryption at rest, beside those without it',
    file: 'tools/bench/encryption.ts',
    needsBuild: true,
  },
  sql: {
    about: 'statements over 200,000 documents, beside PostgreSQL',
    file: 'tools/bench/sql/main.ts',
    needsBuild: true,
  },
  bulk: {
    about: 'imports, exports, setMany and changes of whole tables, beside PostgreSQL',
    file: 'tools/bench/bulk/main.ts',
    needsBuild: true,
  },
  interfaces: {
    about: 'every feature through plain HTTP, both clients, the command line and the API of DynamoDB',
    file: 'tools/bench/interfaces/main.ts',
    needsBuild: true,
  },
  schemas: {
    about: 'puts with a schema of ten fields, beside those without one',
    file: 'tools/bench/schemas.ts',
    needsBuild: true,
  },
  coordination: {
    about: 'locks beside etcd, queues beside BullMQ, and the cost of idle leases',
    file: 'tools/bench/coordination/main.ts',
    needsBuild: true,
  },
  overload: {
    about:
      'completed requests at 10 and 50 times the concurrency that saturates, probes, locks and the recovery',
    file: 'tools/bench/overload.ts',
    needsBuild: true,
  },
  bursts: {
    about:
      'bulk loads, bursts of calls, large changes and rate-limited workers, beside a replicated PostgreSQL',
    file: 'tools/bench/bursts/main.ts',
    needsBuild: true,
  },
  commits: {
    about: 'transactions across ranges that count by an index, or share hot keys',
    file: 'tools/bench/commits/main.ts',
    needsBuild: true,
  },
  rewrites: {
    about: 'reads of rows with a long history, beside the same reads of fresh rows',
    file: 'tools/bench/rewrites.ts',
    needsBuild: true,
  },
  application: {
    about: 'keys, statements and listings through the client over HTTP, beside a replicated PostgreSQL',
    file: 'tools/bench/application/main.ts',
    needsBuild: true,
  },
  tpcc: {
    about: 'transactions that are derived from TPC-C, beside a replicated PostgreSQL',
    file: 'tools/bench/tpcc/main.ts',
    needsBuild: true,
  },
  soak: {
    about: 'latency, memory and disk space of an application with constant live data, for 40 minutes',
    file: 'tools/bench/soak.ts',
    needsBuild: true,
  },
  feeds: {
    about: 'writes to a keyspace with a change feed, beside those to one without',
    file: 'tools/bench/feeds.ts',
    needsBuild: true,
  },
  'deno-kv': {
    about: 'the clients of Deno KV against the gateway, beside denokv',
    file: 'tools/bench/deno-kv.ts',
    needsBuild: true,
  },
  engine: {
    about: 'the storage engine beside LevelDB and RocksDB',
    file: 'tools/bench/engine/main.ts',
  },
  'engine-memory': {
    about: 'loads 2 GiB into a tree with a memory budget of 64 MiB',
    file: 'libs/storage/lsm-node/testing/memory-load.ts',
    args: ['--budget', '64', '--load', '2048'],
  },
  // This measures parts that their library does not export.
  threads: {
    about: 'shared rings and maps beside postMessage and a lock',
    file: 'libs/base/io-node/bench/threads.bench.ts',
  },
};

const FUZZ: Cases = {
  cost: {
    about: 'a search for requests that block an event loop or take much memory',
    file: 'tests/cost/cost.ts',
    needsBuild: true,
  },
  api: {
    about: 'Schemathesis against the API document and a cluster of its own',
    file: 'tools/fuzz-api.ts',
    needsBuild: true,
  },
};

const GEN: Cases = {
  wire: {
    about: 'the wire code, from its schema (the default)',
    file: 'libs/base/wire/scripts/gen.ts',
  },
  dynamodb: {
    about: 'the parser of the expressions of DynamoDB, from its grammar',
    file: 'libs/features/dynamodb/scripts/generate-parser.ts',
  },
  api: {
    about: 'docs/openapi.json, and the types and checks of both clients, from the schemas of the routes',
    file: 'tools/api/main.ts',
  },
  sdk: {
    about: 'the TypeScript SDK, from docs/openapi.json',
    file: 'tools/sdk/typescript.ts',
  },
  clients: {
    about: 'clients for Python, Go, Java, Rust, Ruby and PHP, compiled and tried against a cluster',
    file: 'tools/sdk/other-languages.ts',
    needsBuild: true,
  },
  'dynamodb-clients': {
    about: 'SDKs, tools and frameworks of DynamoDB, installed and tried against a cluster',
    file: 'tools/sdk/dynamodb/main.ts',
    needsBuild: true,
  },
  baselines: {
    about: 'builds a newly listed release, and records its OpenAPI documents, data directories and backups',
    file: 'tools/release/record-baselines.ts',
  },
  reference: {
    about: 'the reference of the client library, in docs/api',
    file: 'node_modules/typedoc/bin/typedoc',
  },
  site: {
    about: 'the documentation site, in .holdfast/site; --serve shows it. Fails on a broken link',
    file: 'tools/site/main.ts',
  },
  images: {
    about: 'pictures of the console for the guide; needs Chromium',
    file: 'tools/console/images.ts',
    needsBuild: true,
  },
};

const RELEASE: Cases = {
  all: {
    about: 'packages, changelog and a short run of the checks, in .holdfast/release (the default)',
    file: 'tools/release/release.ts',
  },
  packages: {
    about: 'only the packages, with checksums and versions',
    file: 'tools/release/pack.ts',
  },
  evidence: {
    about: 'runs the checks that a release is judged by, and writes their results to a directory',
    file: 'tools/release/evidence.ts',
  },
};

export const COMMANDS: Readonly<Record<string, { readonly cases: Cases; readonly byDefault?: string }>> = {
  bench: { cases: BENCH },
  fuzz: { cases: FUZZ },
  gen: { cases: GEN, byDefault: 'wire' },
  release: { cases: RELEASE, byDefault: 'all' },
};

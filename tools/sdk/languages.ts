import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Definitions, DOCUMENT } from './completeness.ts';

const ROOT = join(import.meta.dirname, '..', '..');
/** Where generators and generated clients are kept. */
export const WORK = join(ROOT, '.holdfast', 'sdk');
const SMOKE = join(ROOT, 'sdks', 'smoke');
const OPENAPI_GENERATOR = '7.27.0';
const OPENAPI_PYTHON_CLIENT = '0.29.1';
const OAPI_CODEGEN = 'v2.9.0';

/** A generator for one language, and the program that tries its client. */
export interface Language {
  readonly name: string;
  /** Programs that the generator needs. */
  readonly generatorPrograms: readonly string[];
  /** Generates the client into an empty directory. @returns what the generator has printed */
  generate(directory: string): string;
  readonly definitions: Definitions;
  /** Further programs that compile and run the client. */
  readonly programs: readonly string[];
  compile(directory: string): void;
  /** Runs the program that tries the client; it takes the URL of a gateway and a token. */
  readonly smoke: readonly string[];
}

const OPENAPI_GENERATOR_PROGRAMS = ['java', 'mvn'];

export const PYTHON_CLIENT_DEFINITIONS: Definitions = { files: 'client/*/api/*/*.py', name: /(\w+)\.py\n/g };

/** The arguments with which Python runs openapi-python-client. */
export function pythonClientArguments(directory: string): readonly string[] {
  // Its default hooks only format the code, and warn unless ruff is on the PATH.
  const config = join(directory, 'config.json');
  writeFileSync(config, '{"post_hooks": []}');
  const paths = ['--path', DOCUMENT, '--config', config, '--output-path', join(directory, 'client')];
  return ['-m', 'openapi_python_client', 'generate', '--fail-on-warning', ...paths];
}

export const LANGUAGES: readonly Language[] = [
  {
    name: 'python',
    generatorPrograms: OPENAPI_GENERATOR_PROGRAMS,
    generate: (directory) =>
      generate('python', directory, '--additional-properties=packageName=holdfast_sdk'),
    definitions: { files: 'holdfast_sdk/api/*.py', name: /def (\w+)_with_http_info\(/g },
    programs: ['python3'],
    compile(directory) {
      run(directory, 'python3', '-m', 'venv', 'venv');
      run(directory, 'venv/bin/pip', 'install', '--quiet', '.');
    },
    smoke: ['venv/bin/python', join(SMOKE, 'smoke.py')],
  },
  {
    name: 'openapi-python-client',
    generatorPrograms: ['python3'],
    generate(directory) {
      run(directory, 'python3', '-m', 'venv', 'venv');
      run(directory, 'venv/bin/pip', 'install', '--quiet', `openapi-python-client==${OPENAPI_PYTHON_CLIENT}`);
      return capture(directory, 'venv/bin/python', ...pythonClientArguments(directory));
    },
    definitions: PYTHON_CLIENT_DEFINITIONS,
    programs: [],
    compile(directory) {
      run(directory, 'venv/bin/pip', 'install', '--quiet', './client');
    },
    smoke: ['venv/bin/python', join(SMOKE, 'openapi_python_client.py')],
  },
  {
    name: 'go',
    generatorPrograms: OPENAPI_GENERATOR_PROGRAMS,
    generate(directory) {
      const properties = '--additional-properties=packageName=holdfast,withGoMod=true';
      return generate('go', directory, properties, '--git-user-id', 'holdfast', '--git-repo-id', 'sdk');
    },
    definitions: { files: 'api_*.go', name: /^func \(a \*\w+\) (\w+)Execute\(/gm },
    programs: ['go'],
    compile(directory) {
      buildGo(directory, 'smoke.go');
    },
    smoke: ['smoke/smoke'],
  },
  {
    name: 'oapi-codegen',
    generatorPrograms: ['go'],
    generate(directory) {
      run(directory, 'go', 'mod', 'init', 'github.com/holdfast/sdk');
      const generator = `github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@${OAPI_CODEGEN}`;
      const options = ['-generate', 'types,client', '-package', 'holdfast', '-o', 'client.go'];
      return capture(directory, 'go', 'run', generator, ...options, DOCUMENT);
    },
    definitions: { files: 'client.go', name: /^func Parse(\w+)Response\(/gm },
    programs: [],
    compile(directory) {
      run(directory, 'go', 'mod', 'tidy');
      buildGo(directory, 'oapi_codegen.go');
    },
    smoke: ['smoke/smoke'],
  },
  {
    name: 'java',
    generatorPrograms: OPENAPI_GENERATOR_PROGRAMS,
    generate(directory) {
      const names = ['--group-id', 'io.holdfast', '--artifact-id', 'holdfast-sdk'];
      const packages = [
        ['--api-package', 'io.holdfast.sdk.api'],
        ['--model-package', 'io.holdfast.sdk.model'],
        ['--invoker-package', 'io.holdfast.sdk'],
      ].flat();
      // Otherwise each parameter is an argument, and every new one breaks the calls of an application.
      const properties =
        '--additional-properties=hideGenerationTimestamp=true,useSingleRequestParameter=true';
      return generate('java', directory, '--library', 'native', ...names, ...packages, properties);
    },
    definitions: { files: 'src/main/**/api/*.java', name: / (\w+)WithHttpInfo\(/g },
    programs: [],
    compile(directory) {
      run(directory, 'mvn', '-q', '-B', 'compile');
      run(directory, 'mvn', '-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=target/libraries');
    },
    smoke: [
      'java',
      '-cp',
      [join('target', 'classes'), join('target', 'libraries', '*')].join(delimiter),
      join(SMOKE, 'Smoke.java'),
    ],
  },
  {
    name: 'rust',
    generatorPrograms: OPENAPI_GENERATOR_PROGRAMS,
    generate: (directory) => generate('rust', directory, '--additional-properties=packageName=holdfast'),
    definitions: { files: 'src/apis/*.rs', name: /^pub async fn (\w+)\(/gm },
    programs: ['cargo'],
    compile(directory) {
      mkdirSync(join(directory, 'examples'), { recursive: true });
      copyFileSync(join(SMOKE, 'smoke.rs'), join(directory, 'examples', 'smoke.rs'));
      run(directory, 'cargo', 'add', '--quiet', '--dev', 'tokio@1', '--features', 'macros,rt-multi-thread');
      run(directory, 'cargo', 'build', '--quiet', '--example', 'smoke');
    },
    smoke: ['target/debug/examples/smoke'],
  },
  {
    name: 'ruby',
    generatorPrograms: OPENAPI_GENERATOR_PROGRAMS,
    generate: (directory) => generate('ruby', directory, '--additional-properties=gemName=holdfast_sdk'),
    definitions: { files: 'lib/*/api/*.rb', name: /def (\w+)_with_http_info\(/g },
    programs: ['ruby', 'gem'],
    compile(directory) {
      if (!succeeds('ruby', '-e', "require 'typhoeus'; require 'marcel'")) {
        run(directory, 'gem', 'install', '--user-install', '--silent', 'typhoeus', 'marcel');
      }
    },
    smoke: ['ruby', '-Ilib', join(SMOKE, 'smoke.rb')],
  },
  {
    name: 'php',
    generatorPrograms: OPENAPI_GENERATOR_PROGRAMS,
    generate: (directory) => generate('php', directory, '--additional-properties=invokerPackage=Holdfast'),
    definitions: { files: 'lib/Api/*.php', name: /function (\w+)WithHttpInfo\(/g },
    programs: ['php', 'composer'],
    compile(directory) {
      if (!succeeds('php', '-r', "exit((include 'GuzzleHttp/autoload.php') === false ? 1 : 0);")) {
        run(directory, 'composer', 'install', '--quiet', '--no-dev');
      }
    },
    smoke: ['php', join(SMOKE, 'smoke.php')],
  },
];

/** @throws Error when the program fails. */
export function run(directory: string, program: string, ...args: readonly string[]): void {
  const path = program.includes('/') ? join(directory, program) : program;
  const { status, error } = spawnSync(path, args, {
    cwd: directory,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  if (status !== 0) throw new Error(`${program} ended with ${status ?? error?.message}`);
}

/** Like {@link run}, and returns both outputs. */
function capture(directory: string, program: string, ...args: readonly string[]): string {
  const path = program.includes('/') ? join(directory, program) : program;
  const options = { cwd: directory, encoding: 'utf8', maxBuffer: 64 * 1024 * 1024 } as const;
  const { status, stdout, stderr } = spawnSync(path, args, options);
  if (status !== 0) throw new Error(`the generator ended with ${status}:\n${stdout}${stderr}`);
  return stdout + stderr;
}

function succeeds(program: string, ...args: readonly string[]): boolean {
  return spawnSync(program, args, { stdio: 'ignore' }).status === 0;
}

function buildGo(directory: string, source: string): void {
  mkdirSync(join(directory, 'smoke'), { recursive: true });
  copyFileSync(join(SMOKE, source), join(directory, 'smoke', 'main.go'));
  run(directory, 'go', 'build', '-o', 'smoke/smoke', './smoke');
}

/** OpenAPI Generator. */
function generate(language: string, directory: string, ...options: readonly string[]): string {
  const args = ['generate', '-i', DOCUMENT, '-g', language, '-o', directory, ...options];
  // Otherwise Java warns of a library of the generator, and every warning counts as a gap.
  return capture(directory, 'java', '--sun-misc-unsafe-memory-access=allow', '-jar', generatorJar(), ...args);
}

/** Downloaded from Maven Central once. */
function generatorJar(): string {
  const jar = join(WORK, `openapi-generator-cli-${OPENAPI_GENERATOR}.jar`);
  if (!existsSync(jar)) {
    const artifact = `-Dartifact=org.openapitools:openapi-generator-cli:${OPENAPI_GENERATOR}`;
    run(ROOT, 'mvn', '-q', '-B', 'dependency:copy', artifact, `-DoutputDirectory=${WORK}`);
  }
  return jar;
}

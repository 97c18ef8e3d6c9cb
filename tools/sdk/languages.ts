import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const ROOT = join(import.meta.dirname, '..', '..');
/** Where generators and generated clients are kept. */
export const WORK = join(ROOT, '.holdfast', 'sdk');
const SMOKE = join(ROOT, 'sdks', 'smoke');
const DOCUMENT = join(ROOT, 'docs', 'openapi.json');
const OPENAPI_GENERATOR = '7.16.0';
const OPENAPI_PYTHON_CLIENT = '0.29.1';
const OAPI_CODEGEN = 'v2.9.0';

/** A generator for one language, and the program that tries its client. */
export interface Language {
  readonly name: string;
  /** Programs that must be installed. */
  readonly programs: readonly string[];
  /** Generates the client into an empty directory and compiles it. */
  make(directory: string): void;
  /** Runs the program that tries the client; it takes the URL of a gateway and a token. */
  readonly smoke: readonly string[];
}

const OPENAPI_GENERATOR_PROGRAMS = ['java', 'mvn'];

export const LANGUAGES: readonly Language[] = [
  {
    name: 'python',
    programs: [...OPENAPI_GENERATOR_PROGRAMS, 'python3'],
    make(directory) {
      generate('python', directory, '--additional-properties=packageName=holdfast_sdk');
      run(directory, 'python3', '-m', 'venv', 'venv');
      run(directory, 'venv/bin/pip', 'install', '--quiet', '.');
    },
    smoke: ['venv/bin/python', join(SMOKE, 'smoke.py')],
  },
  {
    name: 'openapi-python-client',
    programs: ['python3'],
    make(directory) {
      run(directory, 'python3', '-m', 'venv', 'venv');
      run(directory, 'venv/bin/pip', 'install', '--quiet', `openapi-python-client==${OPENAPI_PYTHON_CLIENT}`);
      run(
        directory,
        'venv/bin/openapi-python-client',
        'generate',
        '--path',
        DOCUMENT,
        '--output-path',
        'client',
      );
      run(directory, 'venv/bin/pip', 'install', '--quiet', './client');
    },
    smoke: ['venv/bin/python', join(SMOKE, 'openapi_python_client.py')],
  },
  {
    name: 'go',
    programs: [...OPENAPI_GENERATOR_PROGRAMS, 'go'],
    make(directory) {
      const properties = '--additional-properties=packageName=holdfast,withGoMod=true';
      generate('go', directory, properties, '--git-user-id', 'holdfast', '--git-repo-id', 'sdk');
      buildGo(directory, 'smoke.go');
    },
    smoke: ['smoke/smoke'],
  },
  {
    name: 'oapi-codegen',
    programs: ['go'],
    make(directory) {
      run(directory, 'go', 'mod', 'init', 'github.com/holdfast/sdk');
      const generator = `github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@${OAPI_CODEGEN}`;
      const options = ['-generate', 'types,client', '-package', 'holdfast', '-o', 'client.go'];
      run(directory, 'go', 'run', generator, ...options, DOCUMENT);
      run(directory, 'go', 'mod', 'tidy');
      buildGo(directory, 'oapi_codegen.go');
    },
    smoke: ['smoke/smoke'],
  },
  {
    name: 'java',
    programs: OPENAPI_GENERATOR_PROGRAMS,
    make(directory) {
      const names = ['--group-id', 'io.holdfast', '--artifact-id', 'holdfast-sdk'];
      const packages = [
        ['--api-package', 'io.holdfast.sdk.api'],
        ['--model-package', 'io.holdfast.sdk.model'],
        ['--invoker-package', 'io.holdfast.sdk'],
      ].flat();
      // Otherwise each parameter is an argument, and every new one breaks the calls of an application.
      const properties =
        '--additional-properties=hideGenerationTimestamp=true,useSingleRequestParameter=true';
      generate('java', directory, '--library', 'native', ...names, ...packages, properties);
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
    programs: [...OPENAPI_GENERATOR_PROGRAMS, 'cargo'],
    make(directory) {
      generate('rust', directory, '--additional-properties=packageName=holdfast');
      mkdirSync(join(directory, 'examples'), { recursive: true });
      copyFileSync(join(SMOKE, 'smoke.rs'), join(directory, 'examples', 'smoke.rs'));
      run(directory, 'cargo', 'add', '--quiet', '--dev', 'tokio@1', '--features', 'macros,rt-multi-thread');
      run(directory, 'cargo', 'build', '--quiet', '--example', 'smoke');
    },
    smoke: ['target/debug/examples/smoke'],
  },
  {
    name: 'ruby',
    programs: [...OPENAPI_GENERATOR_PROGRAMS, 'ruby', 'gem'],
    make(directory) {
      generate('ruby', directory, '--additional-properties=gemName=holdfast_sdk');
      if (!succeeds('ruby', '-e', "require 'typhoeus'; require 'marcel'")) {
        run(directory, 'gem', 'install', '--user-install', '--silent', 'typhoeus', 'marcel');
      }
    },
    smoke: ['ruby', '-Ilib', join(SMOKE, 'smoke.rb')],
  },
  {
    name: 'php',
    programs: [...OPENAPI_GENERATOR_PROGRAMS, 'php', 'composer'],
    make(directory) {
      generate('php', directory, '--additional-properties=invokerPackage=Holdfast');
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

function succeeds(program: string, ...args: readonly string[]): boolean {
  return spawnSync(program, args, { stdio: 'ignore' }).status === 0;
}

function buildGo(directory: string, source: string): void {
  mkdirSync(join(directory, 'smoke'), { recursive: true });
  copyFileSync(join(SMOKE, source), join(directory, 'smoke', 'main.go'));
  run(directory, 'go', 'build', '-o', 'smoke/smoke', './smoke');
}

/** OpenAPI Generator. */
function generate(language: string, directory: string, ...options: readonly string[]): void {
  const args = ['generate', '-i', DOCUMENT, '-g', language, '-o', directory, ...options];
  const { status, stdout, stderr } = spawnSync('java', ['-jar', generatorJar(), ...args], {
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
  });
  if (status !== 0) throw new Error(`the generator ended with ${status}:\n${stdout}${stderr}`);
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

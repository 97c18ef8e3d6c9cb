import { readFileSync } from 'node:fs';
import { Command } from 'commander';
import { commandGroups } from './command-groups.ts';
import type { Output } from './output.ts';
import { explainRemovedOption } from './removed-options.ts';

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly version: string;
};

const NAMING_ARGUMENTS: ReadonlySet<string> = new Set(['id', 'name', 'keyspace', 'queue']);

const EXIT_CODES = `
Exit codes: 0 success, 1 rejected, 2 invalid usage or input, 3 not found, 4 no access, 5 unknown outcome,
69 no response, 75 temporary failure without effect.

Address and token come from --url and --token-file, then from HOLDFAST_URL and HOLDFAST_TOKEN (HOLDFAST_TOKEN_FILE),
then from a profile in ~/.config/holdfast/config.json. The default is http://127.0.0.1:7700 without a token.`;

/**
 * Creates the `holdfast` command.
 *
 * @param output receives the results, the help and errors of usage
 * @param name load this command only; default: all
 */
export async function createProgram(output: Output, name?: string): Promise<Command> {
  const program = new Command('holdfast')
    .description('Uses a Holdfast cluster, through a gateway or directly through its nodes.')
    .version(version)
    // Its help and its errors. Commands that are added inherit this.
    .configureOutput({
      writeOut: (text) => output.line(text.trimEnd()),
      writeErr: (text) => output.note(text.trimEnd()),
      outputError: (text, write) => write(explainRemovedOption(name, text)),
    })
    .addHelpText('after', EXIT_CODES);
  for (const add of await Promise.all(commandGroups(name).map((load) => load()))) add(program, output);
  program.helpCommand('help [command]', 'print the help of a command');
  makeStrict(program);
  return program;
}

/**
 * Errors of usage are thrown. That includes a repeated option, of which Commander would silently use the last value, unless the option
 * takes a list or its description ends with `repeatable`. It also includes an empty id or name, which would become the path of another route.
 */
function makeStrict(command: Command): void {
  command.exitOverride();
  for (const option of command.options) {
    if (!option.required || option.variadic || option.description.endsWith('repeatable')) continue;
    const event = `option:${option.name()}`;
    let uses = 0;
    command.on(event, () => {
      if (++uses > 1) command.error(`error: option '${option.flags}' is given twice`);
    });
  }
  command.hook('preAction', () => {
    for (const [i, argument] of command.registeredArguments.entries())
      if (command.args[i] === '' && NAMING_ARGUMENTS.has(argument.name()))
        command.error(`error: argument '${argument.name()}' is empty`);
  });
  for (const inner of command.commands) makeStrict(inner);
}

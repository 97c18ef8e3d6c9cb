import { exec, type ExecException } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { decodeFile } from '@holdfast/io';
import { EncryptionKeyError, MasterKeys } from './master-keys.ts';

/** Longest wait for the key command, in milliseconds. */
const KEY_COMMAND_MS_MAX = 30_000;
/** The most that the command may print to each of its two outputs, in bytes. */
const OUTPUT_BYTES_MAX = 64 * 1024;
/** Characters from the end of its error output that an error shows. */
const SHOWN_CHARACTERS_MAX = 500;

/** The settings `HOLDFAST_ENCRYPTION_KEY` and `HOLDFAST_ENCRYPTION_KEY_COMMAND`. */
export interface KeySource {
  readonly encryptionKey?: string | undefined;
  /** Run by the shell of the system. It prints the keys, which it can get from a key management service. */
  readonly encryptionKeyCommand?: string | undefined;
}

/** The source in the environment of a tool, which has no settings of its own. @throws Error when a file cannot be read */
export function readKeySource(environment: Readonly<Record<string, string | undefined>>): KeySource {
  const read = (name: string): string | undefined => {
    const path = environment[`${name}_FILE`];
    return environment[name] || (path ? decodeFile(readFileSync(path), path).trimEnd() : undefined);
  };
  return {
    encryptionKey: read('HOLDFAST_ENCRYPTION_KEY'),
    encryptionKeyCommand: read('HOLDFAST_ENCRYPTION_KEY_COMMAND'),
  };
}

/**
 * The master keys from their source; undefined when there is none.
 *
 * @param deadlineMs for the command, whose shell is then killed
 * @throws EncryptionKeyError
 */
export async function loadMasterKeys(
  { encryptionKey, encryptionKeyCommand: command }: KeySource,
  deadlineMs = KEY_COMMAND_MS_MAX,
): Promise<MasterKeys | undefined> {
  if (encryptionKey !== undefined && command !== undefined)
    throw new EncryptionKeyError(
      'set either HOLDFAST_ENCRYPTION_KEY or HOLDFAST_ENCRYPTION_KEY_COMMAND, not both',
    );
  if (encryptionKey !== undefined) return MasterKeys.parse(encryptionKey, 'HOLDFAST_ENCRYPTION_KEY');
  if (command === undefined) return undefined;
  return MasterKeys.parse(await run(command, deadlineMs), 'the output of HOLDFAST_ENCRYPTION_KEY_COMMAND');
}

function run(command: string, deadlineMs: number): Promise<string> {
  const options = { timeout: deadlineMs, killSignal: 'SIGKILL', maxBuffer: OUTPUT_BYTES_MAX } as const;
  return new Promise((resolve, reject) => {
    const child = exec(command, options, (error, output, errorOutput) => {
      if (error === null) {
        resolve(output);
        return;
      }
      // Neither the command nor its output is shown, and `error` has both: they can contain secrets.
      const shown = errorOutput
        .replaceAll(/[0-9a-f]{64}/gi, '<key>')
        .trim()
        .slice(-SHOWN_CHARACTERS_MAX);
      const problem = describeFailure(error, deadlineMs) + (shown === '' ? '' : `: ${shown}`);
      reject(new EncryptionKeyError(`HOLDFAST_ENCRYPTION_KEY_COMMAND ${problem}`));
    });
    child.stdin?.end();
  });
}

function describeFailure({ code, killed, signal }: ExecException, deadlineMs: number): string {
  if (typeof code === 'number') return `ended with status ${code}`;
  // The types do not have the codes of Node.js, such as that for too much output or a missing shell.
  if (typeof code === 'string') return `failed with ${String(code)}`;
  return killed === true ? `did not end within ${deadlineMs} ms` : `was ended by ${signal}`;
}

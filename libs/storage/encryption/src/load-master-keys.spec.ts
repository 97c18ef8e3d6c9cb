import { expect, it } from 'vitest';
import { masterKeys, newKey } from '../testing/encrypted-disks.ts';
import { loadMasterKeys } from './load-master-keys.ts';

const [first, second] = [newKey(), newKey()];

it('reads keys that are separated by commas or line breaks, from a setting or a command', async () => {
  const { ids } = masterKeys(first, second);
  expect((await loadMasterKeys({ encryptionKey: `${first}, ${second.toUpperCase()}` }))?.ids).toEqual(ids);
  expect((await loadMasterKeys({ encryptionKeyCommand: `echo ${first}; echo ${second}` }))?.ids).toEqual(ids);
  expect(await loadMasterKeys({})).toBeUndefined();
});

it.each([
  [
    { encryptionKey: `${first},${second.slice(1)}` },
    'key 2 of HOLDFAST_ENCRYPTION_KEY is not 64 hexadecimal digits',
  ],
  [{ encryptionKey: '' }, 'HOLDFAST_ENCRYPTION_KEY has 0 keys; expected 1 to 16'],
  [{ encryptionKey: `${first},`.repeat(17) }, 'HOLDFAST_ENCRYPTION_KEY has 17 keys; expected 1 to 16'],
  [
    { encryptionKey: first, encryptionKeyCommand: 'true' },
    'set either HOLDFAST_ENCRYPTION_KEY or HOLDFAST_ENCRYPTION_KEY_COMMAND, not both',
  ],
  [
    { encryptionKeyCommand: 'true' },
    'the output of HOLDFAST_ENCRYPTION_KEY_COMMAND has 0 keys; expected 1 to 16',
  ],
  [
    { encryptionKeyCommand: `echo ${first}; echo denied ${first} >&2; exit 3` },
    'HOLDFAST_ENCRYPTION_KEY_COMMAND ended with status 3: denied <key>',
  ],
  [
    { encryptionKeyCommand: 'head -c 100000 /dev/zero' },
    'HOLDFAST_ENCRYPTION_KEY_COMMAND failed with ERR_CHILD_PROCESS_STDIO_MAXBUFFER',
  ],
])('rejects invalid source %#, and shows no key', async (source, message) => {
  await expect(loadMasterKeys(source)).rejects.toMatchObject({ name: 'EncryptionKeyError', message });
});

it('ends a command at its deadline', async () => {
  await expect(loadMasterKeys({ encryptionKeyCommand: 'exec sleep 600' }, 20)).rejects.toThrow(
    'HOLDFAST_ENCRYPTION_KEY_COMMAND did not end within 20 ms',
  );
});

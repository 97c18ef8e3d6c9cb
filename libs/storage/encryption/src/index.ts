export {
  EncryptedDirectory,
  type EncryptedDirectoryOptions,
  type EncryptionStatus,
} from './encrypted-directory.ts';
export { EncryptedDisk, refuseEncryptedFile } from './encrypted-disk.ts';
export { type KeySource, loadMasterKeys, readKeySource } from './load-master-keys.ts';
export { EncryptionKeyError, MasterKeys } from './master-keys.ts';

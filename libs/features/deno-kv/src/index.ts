export {
  type AtomicWrite,
  CHECKS_MAX,
  type KvCheck,
  type KvEntry,
  type KvMutation,
  type KvValue,
  MUTATIONS_MAX,
  MutationType,
  PART_FIELDS_MAX,
  READ_RANGES_MAX,
  type ReadRange,
  readAtomicWrite,
  readSnapshotRead,
  readSnapshotReadOutput,
  readWatch,
  REQUEST_FIELDS_MAX,
  ValueEncoding,
  WATCHED_KEYS_MAX,
  writeAtomicWriteOutput,
  writeSnapshotRead,
  writeSnapshotReadOutput,
  WriteStatus,
  writeWatchOutput,
} from './messages.ts';
export { MessageError } from './message-reader.ts';
export { forNode, kvValueSteps, type StoredForm, toStoredForm } from './values/stored-form.ts';
export { decodeVersionstamp, VERSIONSTAMP_BYTES, encodeVersionstamp } from './versionstamp.ts';

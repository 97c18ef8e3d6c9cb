export { asError, assert, AssertionError, unreachable } from './assert.ts';
export { type Buggify, neverBuggify } from './buggify.ts';
export {
  compareBytes,
  concatBytes,
  copyBytes,
  decodeInt64,
  EMPTY_BYTES,
  encodeInt64,
  equalBytes,
  isOneKey,
  keySuccessor,
  loadU16,
  loadU32,
  loadU53,
  maxKey,
  minKey,
  prefixEnd,
  readU53,
  retainBytes,
  storeU16,
  storeU32,
  storeU53,
  toDataView,
  writeU53,
} from './bytes.ts';
export { BytesMap } from './bytes-map.ts';
export { type Cancel, type Clock, type MachineClock, sleep } from './clock.ts';
export { crc32, crc32Over } from './crc32.ts';
export {
  type Disk,
  DiskError,
  type DiskErrorCode,
  isDiskFull,
  type DiskFile,
  type DiskLock,
  type DiskSpace,
  parentDirectory,
  joinPath,
  readWholeFile,
  replaceFile,
} from './disk.ts';
export { escapeControls, formatField, quoteForShell } from './escapes.ts';
export { decodeFile, decodeFileChunks, EncodingError } from './file-text.ts';
export { hashBytes } from './hash-bytes.ts';
export {
  type Brand,
  type KeyspaceId,
  keyspaceId,
  type NodeId,
  nodeId,
  type RangeId,
  rangeId,
  type Revision,
  revision,
} from './ids.ts';
export { BLOOM_LINE_BYTES } from './fill-bloom.ts';
export { type Kernels, pureKernels } from './kernels.ts';
export { hasPrefixAmong, intersection, isWithin, overlaps, type KeyInterval } from './key-interval.ts';
export { compareToBound, KEYSPACE_ID_BYTES } from './key-order.ts';
export { KeyedMutex } from './keyed-mutex.ts';
export { Latencies, type LatencyBucket } from './latencies.ts';
export { formatCount, parseAgoMs, parseDurationMs } from './quantities.ts';
export { LruMap } from './lru-map.ts';
export type { LoadSource, MachineLoad } from './machine-load.ts';
export {
  type Address,
  type Connection,
  type ConnectionHandler,
  isLoopback,
  parseHost,
  type Listener,
  type Network,
} from './network.ts';
export {
  type Crossing,
  shareable,
  type Shareable,
  threadBound,
  type ThreadBound,
  transferable,
  type Transferable,
} from './ownership.ts';
export { nearestName } from './nearest-name.ts';
export { PeriodicTask } from './periodic-task.ts';
export { Prng, type Random, randomChance, randomFraction, randomInteger, randomPick } from './random.ts';
export { SHA256_BYTES, sha256Over } from './sha256.ts';
export { briefBytes, concatBriefly, copyBriefly, Slab } from './slab.ts';
export { Slots } from './slots.ts';
export { splitLines } from './split-lines.ts';
export {
  briefUtf8,
  createUtf8StreamDecoder,
  decodeJsonObject,
  decodeUtf8,
  encodeUtf8,
  keyBytes,
  keyText,
  utf8,
} from './text.ts';
export { TransientMap } from './transient-map.ts';
export { TransientSet } from './transient-set.ts';
export { backoffCeilingMs, type BackoffRange, equalJitterMs, fullJitterMs } from './backoff.ts';
export { base64, base64Url, fromBase64 } from './base64.ts';
export { AdmissionQueue, type AdmissionRequest, SHED_RETRY_AFTER_MS } from './admission-queue.ts';
export { countWhile } from './binary-search.ts';
export { formatKey } from './format-key.ts';
export { fromHex, randomHex, toHex } from './hex.ts';
export { findTimeZoneProblem, findZoneFormat } from './time-zone.ts';

import { type Random, randomHex } from '@holdfast/io';
import { isSegment, LOG_PARTS } from './segment-id.ts';

/** `20261224t180000000z-3f9a1c`: the time of the backup's revision, and random digits. Names have lowercase letters. */
const ID = /^(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)(\d{3})z-[0-9a-f]{6}$/;
/** The folder of the parts of all backups. */
export const PARTS = 'parts/';

export function newBackupId(createdAtMs: number, random: Random): string {
  const time = new Date(createdAtMs).toISOString().replaceAll(/[-:.]/g, '').toLowerCase();
  return `${time}-${randomHex(random, 6)}`;
}

/** When the backup with this id began, in milliseconds since 1970. Undefined for other names. */
export function findBegin(id: string): number | undefined {
  const [, year, month, day, hour, minute, second, ms] = ID.exec(id) ?? [];
  if (year === undefined) return undefined;
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}.${ms}Z`);
}

/** What the names of the parts of a backup begin with. */
export function partsPrefix(id: string): string {
  return `${isSegment({ id }) ? LOG_PARTS : PARTS}${id}.`;
}

/** The id of the backup that a part belongs to. */
export function backupOfPart(name: string): string {
  return name.slice(name.indexOf('/') + 1, name.lastIndexOf('.'));
}

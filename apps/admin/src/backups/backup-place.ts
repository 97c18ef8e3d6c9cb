import { isAbsolute } from 'node:path';
import { parsePlace } from '@holdfast/backup/node';
import { z } from 'zod';

/** The storage of backups: an absolute path, or `s3://bucket/prefix`. */
export const backupPlaceSetting = z.string().superRefine((text, context) => {
  try {
    if ('s3' in parsePlace(text) || isAbsolute(text)) return;
    context.addIssue('an absolute path, or s3://bucket/prefix');
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    context.addIssue(`an absolute path, or s3://bucket/prefix: ${reason}`);
  }
});

/** 32 bytes. */
export const backupKeySetting = z.string().regex(/^[0-9a-f]{64}$/i, '64 hexadecimal digits');

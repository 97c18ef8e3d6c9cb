import { FileDisk } from '@holdfast/io-node';
import { DirectoryStore } from '../objects/directory-store.ts';
import type { ObjectStore } from '../objects/object-store.ts';
import { type S3Place, s3PlaceOf } from './s3-place.ts';

/** Where backups are stored. */
export type PlaceAddress = { readonly directory: string } | { readonly s3: S3Place };

export interface BackupPlace {
  readonly objects: ObjectStore;
  /** Closes its connections. */
  close(): void;
}

/** A scheme has at least two characters, so `C:\backups` is a path. */
const SCHEME = /^\s*([a-z][a-z0-9+.-]+):/i;

/**
 * Parses a path or `s3://bucket/prefix`. Nothing that looks like a URL is taken for a path.
 *
 * @throws Error with the problem
 */
export function parsePlace(text: string): PlaceAddress {
  const scheme = SCHEME.exec(text)?.[1].toLowerCase();
  if (scheme === 's3') return { s3: s3PlaceOf(text) };
  if (scheme === undefined && text !== '' && !/^s3\/\//i.test(text)) return { directory: text };
  const problem = scheme === undefined ? 'this is not a place' : `the scheme ${scheme}: is not supported`;
  throw new Error(
    `${problem}; use a directory or s3://bucket/prefix (and ./ before a directory of that name)`,
  );
}

export async function openPlace(address: PlaceAddress): Promise<BackupPlace> {
  if ('directory' in address) return { objects: openDirectory(address.directory), close: () => undefined };
  // Loaded on demand, because it is large.
  const { S3Store } = await import('./s3-store.ts');
  const objects = new S3Store(address.s3);
  return { objects, close: () => objects.close() };
}

/** A directory of this machine. */
export function openDirectory(path: string): ObjectStore {
  return new DirectoryStore(new FileDisk(), path);
}

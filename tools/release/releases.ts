import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../root.ts';

/** A main that users may have installed. Later builds open its data, and run its users' programs. */
export interface Release {
  readonly version: string;
  /** The version of its protocol, commands and data directories. */
  readonly format: number;
  readonly commit: string;
}

/** Oldest first. */
export const RELEASES = JSON.parse(
  readFileSync(join(ROOT, 'docs', 'formats', 'releases.json'), 'utf8'),
) as readonly Release[];

/** The release that the checkout succeeds. */
export const LATEST_RELEASE: Release = RELEASES[RELEASES.length - 1];

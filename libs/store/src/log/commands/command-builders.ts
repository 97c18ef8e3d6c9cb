import { CommandBuilder } from './command-builder.ts';
import { COMMAND_VERSION_MAX, type CommandVersion } from '../../base/format-version.ts';

/** Most idle builders. A turn needs one for each range with writes. */
const KEPT_MAX = 4;
/** Builders with a larger buffer are dropped, because large commands are rare. Bytes. */
const KEPT_BYTES_MAX = 256 * 1024;

/**
 * A pool of builders for all ranges of a node. Commands are copied out of the builder, so its buffer is free afterwards
 * and has a suitable size for the next command.
 */
export class CommandBuilders {
  readonly #kept: CommandBuilder[] = [];

  take(version: CommandVersion = COMMAND_VERSION_MAX, generation = 0): CommandBuilder {
    return (this.#kept.pop() ?? new CommandBuilder()).begin(version, generation);
  }

  /** @param builder finished, or without ops */
  giveBack(builder: CommandBuilder): void {
    if (this.#kept.length < KEPT_MAX && builder.capacity <= KEPT_BYTES_MAX) this.#kept.push(builder);
  }
}

import { DiskError, type DiskFile } from '@holdfast/io';

/**
 * A file from the time before encryption was turned on. It can be read, but not changed, so no plaintext is ever written.
 * When an encrypted copy takes its name, the handle continues with that copy, which frees the space of the original. For that
 * reason it hands out no mapping.
 */
export class PlaintextFile implements DiskFile {
  readonly path: string;
  #file: DiskFile;
  #isMapped = false;
  #closed = false;
  /** Called when the handle is closed. */
  onClose: (() => void) | undefined;

  constructor(file: DiskFile) {
    this.path = file.path;
    this.#file = file;
  }

  /** Continues with a file of the same content, and takes over its handle. */
  async switchTo(copy: DiskFile): Promise<void> {
    if (this.#closed) return copy.close();
    const original = this.#file;
    this.#file = copy;
    if (this.#isMapped) copy.map();
    return original.close();
  }

  get size(): number {
    return this.#file.size;
  }

  read(target: Uint8Array, offset: number): Promise<number> {
    return this.#file.read(target, offset);
  }

  readSync(target: Uint8Array, offset: number): number {
    return this.#file.readSync(target, offset);
  }

  write(): Promise<void> {
    return Promise.reject(this.#refusal('write'));
  }

  writeSync(): void {
    throw this.#refusal('write');
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  truncate(): Promise<void> {
    return Promise.reject(this.#refusal('truncate'));
  }

  allocate(): Promise<void> {
    return Promise.reject(this.#refusal('allocate'));
  }

  map(): undefined {
    this.#file.map();
    this.#isMapped = true;
    return undefined;
  }

  isResident(start: number, end: number): boolean {
    return this.#file.isResident(start, end);
  }

  close(): Promise<void> {
    this.#closed = true;
    this.onClose?.();
    return this.#file.close();
  }

  #refusal(operation: string): DiskError {
    return new DiskError('EINVAL', operation, this.path, { detail: 'the file is not encrypted' });
  }
}

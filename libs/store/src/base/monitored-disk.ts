import type { Disk, DiskFile, DiskLock, DiskSpace } from '@holdfast/io';

/** A disk operation that has not returned yet. */
export interface OpenOperation {
  readonly operation: string;
  readonly path: string;
  readonly ageMs: number;
}

/** The open operations of a disk. They age only by {@link advance}, so that tracking one reads no clock. */
export class OpenOperations {
  /** In the order of their starts. */
  readonly #open = new Set<{ readonly operation: string; readonly path: string; readonly sinceMs: number }>();
  #nowMs = 0;

  get oldest(): OpenOperation | undefined {
    const first = this.#open.values().next().value;
    return first && { operation: first.operation, path: first.path, ageMs: this.#nowMs - first.sinceMs };
  }

  advance(elapsedMs: number): void {
    this.#nowMs += elapsedMs;
  }

  /** Returns `result` itself, so that its caller continues no later than without tracking. */
  track<T>(operation: string, path: string, result: Promise<T>): Promise<T> {
    const entry = { operation, path, sinceMs: this.#nowMs };
    const end = (): void => void this.#open.delete(entry);
    this.#open.add(entry);
    result.then(end, end);
    return result;
  }
}

/** Tracks the asynchronous operations of another disk. */
export class MonitoredDisk implements Disk {
  readonly operations = new OpenOperations();
  readonly #disk: Disk;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  async open(path: string, create: Parameters<Disk['open']>[1]): Promise<DiskFile> {
    const file = await this.operations.track('open', path, this.#disk.open(path, create));
    return new MonitoredFile(file, this.operations);
  }

  list(directory: string): Promise<readonly string[]> {
    return this.operations.track('list', directory, this.#disk.list(directory));
  }

  size(path: string): Promise<number | undefined> {
    return this.operations.track('size', path, this.#disk.size(path));
  }

  makeDirectory(path: string): Promise<void> {
    return this.operations.track('makeDirectory', path, this.#disk.makeDirectory(path));
  }

  rename(from: string, to: string): Promise<void> {
    return this.operations.track('rename', to, this.#disk.rename(from, to));
  }

  link(existing: string, path: string): Promise<void> {
    return this.operations.track('link', path, this.#disk.link(existing, path));
  }

  remove(path: string): Promise<void> {
    return this.operations.track('remove', path, this.#disk.remove(path));
  }

  syncDirectory(directory: string): Promise<void> {
    return this.operations.track('syncDirectory', directory, this.#disk.syncDirectory(directory));
  }

  space(directory: string): Promise<DiskSpace> {
    return this.operations.track('space', directory, this.#disk.space(directory));
  }

  lock(directory: string): Promise<DiskLock> {
    return this.#disk.lock(directory);
  }
}

class MonitoredFile implements DiskFile {
  readonly writeUnitBytes?: number;
  readonly #file: DiskFile;
  readonly #operations: OpenOperations;

  constructor(file: DiskFile, operations: OpenOperations) {
    this.#file = file;
    this.#operations = operations;
    if (file.writeUnitBytes !== undefined) this.writeUnitBytes = file.writeUnitBytes;
  }

  get path(): string {
    return this.#file.path;
  }

  get size(): number {
    return this.#file.size;
  }

  read(target: Uint8Array, offset: number): Promise<number> {
    return this.#operations.track('read', this.path, this.#file.read(target, offset));
  }

  readSync(target: Uint8Array, offset: number): number {
    return this.#file.readSync(target, offset);
  }

  write(chunks: readonly Uint8Array[], offset: number, sync: boolean): Promise<void> {
    return this.#operations.track('write', this.path, this.#file.write(chunks, offset, sync));
  }

  writeSync(bytes: Uint8Array, offset: number): void {
    this.#file.writeSync(bytes, offset);
  }

  sync(): Promise<void> {
    return this.#operations.track('sync', this.path, this.#file.sync());
  }

  truncate(size: number): Promise<void> {
    return this.#operations.track('truncate', this.path, this.#file.truncate(size));
  }

  allocate(size: number): Promise<void> {
    return this.#operations.track('allocate', this.path, this.#file.allocate(size));
  }

  map(): Uint8Array | undefined {
    return this.#file.map();
  }

  isResident(start: number, end: number): boolean {
    return this.#file.isResident(start, end);
  }

  close(): Promise<void> {
    return this.#operations.track('close', this.path, this.#file.close());
  }
}

import { restoreLeaseKey, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { copyBytes, EMPTY_BYTES, type KeyspaceId } from '@holdfast/io';
import {
  type Operation,
  type OpResult,
  type RequestedStep,
  type Transport,
  type CallOptions,
  execute,
} from '@holdfast/transport';
import { encodeRestoreRequest, OpKind } from '@holdfast/wire';

/** A restore that has not renewed its lease for this long is given up, in milliseconds. */
const RESTORE_LEASE_MS = 30_000;
const SYSTEM = SYSTEM_KEYSPACE_ID as KeyspaceId;

/** The write that starts or renews the lease of the restore into a staging keyspace. */
export function leaseStep(staging: number): RequestedStep & { readonly kind: typeof OpKind.put } {
  return { kind: OpKind.put, key: restoreLeaseKey(staging), value: EMPTY_BYTES, ttlMs: RESTORE_LEASE_MS };
}

/**
 * The write fences of restores. A fenced keyspace refuses writes with `HF_CONFLICT` until the fence is lifted: see ADR 0081.
 * @internal
 */
export class WriteFences {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Sets or lifts a fence in one range after the other. Each range names the key at which the next one begins, so none is missed
   * during splits and merges. The deadline applies to each range.
   *
   * @param owner see `RestoreRequest.owner`
   */
  async change(
    step: 'fence' | 'unfence',
    keyspace: number,
    owner: number,
    { signal, deadlineMs }: CallOptions,
  ): Promise<void> {
    const value = encodeRestoreRequest({ step, revision: 0, owner });
    const next = ({ resumeKey }: OpResult): Uint8Array | undefined => resumeKey && copyBytes(resumeKey);
    for (let key: Uint8Array | undefined = EMPTY_BYTES; key !== undefined;) {
      const operation: Operation = {
        kind: OpKind.fence,
        keyspace: keyspace as KeyspaceId,
        key,
        value,
        deadlineMs,
      };
      key = await execute(this.#transport, operation, next, signal);
    }
  }

  async renewLease(staging: number): Promise<void> {
    await execute(this.#transport, { ...leaseStep(staging), keyspace: SYSTEM }, () => undefined, undefined);
  }

  hasLease(staging: number, { signal, deadlineMs }: CallOptions): Promise<boolean> {
    const read = { kind: OpKind.get, keyspace: SYSTEM, key: restoreLeaseKey(staging), deadlineMs };
    return execute(this.#transport, read, ({ found }) => found, signal);
  }
}

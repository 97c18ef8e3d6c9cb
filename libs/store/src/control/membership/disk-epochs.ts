import type { NodeId } from '@holdfast/io';
import type { Liveness } from '../liveness/liveness.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Peers } from '../../base/peers/peers.ts';
import type { IdentityFile, LogEnds } from '../../base/identity.ts';

/** Ticks between two checks. */
const CHECK_TICKS = 10;
/** The shortest time between two increments of the epoch, in milliseconds. Each costs two syncs. */
const EPOCH_MS_MIN = 5000;

export interface DiskEpochsParts {
  readonly identity: IdentityFile;
  readonly peers: Pick<Peers, 'links'>;
  readonly liveness: Pick<Liveness, 'getHealth' | 'publishFacts'>;
  /** The current durable ends of the logs. */
  readonly logEnds: () => LogEnds;
}

/**
 * Detects nodes whose disk was reverted to an earlier state. Raft is unsafe with such a node, because it has forgotten votes and
 * acknowledged entries (thesis 3.8).
 *
 * A node increments the epoch of its directory after it has written to a log, and gossips the epoch once it is durable. The
 * others remember the highest one, and reject a handshake with a lower one. A copy from within the current epoch is detected only
 * by a leader that still counts on the lost entries (`LostEntriesError`).
 *
 * The ends of the logs are recorded with the epoch, also without peers, so that the node itself detects an older copy of one of
 * them (`checkLogEnds`).
 */
export class DiskEpochs implements Service {
  readonly #context: Pick<NodeContext, 'clock' | 'self'>;
  readonly #parts: DiskEpochsParts;
  readonly #peerEpochs: Record<NodeId, number>;
  #hasNewPeerEpochs = false;
  #endsAtEpoch: LogEnds;
  #writtenMs = Number.NEGATIVE_INFINITY;
  #epochMs = Number.NEGATIVE_INFINITY;
  #isWriting = false;
  #ticks = 0;

  constructor(context: Pick<NodeContext, 'clock' | 'self'>, parts: DiskEpochsParts) {
    this.#context = context;
    this.#parts = parts;
    this.#endsAtEpoch = parts.logEnds();
    this.#peerEpochs = { ...parts.identity.content.peerEpochs };
  }

  /**
   * Checks the epoch in the handshake of a node.
   * @param epoch undefined for a release without epochs, which also resets that of its directory
   * @returns the higher epoch that the node has had before; undefined when it is accepted
   */
  check(node: NodeId, epoch: number | undefined): number | undefined {
    const known = this.#peerEpochs[node] ?? 0;
    if (epoch !== undefined && epoch < known) return known;
    this.#record(node, epoch ?? 0);
    return undefined;
  }

  tick(): void {
    if (++this.#ticks % CHECK_TICKS !== 0 || this.#isWriting) return;
    const { identity, peers, liveness, logEnds } = this.#parts;
    let isAccepted = false;
    for (const [node, link] of peers.links) {
      isAccepted ||= link.connected;
      const epoch = liveness.getHealth(node).facts?.diskEpoch ?? 0;
      if (epoch > (this.#peerEpochs[node] ?? 0)) this.#record(node, epoch);
    }
    const nowMs = this.#context.clock.monotonicMs();
    const ends = logEnds();
    const recorded = identity.content.logEnds;
    // An old copy must not catch up with the epoch while nobody can reject it.
    const advances = isAccepted && differ(ends, this.#endsAtEpoch) && nowMs - this.#epochMs >= EPOCH_MS_MIN;
    if (advances) {
      this.#endsAtEpoch = ends;
      this.#epochMs = nowMs;
    }
    const hasNewLog = ends.leaderless !== undefined && recorded.leaderless === undefined;
    if (!advances && !hasNewLog && (!this.#hasChanges || nowMs - this.#writtenMs < EPOCH_MS_MIN)) return;
    this.#writtenMs = nowMs;
    void this.#write(this.#context.self.diskEpoch + (advances ? 1 : 0));
  }

  async stop(): Promise<void> {
    if (this.#hasChanges) await this.#write(this.#parts.identity.content.epoch);
  }

  get #hasChanges(): boolean {
    return this.#hasNewPeerEpochs || differ(this.#parts.logEnds(), this.#parts.identity.content.logEnds);
  }

  #record(node: NodeId, epoch: number): void {
    this.#hasNewPeerEpochs ||= epoch !== (this.#peerEpochs[node] ?? 0);
    this.#peerEpochs[node] = epoch;
  }

  async #write(epoch: number): Promise<void> {
    const { identity, liveness, logEnds } = this.#parts;
    const { self } = this.#context;
    this.#isWriting = true;
    this.#hasNewPeerEpochs = false;
    try {
      await identity.update({ epoch, peerEpochs: { ...this.#peerEpochs }, logEnds: logEnds() });
      if (epoch === self.diskEpoch) return;
      self.diskEpoch = epoch;
      liveness.publishFacts();
    } catch {
      // The disk is probably full. The old epoch remains valid, and only detects less.
      this.#hasNewPeerEpochs = true;
    } finally {
      this.#isWriting = false;
    }
  }
}

function differ(a: LogEnds, b: LogEnds): boolean {
  return (['log', 'leaderless'] as const).some(
    (name) => a[name]?.segment !== b[name]?.segment || a[name]?.offset !== b[name]?.offset,
  );
}

import type { NodeId } from '@holdfast/io';
import {
  encodeExplainEntry,
  type EntryPlace,
  type Frame,
  FrameType,
  readExplainCall,
  readExplainEntry,
} from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Peers } from '../../base/peers/peers.ts';
import type { Session } from '../../base/peers/session.ts';
import type { Ranges } from '../../range/ranges.ts';

/** Passes requests for the spans of earlier work to the observer, which remembers it, and to the other nodes. */
export class RemoteSpans implements Service {
  readonly clientFrames = [
    [FrameType.explain, (session: Session, frame: Frame) => this.#onCall(session, frame)],
  ] as const;
  readonly peerFrames = [[FrameType.explain, (_: NodeId, frame: Frame) => this.#onEntry(frame)]] as const;
  readonly #context: Pick<NodeContext, 'kernels' | 'observer'>;
  readonly #peers: Pick<Peers, 'links' | 'sendFrame'>;
  readonly #ranges: Pick<Ranges, 'get'>;

  constructor(
    context: Pick<NodeContext, 'kernels' | 'observer'>,
    peers: Pick<Peers, 'links' | 'sendFrame'>,
    ranges: Pick<Ranges, 'get'>,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#ranges = ranges;
  }

  /** Asks the other voters of the range when they have written the entry. */
  ask(place: EntryPlace, context: Uint8Array): void {
    const { kernels } = this.#context;
    for (const voter of this.#ranges.get(place.range)?.descriptor.conf.voters ?? []) {
      this.#peers.sendFrame(voter, (spoken) => encodeExplainEntry(kernels, spoken, context, place));
    }
  }

  #onCall(session: Session, frame: Frame): void {
    const { requestId, context } = readExplainCall(frame);
    this.#context.observer.explainCall?.(session, requestId, context);
  }

  #onEntry(frame: Frame): void {
    const { context, ...place } = readExplainEntry(frame);
    this.#context.observer.explainEntry?.(place, context);
  }
}

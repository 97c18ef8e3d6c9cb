import { assert, type NodeId } from '@holdfast/io';
import { type Frame, ProtocolError } from '@holdfast/wire';
import type { Session } from './peers/session.ts';
import type { FrameRoute, Service } from './service.ts';

type Routes<From> = Map<number, FrameRoute<From>[1]>;

/** The services of a node in order, and the handler of each type of frame. */
export class Services {
  readonly #services: Service[] = [];
  readonly #clientFrames: Routes<Session> = new Map();
  readonly #peerFrames: Routes<NodeId> = new Map();

  add(...services: readonly Service[]): void {
    for (const service of services) {
      this.#services.push(service);
      addRoutes(this.#clientFrames, service.clientFrames);
      addRoutes(this.#peerFrames, service.peerFrames);
    }
  }

  [Symbol.iterator](): Iterator<Service> {
    return this.#services.values();
  }

  /** @throws ProtocolError for a frame that no client may send */
  clientFrame(session: Session, frame: Frame): void {
    const take = this.#clientFrames.get(frame.type);
    if (take === undefined) throw new ProtocolError('unexpected', `frame type ${frame.type} from a client`);
    take(session, frame);
  }

  /** @throws ProtocolError for a frame that no node may send */
  peerFrame(from: NodeId, frame: Frame): void {
    const take = this.#peerFrames.get(frame.type);
    if (take === undefined) throw new ProtocolError('unexpected', `frame type ${frame.type} from a node`);
    take(from, frame);
  }

  async drain(drainMs: number): Promise<void> {
    for (const service of this.#services) await service.drain?.(drainMs);
  }

  async stop(): Promise<void> {
    for (const service of this.#services.toReversed()) await service.stop?.();
  }
}

function addRoutes<From>(routes: Routes<From>, added: readonly FrameRoute<From>[] = []): void {
  for (const [type, take] of added) {
    assert(!routes.has(type), 'one service takes each type of frame');
    routes.set(type, take);
  }
}

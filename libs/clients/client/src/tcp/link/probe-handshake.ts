import type { Address, Cancel } from '@holdfast/io';
import { FramedChannel, type Hello } from '@holdfast/wire';
import { CONNECT_TIMEOUT_MS } from '../../base/limits.ts';
import type { LinkOwner } from './link-owner.ts';

export type ProbeWorld = Pick<LinkOwner<never>, 'clock' | 'kernels' | 'network'>;

/** Finds out whether a handshake succeeds in time, on a connection of its own. Calls `done` once, unless it is cancelled. */
export function probeHandshake(
  world: ProbeWorld,
  address: Address,
  hello: () => Hello,
  done: (isAccepted: boolean) => void,
): Cancel {
  const cancel = (): void => {
    cancelTimer();
    channel.detach()?.destroy();
  };
  const end = (isAccepted: boolean): void => {
    cancel();
    done(isAccepted);
  };
  const fail = (): void => end(false);
  const cancelTimer = world.clock.schedule(CONNECT_TIMEOUT_MS, fail);
  const channel = new FramedChannel(world, world.network.connect(address), {
    hello,
    nextRequestId: () => 1,
    accepted: () => end(true),
    frame: fail,
    rejected: fail,
    onException: fail,
    closed: fail,
  });
  channel.start();
  return cancel;
}

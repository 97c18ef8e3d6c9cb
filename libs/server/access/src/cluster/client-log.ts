import type { ClientObserver } from '@holdfast/client';
import type { Logger } from '@holdfast/telemetry';
import type { ClientCounts } from './client-metrics.ts';

/** Logs and counts the events of a client. The loss of a node is logged once, not for every attempt to reconnect. */
export function logClient(log: Logger, counts: ClientCounts): ClientObserver {
  const lost = new Set<string>();
  return {
    connected(address, node) {
      const level = lost.delete(address) ? 'info' : 'debug';
      log[level]({ address, node }, 'connected to a node');
    },
    disconnected(address, node, reason) {
      // Expected when the client is closed.
      const level = reason.code === 'HF_CANCELLED' || lost.has(address) ? 'debug' : 'warn';
      lost.add(address);
      if (node !== 0) counts.disconnected(reason.code);
      if (node === 0) log[level]({ address, reason: reason.message }, 'cannot connect to a node yet');
      else log[level]({ address, node, reason: reason.message }, 'lost the connection to a node');
    },
    leaderFound(range, node) {
      log.debug({ range, node }, 'found the leader of a range');
    },
    leaderLost(range, node) {
      counts.leadersLost++;
      log.debug({ range, node }, 'lost the leader of a range');
    },
    retried(code) {
      counts.retried(code);
    },
    hedged() {
      counts.hedged++;
    },
    exception(error) {
      log.error({ err: error }, 'an exception met what a node has sent: its connection is given up');
    },
    mapLearned(generation) {
      log.debug({ generation }, 'learned the range map');
    },
  };
}

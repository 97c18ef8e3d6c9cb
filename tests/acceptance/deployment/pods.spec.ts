import { connect } from '@holdfast/client/node';
import { until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { Load } from '../../framework/load.ts';
import { LocalStatefulSet } from './local-stateful-set.ts';

it('scales from one pod to three to five and back under load, survives the loss of pods and volumes, and loses nothing', async () => {
  await using set = await LocalStatefulSet.start(1);
  await using db = await connect(set.target);
  await using load = await Load.start(set.target);
  const members = async (): Promise<readonly number[]> => {
    await db.cluster.settled();
    return (await db.cluster.members()).map(({ id }) => id);
  };
  try {
    await set.scale(3);
    await set.scale(5);
    expect(await members()).toEqual([1, 2, 3, 4, 5]);
    const before = await set.nodeIds();

    // Pods that are no longer wanted leave before they end.
    await set.scale(3);
    expect(await members()).toHaveLength(3);
    expect([set.isRemoved(3), set.isRemoved(4)]).toEqual([true, true]);
    expect(await set.nodeIds()).toEqual(before.slice(0, 3));

    // A restarted pod is the same node; one without its volume is a new one, also if it was the first of all.
    expect(await set.stop(1)).toEqual({ code: 0, signal: null });
    await set.ready();
    expect(await set.nodeIds()).toEqual(before.slice(0, 3));
    await set.lose(0, { volume: true });
    await set.scale(3);
    expect(await set.nodeIds()).toEqual([6, ...before.slice(1, 3)]);

    // A pod that comes back after a scale-down is a new node, too. One that is lost before it can leave is removed.
    await set.scale(4);
    expect(await set.nodeIds()).toEqual([6, ...before.slice(1, 3), 7]);
    await set.lose(3);
    await set.scale(3);
    await until('the lost node is removed', 2 * WAIT_MS_MAX, async () => (await members()).length === 3);

    await load.awaitWrites(100);
    await load.check();
    expect(load.writes).toBeGreaterThan(1000);

    // All pods stop, and come back with their data.
    await set.scale(0);
    await set.scale(3);
    expect(await members()).toHaveLength(3);
    await load.check();
  } catch (error) {
    throw new Error(`${String(error)}\n${set.log.slice(-150).join('\n')}`, { cause: error });
  }
});

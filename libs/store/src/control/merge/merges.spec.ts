import { equalBytes, nodeId, type RangeId, rangeId, utf8 } from '@holdfast/io';
import { createConfState } from '@holdfast/raft';
import { expect, it } from 'vitest';
import { ClosedKeyspaces } from '../../range/state/closed-keyspaces.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import type { Replica } from '../../range/replica.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { Merges } from './merges.ts';
import type { MergeStep } from '../../log/commands/merging.ts';

const key = (name: string): Uint8Array => dataKey(2, utf8(name));

/** A node that leads all its ranges. Their logs are not applied: a test changes their bounds. */
class MergingNode {
  /** Proposed steps, with the range that has each in its log. */
  readonly steps: string[] = [];
  readonly results: string[] = [];
  readonly merges: Merges;
  readonly #replicas = new Map<RangeId, Replica & { descriptor: RangeDescriptor }>();
  /** Ends the search for local keys, of which there are none. */
  readonly #read = Promise.withResolvers<false>();

  constructor() {
    const replicas = this.#replicas;
    const find = (is: (descriptor: RangeDescriptor) => boolean): Replica | undefined =>
      [...replicas.values()].find(({ descriptor }) => is(descriptor));
    const ranges = {
      values: () => replicas.values(),
      get: (id: RangeId) => replicas.get(id),
      at: (start: Uint8Array) => find((one) => equalBytes(one.start, start)),
      findLeftNeighbor: ({ descriptor: { start } }: Replica) => find(({ end }) => equalBytes(end, start)),
      wake: () => undefined,
    };
    const cursor = { next: () => false, load: () => this.#read.promise, close: () => undefined };
    const context = { life: { isOver: false }, settings: { stepRows: 1 }, tree: { iterator: () => cursor } };
    const peers = { roundTripTicks: 0, connected: () => true };
    this.merges = new Merges(context as never, ranges as never, {} as never, {} as never, peers);
  }

  set(id: number, start: string, end: string): void {
    const descriptor: RangeDescriptor = {
      id: rangeId(id),
      start: key(start),
      end: key(end),
      generation: 1,
      conf: createConfState([1, 2, 3].map(nodeId)),
      confRevision: 0,
      closed: ClosedKeyspaces.NONE,
      indexes: [],
      isMergeable: true,
    };
    const known = this.#replicas.get(rangeId(id));
    if (known !== undefined) {
      known.descriptor = descriptor;
      return;
    }
    const proposeStep = (step: MergeStep): void => {
      this.steps.push(`${id}: ${step.kind} ${'right' in step ? step.right : ''}`);
    };
    const replica = {
      id: descriptor.id,
      descriptor,
      raft: { id: 1 },
      isLeader: true,
      applied: { index: 5 },
      proposeStep,
    };
    this.#replicas.set(descriptor.id, replica as never);
  }

  request(id: number): void {
    this.merges.request(this.#replicas.get(rangeId(id))!, ({ kind }) => this.results.push(`${id} ${kind}`));
  }

  /** The first range takes over another one, and the keys up to `end`. */
  absorb(left: number, right: number, end: string): void {
    this.#replicas.delete(rangeId(right));
    this.set(left, 'a', end);
  }

  applied(id: number): void {
    this.merges.stepped(this.#replicas.get(rangeId(id))!);
  }

  async read(): Promise<void> {
    this.#read.resolve(false);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

it('the parts of a divided range are merged one after the other, each once, and all requests are answered', async () => {
  const node = new MergingNode();
  node.set(7, 'a', 'k');
  node.set(8, 'k', 'z');
  node.request(8);
  node.set(8, 'k', 'p');
  node.set(9, 'p', 'z');
  await node.read();
  node.request(9);
  await node.read();
  expect(node.steps.splice(0)).toEqual(['7: begin 8', '8: begin 9']);
  node.absorb(7, 8, 'p');
  node.applied(7);
  for (let tick = 0; tick < 3; tick++) {
    node.merges.tick();
    await node.read();
  }
  expect(node.steps).toEqual(['7: begin 9']);
  node.absorb(7, 9, 'z');
  node.applied(7);
  expect(node.results).toEqual(['9 done', '8 done']);
});

it('no merge begins with a range that has ended while its local keys were counted', async () => {
  const node = new MergingNode();
  node.set(7, 'a', 'k');
  node.set(8, 'k', 'z');
  node.request(8);
  node.absorb(7, 8, 'z');
  await node.read();
  expect([node.steps, node.results]).toEqual([[], ['8 busy']]);
});

import { HoldfastError } from '@holdfast/client';
import { Prng } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import { addWorkers } from '../workloads/mix.ts';
import { accessByKey, type RegisterAccess } from '../workloads/register-access.ts';
import { RegisterWorkload } from '../workloads/register-workload.ts';
import { TestRun } from './test-run.ts';

/** Runs registers on one node, behind an access that behaves otherwise from the heal on. */
async function runWith(afterHeal: (access: RegisterAccess) => Partial<RegisterAccess>): Promise<void> {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const accesses: RegisterAccess[] = [];
  const workload = new RegisterWorkload(cluster.clock, ['key'], (client) => {
    accesses.push(accessByKey(client));
    return accesses.at(-1)!;
  });
  const pace = { thinkMs: 500, deadlineMs: 1_000 };
  addWorkers([workload], 2, [cluster.newClient()], { cluster, random: new Prng(1), pace });
  const run = new TestRun({ cluster, workloads: [workload] });
  await run.start();
  await cluster.pass(2_000);
  Object.assign(accesses[0], afterHeal({ ...accesses[0] }));
  await run.heal();
  await run.check();
}

describe('TestRun', () => {
  it('passes on a correct store', async () => {
    await expect(runWith(() => ({}))).resolves.toBeUndefined();
  });

  it('fails when one worker cannot write after the heal', async () => {
    const refuse = (): Promise<never> => Promise.reject(new HoldfastError('HF_OVERLOADED'));
    await expect(runWith(() => ({ put: refuse, delete: refuse }))).rejects.toThrow(
      'liveness-write: register',
    );
  });

  it('fails when a write is applied although it was reported as not applied', async () => {
    const run = runWith((access) => ({
      put: async (...call) => {
        await access.put(...call);
        throw new HoldfastError('HF_OVERLOADED');
      },
    }));
    await expect(run).rejects.toThrow('linearizable');
  });

  it('fails at an error that no fault explains', async () => {
    const get = (): Promise<never> => Promise.reject(new HoldfastError('HF_BAD_REQUEST'));
    await expect(runWith(() => ({ get }))).rejects.toThrow('unexpected-answer');
  });
});

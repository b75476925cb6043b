/** A service with `--fast-failover` on real kernels, judged by a client that reads and writes on both sides of each fault. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { VolumeTrio } from '../lab/volume-trio.ts';
import { serviceAddress } from '../service-faults/setup.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const timeout = 900_000;

describe('fast failover', { ...skipIf(notHere, needs('debootstrap').unmet), timeout }, () => {
  let trio: VolumeTrio;

  beforeAll(async () => {
    trio = await VolumeTrio.open(await buildDebianPackage());
    await trio.form();
    await trio.addWiki('--fast-failover 3s');
    // Fencing now takes longer than a test, so only the lease can explain a failover.
    await trio.systole('configure property fencing-watchdog-timeout=1000s');
  }, timeout);

  afterAll(() => trio?.[Symbol.asyncDispose]());

  /** Ends the fault once the standby serves. Returns the requests that the old node has answered since then. */
  async function failOver(begin: (node: string) => Promise<unknown>, end: (node: string) => Promise<unknown>) {
    const { lab } = trio.cluster;
    const { active, standby } = await trio.untilRedundant();
    expect(await trio.systole('status')).toMatch(/fast failover$/mu);
    let wasReset = false;
    void lab.machine(active).off.then(() => (wasReset = true));
    const since = Date.now();
    await begin(active);
    const { answered } = await trio.nextWrite(lab.address(standby), since);
    await end(active);
    // It needs no reset if it has stopped the volume before the standby broke the link.
    const isOver = async () => wasReset || (await trio.systole('status')).includes('Survives');
    await until(`${active} is reset or has rejoined`, isOver, 240_000, 2000);
    await lab.power.turn('on', active);
    expect(await trio.untilRedundant()).toMatchObject({ active: standby });
    expect(await trio.lostWrites()).toEqual([]);
    return trio.successes.filter(({ host, asked }) => host === lab.address(active) && asked > answered);
  }

  test('a node that only its clients and DRBD can reach stops serving before the standby begins', async () => {
    const { network } = trio.cluster.lab;
    expect(
      await failOver(
        (node) => network.blockDatagrams(node),
        () => network.unblock(),
      ),
    ).toEqual([]);
  });

  test('a node whose daemon hangs stops serving too, and gives up its address', async () => {
    const signal = (node: string, name: string) =>
      trio.cluster.trySh(node, `systemctl kill --kill-whom=main --signal=${name} systoled`);
    const begin = async (node: string) => {
      await signal(node, 'STOP');
      await trio.cluster.sh(node, `while ip address | grep -q ${serviceAddress}; do sleep 0.5; done`);
    };
    expect(await failOver(begin, (node) => signal(node, 'CONT'))).toEqual([]);
  });

  test('a suspended node completes no write when it resumes', async () => {
    const late = await failOver(
      (node) => trio.guest(node).setSuspended(true),
      (node) => trio.guest(node).setSuspended(false),
    );
    expect(late.filter(({ page }) => page !== undefined)).toEqual([]);
  });
});

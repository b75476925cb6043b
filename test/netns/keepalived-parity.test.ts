/** Under the same faults, keepalived and its imported configuration must put the address on the same machine. */
import { describe, expect, test } from 'vitest';
import { DatagramProbe } from '../lab/datagram-probe.ts';
import { type InstanceOptions, KeepalivedPair, missingKeepalived, pairNodes } from '../lab/keepalived-pair.ts';
import { skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const address = '10.8.0.100';

type Start = (node: string) => Promise<void>;

const setCheck = (pair: KeepalivedPair, node: string, isPassing: boolean): Promise<string> =>
  pair.lab.machine(node).run(isPassing ? 'rm' : 'touch', '/run/broken');

const steps = {
  'n1 loses its link': (pair) => pair.service.cut('n1'),
  'n1 regains its link': (pair) => pair.service.mend('n1'),
  'the check fails on n1': (pair) => setCheck(pair, 'n1', false),
  'the check fails on n2': (pair) => setCheck(pair, 'n2', false),
  'the check recovers on n1': (pair) => setCheck(pair, 'n1', true),
  'the check recovers on n2': (pair) => setCheck(pair, 'n2', true),
  'the network splits': async ({ lab, service }) => {
    await lab.network.block('n1', 'n2');
    await lab.network.block('n2', 'n1');
    await service.block('n1', 'n2');
    await service.block('n2', 'n1');
  },
  // One table holds the rules of both networks.
  'the split heals': ({ lab }) => lab.network.unblock(),
  'n1 loses power': (pair) => pair.powerOff('n1'),
  'n2 loses power': (pair) => pair.powerOff('n2'),
  'n2 boots alone': (pair, start) => pair.switchOn('n2').then(() => start('n2')),
  'n1 boots': (pair, start) => pair.switchOn('n1').then(() => start('n1')),
} satisfies Record<string, (pair: KeepalivedPair, start: Start) => Promise<unknown>>;

interface Case {
  readonly name: string;
  readonly options: Omit<InstanceOptions, 'addresses'>;
  /** The holders after each step, in the order of `steps`. Both managers are held to this list. */
  readonly holders: readonly string[];
}

const tracking = (scriptLine: string, instanceLine: string): Case['options'] => ({
  blocks: `vrrp_script ready {\n script "/usr/bin/test ! -e /run/broken"\n interval 1\n ${scriptLine}\n}`,
  lines: `${instanceLine}\n track_script {\n ready\n }`,
});

const cases: readonly Case[] = [
  {
    name: 'a weighted check, with preemption',
    options: tracking('weight -60', ''),
    holders: ['n2', 'n1', 'n2', 'n1', 'n1', 'n1', 'n1 n2', 'n1', 'n2', '', 'n2', 'n1'],
  },
  {
    name: 'a required check, with nopreempt',
    options: tracking('', 'nopreempt'),
    holders: ['n2', 'n2', 'n2', '', 'n1', 'n1', 'n1 n2', 'n1', 'n2', '', 'n2', 'n2'],
  },
];

/** A step may leave the address where it is, so the holders must persist for longer than a check interval and an election. */
const stableMs = 2500;

async function settledHolders(pair: KeepalivedPair, expected: string): Promise<void> {
  let since = performance.now();
  await pair.lab.until(
    `the address stays on "${expected}"`,
    async () => {
      if ((await pair.holders(address)).join(' ') !== expected) since = performance.now();
      return performance.now() - since > stableMs;
    },
    30_000,
    200,
  );
}

async function runSteps({ options, holders }: Case, manager: 'keepalived' | 'Systole'): Promise<void> {
  await using pair = await KeepalivedPair.open({ addresses: [address], ...options });
  const start: Start = (node) => (manager === 'keepalived' ? pair.startKeepalived(node) : pair.lab.startDaemon(node));
  for (const node of pairNodes) {
    await pair.startKeepalived(node);
    await pair.heldBy(address, 'n1');
  }
  if (manager === 'Systole')
    await pair.lab.systole('n1', 'takeover', 'keepalived', '--watch=0', await pair.startCluster());
  using probe = new DatagramProbe(pair.lab.client, address);
  for (const [index, [name, step]] of Object.entries(steps).entries()) {
    const expected = holders[index] ?? '';
    await step(pair, start);
    const settles = async (): Promise<void> => {
      if (manager === 'Systole' && name === 'n1 boots') await pair.lab.settled(pairNodes);
      await settledHolders(pair, expected);
      if (/^n\d$/u.test(expected)) await probe.answeredBy(expected);
    };
    await expect(settles(), `${manager}, after "${name}"`).resolves.toBeUndefined();
  }
}

describe('keepalived and its import', skipIf(notHere, missingKeepalived), () => {
  test.for(cases)('choose the same machine: $name', { timeout: 300_000 }, async (one) => {
    const results = await Promise.allSettled([runSteps(one, 'keepalived'), runSteps(one, 'Systole')]);
    expect(results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []))).toEqual([]);
  });
});

/** When a cluster does not form, the status and the log name the cause. */
import { describe, expect, test } from 'vitest';
import { Lab, type LabOptions } from '../lab/cluster.ts';
import { skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const nodes = ['n1', 'n2'];

async function withLab(options: Partial<LabOptions>, run: (lab: Lab) => Promise<void>): Promise<void> {
  const lab = await Lab.open({ nodes, quorum: { two_node: true }, ...options });
  try {
    await run(lab);
  } finally {
    await lab.close();
  }
}

const startAll = (lab: Lab): Promise<unknown> => Promise.all(nodes.map((node) => lab.startDaemon(node)));

const reports = (lab: Lab, node: string, pattern: RegExp): Promise<unknown> =>
  lab.until(
    `${node} reports ${pattern}`,
    async () => pattern.test((await lab.trySystole(node, ['status'])).stdout),
    30_000,
    500,
  );

const drop = (lab: Lab, node: string, hook: string, match: string): Promise<unknown> =>
  lab
    .machine(node)
    .run('nft', `table ip fault { chain ${hook} { type filter hook ${hook} priority 0; ${match} drop; }; }`);

async function stop(lab: Lab, node: string): Promise<void> {
  await lab.signalDaemon(node, 'TERM');
  await lab.daemon(node).ended;
}

describe('a cluster that does not form', skipIf(notHere), () => {
  test('names a blocked port on both sides, and its daemons can be stopped', () =>
    withLab({}, async (lab) => {
      await drop(lab, 'n2', 'input', 'udp dport 5405');
      await startAll(lab);
      await reports(lab, 'n1', /Open UDP port 5405 in the firewall of n2/u);
      await reports(lab, 'n2', /no packets from n1.*UDP port 5405.*filters multicast/u);
      expect(await lab.systole('n2', 'quorum', 'status')).toContain('missing: n1');
      await drop(lab, 'n2', 'output', 'udp dport 5405');
      await reports(lab, 'n2', /firewall of n2 blocks outgoing packets to UDP port 5405/u);
      await lab.until('the cause is logged', () => lab.log.some(({ event }) => event === 'network.problem'));
      await stop(lab, 'n2');
      expect((await lab.trySystole('n1', ['quorum', 'proceed'])).stderr).toMatch(/n2.*split brain/u);
    }));

  test('names a different cluster name', () =>
    withLab({ settingsOf: (node) => (node === 'n2' ? { cluster: 'other' } : {}) }, async (lab) => {
      await startAll(lab);
      await reports(lab, 'n1', /n2 \(10.77.0.2\) and n1 have different cluster names/u);
    }));

  test('forms again after a restart without multicast, and warns about it', () =>
    withLab({}, async (lab) => {
      await startAll(lab);
      await lab.settled(nodes);
      for (const node of nodes) await stop(lab, node);
      for (const node of nodes) await drop(lab, node, 'input', 'ip daddr 224.0.0.0/4');
      await startAll(lab);
      await lab.settled(nodes);
      await reports(lab, 'n1', /multicast from n1 does not reach n2/u);
    }));
});

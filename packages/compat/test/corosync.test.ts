/** Corosync's tools. Monitoring parses their layout. */
import { expect, test } from 'vitest';
import type { CommandOutput } from '../src/call/command-context.ts';
import { runAgentCommand } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

const run = (line: string, context = new VirtualContext()): Promise<CommandOutput> => {
  const [program = '', ...argv] = line.split(' ');
  return runAgentCommand({ program, instance: '', argv }, context);
};
const out = async (line: string): Promise<string> => (await run(line)).out.join('\n');

test('corosync-cfgtool shows each link and the nodes that it reaches', async () => {
  expect(await out('corosync-cfgtool -s')).toBe(
    [
      'Local node ID 1, transport knet',
      'LINK ID 0 udp',
      '\taddr\t= 10.0.0.1',
      '\tstatus:',
      '\t\tnodeid:          1:\tlocalhost',
      '\t\tnodeid:          2:\tconnected',
    ].join('\n'),
  );
  expect(await out('corosync-cfgtool -b -s')).toContain('\tstatus\t= n3');
  expect(await out('corosync-cfgtool -n')).toContain(
    'nodeid: 2 reachable\n   LINK: 0 udp (10.0.0.1->10.0.0.2) enabled connected mtu: 1500',
  );
  expect(await out('corosync-cfgtool -a 2')).toBe('10.0.0.2');
  expect(await run('corosync-cfgtool -a 9')).toMatchObject({ code: 1 });
});

test('corosync-quorumtool shows votes and members, and reports quorum in its exit status', async () => {
  const shown = await run('corosync-quorumtool -s');
  expect(shown.code).toBe(0);
  const text = shown.out.join('\n');
  // The patterns of ha_cluster_exporter.
  expect(text).toMatch(/Node ID:\s+1\n[^]*Ring ID:\s+2\.10\n[^]*Quorate:\s+Yes/u);
  expect(text).toMatch(/Expected votes:\s+3\s+Highest expected:\s+3\s+Total votes:\s+3\s+Quorum:\s+2/u);
  expect(text).toMatch(/Membership information\n-+\s+Nodeid\s+Votes\s+Qdevice\s+Name\n/u);
  expect(text).toMatch(/\n +1 +1 +A,V,NMW alpha \(local\)\n +2 +1 +A,V,NMW beta\n +0 +1 +Qdevice$/u);
  expect(await out('corosync-quorumtool -iH')).toContain('0x00000002          1    A,V,NMW 10.0.0.2');

  const alone = Object.assign(new VirtualContext(), { isQuorate: false });
  const lost = await run('corosync-quorumtool', alone);
  expect(lost).toMatchObject({ code: 2, out: expect.arrayContaining(['Quorate:          No']) as string[] });
  expect(lost.out).toContain('Quorum:           2 Activity blocked');
});

test('commands that would change something are refused, with an alternative', async () => {
  expect(await run('corosync-quorumtool -e 2')).toMatchObject({
    code: 1,
    errors: [expect.stringContaining('systole')],
  });
  expect(await run('corosync-cfgtool -k 2')).toMatchObject({ code: 1, errors: [expect.stringContaining('systole')] });
});

test('corosync-cmapctl gets exact keys, and refuses to set one', async () => {
  expect((await run('corosync-cmapctl -g quorum.provider')).out).toEqual([
    'quorum.provider (str) = corosync_votequorum',
  ]);
  expect(await run('corosync-cmapctl -g nodelist')).toMatchObject({ code: 1, out: [] });
  expect(await run('corosync-cmapctl -s totem.cluster_name str other')).toMatchObject({ code: 1, out: [] });
});

test('corosync-cmapctl lists names, ids, addresses and members', async () => {
  expect(await out('corosync-cmapctl nodelist.node.2')).toBe(
    [
      'nodelist.node.2.name (str) = beta',
      'nodelist.node.2.nodeid (u32) = 2',
      'nodelist.node.2.ring0_addr (str) = 10.0.0.2',
    ].join('\n'),
  );
  expect(await out('corosync-cmapctl -b runtime.members')).toContain('runtime.members.2.status (str) = joined');
});

import { chmod, mkdtempDisposable, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { address, notHere, openCluster } from './cluster.ts';
import { makeDisks, pgsqlDisks, prepare, programs, startWriter, wrapperConfiguration } from './postgresql.ts';

const pair = {
  nodes: ['n1', 'n2'],
  quorum: { two_node: true },
  settings: { initial_self_healing: true, timing: { profile: 'wan' } },
};

const application = `
primitive power stonith:fence_netns params socket=POWER
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 op monitor interval=10s
primitive app ocf:trial:flaky params faults=FOLDER meta health-check=http://127.0.0.1:8080/health op monitor interval=1s
group web address app
location home web 500: n1
`;

describe('a self-healing application', skipIf(notHere, needs('python3').unmet), () => {
  test('survives a spurious check, a crash loop and an outage of all nodes without an operator', async () => {
    await using cluster = await openCluster(application, { ...pair, agents: [join(root, 'test', 'netns', 'agents')] });
    const { lab } = cluster;
    expect(await cluster.runsOn('app')).toBe('n1');
    const answers = await cluster.probe();
    const servedBy = (node: string) => lab.until(`${node} serves`, () => answers.at(-1)?.from === node, 60_000);
    const kill = (node: string) => lab.machine(node).run('sh', '-c', 'kill -9 $(cat /run/flaky.pid)');
    const logged = (name: string) => lab.log.filter(({ event }) => event === name);

    await lab.file('blip', '');
    await lab.until('the check is repeated', () => logged('resource.suspect').length > 0);
    await lab.settled(pair.nodes);
    expect(logged('resource.failed')).toEqual([]);

    const dies = await lab.file('dies-n1', '');
    await kill('n1');
    await servedBy('n2');
    await rm(dies);

    const broken = await lab.file('broken', '');
    await kill('n2');
    await lab.until('the status announces a retry', async () =>
      JSON.stringify(await cluster.status()).includes('Next attempt'),
    );
    await lab.file('dies-n2', '');
    await rm(broken);
    await servedBy('n1');
    expect(cluster.watch.overlaps()).toEqual([]);
    expect(logged('fencing.requested')).toEqual([]);
  }, 180_000);
});

const noPostgresql = needs(`${programs}/postgres`, '/usr/lib/ocf/resource.d/heartbeat/pgsql').unmet;

describe('PostgreSQL with rep_mode and self-healing', skipIf(notHere, noPostgresql), () => {
  test('never serves the data of a crashed former primary, even if no other node is left', async () => {
    await using work = await mkdtempDisposable(join(tmpdir(), 'systole-pgsql-'));
    await chmod(work.path, 0o755);
    await makeDisks(pgsqlDisks(work.path));
    await using cluster = await openCluster(wrapperConfiguration, { ...pair, prepare: prepare(work.path) });
    const { lab } = cluster;
    const first = await cluster.runsOn('address');
    const second = first === 'n1' ? 'n2' : 'n1';
    const state = () => lab.trySystole(second, ['node', 'attribute', second, 'show', 'pgsql-data-status']);
    await until(
      'the standby is synchronous',
      async () => (await state()).stdout.includes('STREAMING|SYNC'),
      60_000,
      1000,
    );
    const { more, lost } = await startWriter(cluster);
    await more(20);

    const since = Date.now();
    const results = (pattern: string) =>
      lab.log.filter(({ node, time, msg }) => node === first && time > since && msg.startsWith(pattern));
    await lab.machine(first).run('pkill', '-9', '-x', 'postgres');
    expect(await cluster.runsOn('address', second, first)).toBe(second);
    await more(20);

    await lab.systole(second, '--force', 'node', 'standby', second);
    await lab.until('two retries are refused', () => results(`start of pgsql on ${first} failed`).length >= 2, 90_000);
    await lab.systole(second, 'node', 'online', second);
    expect(await cluster.runsOn('address')).toBe(second);
    await more(20);
    expect(await lost()).toEqual([]);
    expect(results(`start of pgsql on ${first} done`)).toEqual([]);
  }, 480_000);
});

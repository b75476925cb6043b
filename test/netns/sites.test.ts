/**
 * Two clusters and an arbiter that lease a ticket. It can be moved gracefully, and fails over when its site is
 * isolated.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run, until } from '../lab/command.ts';
import { Machine } from '../lab/namespaces.ts';
import { Network } from '../lab/network.ts';
import { labProgram } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster, type TestCluster } from './cluster.ts';

const addresses = { north: '10.79.0.1', south: '10.79.0.2', arbiter: '10.79.0.3' } as const;
type Site = 'north' | 'south';
const other = { north: 'south', south: 'north' } as const;

function openSite(name: Site, key: string): Promise<TestCluster> {
  const text = `
primitive power stonith:fence_netns params socket=POWER pcmk_host_list=${name} op monitor interval=60s
primitive db ocf:systole:dummy op monitor interval=10s op stop timeout=20s
rsc_ticket db-in-T T: db loss-policy=stop
property fencing-enabled=true ticket-auto=T ticket-lease=10s ticket-acquire-after=5s
`;
  const voters = { [other[name]]: [addresses[other[name]]], arbiter: [addresses.arbiter] };
  return openCluster(text, { nodes: [name], settings: { site: { name, voters, key } } });
}

test('sites lease a ticket, and the dependent service runs at only one', skipIf(notHere), async () => {
  const arbiter = new Machine('arbiter');
  const key = join(await run(['mktemp', '-d']).then((folder) => folder.trim()), 'site-key');
  await run([labProgram('systole'), 'site', 'key', key]);
  await using north = await openSite('north', key);
  await using south = await openSite('south', key);
  const clusters = { north, south };
  const between = new Network('eth1', north.lab.network);
  const systole = (site: Site, ...words: readonly string[]) => clusters[site].lab.trySystole(site, words);
  const runsAt = async (site: Site): Promise<boolean> => {
    const status = await clusters[site].lab.status(site);
    return status?.resources.some(({ id, role }) => id === 'db' && role !== 'Stopped') === true;
  };
  const moved = async (to: Site): Promise<void> => {
    const isThere = async (): Promise<boolean> => {
      const [here, elsewhere] = await Promise.all([runsAt(to), runsAt(other[to])]);
      expect(here && elsewhere, 'db runs at both sites').toBe(false);
      return here;
    };
    await north.lab.until(`db runs in ${to}`, isThere, 60_000, 100);
  };
  try {
    await arbiter.boot();
    await between.connect(arbiter, `${addresses.arbiter}/24`);
    for (const site of ['north', 'south'] as const)
      await between.connect(clusters[site].lab.machine(site), `${addresses[site]}/24`);
    const file = join(north.lab.folder, 'arbiter.yaml');
    await writeFile(file, JSON.stringify({ state: 'arbiter', sites: { name: 'arbiter', key } }));
    const said: string[] = [];
    arbiter.start([labProgram('systole-arbiter'), '--config', file], (line) => said.push(line));
    await until('the arbiter is up', () => said.some((line) => line.includes('arbiter.ready')), 60_000);

    expect(await systole('north', 'site', 'ticket', 'grant', 'T')).toMatchObject({ code: 0 });
    await moved('north');
    const refused = await systole('south', 'site', 'ticket', 'grant', 'T');
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('north holds the ticket') as string });

    expect(await systole('north', 'site', 'ticket', 'move', 'T', 'south')).toMatchObject({ code: 0 });
    await moved('south');
    expect((await systole('south', 'site', 'ticket')).stdout).toMatch(
      /T +granted +since .* leased among the sites, expires/,
    );

    const waiting = await systole('north', 'status');
    expect(waiting.stdout).toMatch(/waiting for ticket T/);
    expect(waiting.stdout).not.toContain('nowhere');

    // Maintenance at the holding site may last longer than the lease.
    expect((await systole('south', 'maintenance', 'on')).stderr).toContain('ticket T is pinned to this site');
    expect((await systole('south', '--wait', 'cluster', 'stop')).stderr).toContain('ticket T is pinned to this site');
    await south.lab.daemon('south').ended;
    const isKept = async (): Promise<boolean> =>
      (await systole('north', 'site', 'ticket', 'grant', 'T')).stderr.includes('south has pinned the ticket');
    await north.lab.until('the lease has ended, and the ticket is still refused', isKept, 60_000, 1000);
    expect(await runsAt('north')).toBe(false);
    const restartedAt = south.lab.log.length;
    south.lab.restartDaemon('south');
    const hasLogged = (name: string) => () => south.lab.log.slice(restartedAt).some(({ event }) => event === name);
    await south.lab.until('south has the ticket again', hasLogged('ticket.granted'));
    await south.lab.systole('south', '--wait', 'maintenance', 'off');
    await south.lab.until('the pin is removed', hasLogged('ticket.released'));
    expect(south.lab.log.slice(restartedAt).filter(({ msg }) => msg.startsWith('stop of db'))).toEqual([]);

    await between.cut('south');
    await moved('north');
    await until(
      'south knows',
      async () => /lost: only \d of 3/.test((await systole('south', 'site', 'ticket')).stdout),
      20_000,
    );
  } finally {
    await arbiter.powerOff();
    await run(['rm', '-r', join(key, '..')]);
  }
});

/**
 * Runs Debian's unmodified booth between two clusters and an arbitrator. It moves a ticket, and a site whose boothd has
 * died loses the ticket.
 *
 * All three run on Debian's own kernel, because this booth waits forever for the end of a netlink response on Linux 6.9
 * and later (ClusterLabs/booth, pull request 139). Each boothd reaches its cluster through the daemon's socket.
 */
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { KernelMachine } from '../lab/kernel-machine.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster, type TestCluster } from './cluster.ts';

const reason = notHere ?? needs('/usr/sbin/boothd', '/usr/bin/linux.uml', '/usr/bin/socat').unmet;

const service = `
primitive db ocf:systole:dummy op monitor interval=10s
rsc_ticket db-in-T T: db loss-policy=stop
property fencing-enabled=false
`;

const addresses = { berlin: '10.79.0.1', paris: '10.79.0.2', judge: '10.79.0.3' } as const;
type Place = keyof typeof addresses;
type Site = Exclude<Place, 'judge'>;
const other = { berlin: 'paris', paris: 'berlin' } as const;

/** The shortest timeouts that booth accepts. */
const configuration = `
transport = UDP
port = 9929
site = ${addresses.berlin}
site = ${addresses.paris}
arbitrator = ${addresses.judge}
ticket = "T"
  expire = 10
  acquire-after = 3
  timeout = 1
  retries = 3
  before-acquire-handler = /usr/share/booth/service-runnable db
`;

const helpers = join(root, 'packages', 'ra', 'helpers');
const path = `${helpers}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`;

/** Creates a network between the three, each in its own namespace in the guest. */
const layOut = (folder: string): string => `set -e
modprobe -a veth bridge
ip link add sites type bridge
ip link set sites up
${Object.entries(addresses)
  .map(
    ([place, address]) => `ip netns add ${place}
ip link add to-${place} type veth peer name eth0 netns ${place}
ip link set to-${place} master sites up
ip -n ${place} address add ${address}/24 dev eth0
ip -n ${place} link set eth0 up
ip -n ${place} link set lo up`,
  )
  .join('\n')}
install -d -o hacluster -g haclient /run/booth
chmod 711 ${folder}
for site in berlin paris; do
  until [ -S ${folder}/$site.sock ]; do sleep 0.1; done
  chgrp haclient ${folder}/$site.sock
  chmod 660 ${folder}/$site.sock
done`;

/** The booth daemons, each with its own network namespace and a connection to its cluster's daemon. */
class Booths {
  readonly #guest: KernelMachine;
  readonly #folder: string;
  readonly #configuration: string;
  readonly #said: string[] = [];

  constructor(guest: KernelMachine, folder: string, file: string) {
    this.#guest = guest;
    this.#folder = folder;
    this.#configuration = file;
  }

  async open(): Promise<void> {
    await this.#guest.boot();
    await this.#guest.run('sh', '-c', layOut(this.#folder));
    for (const place of ['berlin', 'paris', 'judge'] as const) this.start(place);
    await this.#until('boothd answers', async () => /ticket: T/.test(await this.ask('berlin', 'list')));
  }

  start(place: Place): void {
    const words = ['boothd', 'daemon', '-S', '-c', this.#configuration, '-l', `/run/booth/${place}.pid`];
    this.#guest.start(this.#within(place, ...words), (line) => this.#said.push(`${place}: ${line}`));
  }

  async kill(place: Place): Promise<void> {
    await this.#guest.run(
      'sh',
      '-c',
      `kill -9 $(sed -n 's/.*booth_pid="*\\([0-9]*\\).*/\\1/p' /run/booth/${place}.pid)`,
    );
  }

  async ask(site: Site, ...words: readonly string[]): Promise<string> {
    return (await this.#guest.tryRun(this.#within(site, 'booth', ...words, '-c', this.#configuration))).stdout;
  }

  async link(site: Site, state: 'up' | 'down'): Promise<void> {
    await this.#guest.run('ip', 'link', 'set', `to-${site}`, state);
  }

  /** Polls until the condition holds. A timeout error includes boothd's output. */
  async #until(...wait: Parameters<typeof until>): Promise<void> {
    try {
      await until(...wait);
    } catch (error) {
      throw new Error(`${String(error)}\n${this.#said.join('\n')}`, { cause: error });
    }
  }

  /** Waits until the service runs at a site, and checks that it never runs at both. */
  async moved(clusters: Readonly<Record<Site, TestCluster>>, to: Site): Promise<void> {
    const runsAt = async (site: Site): Promise<boolean> => {
      const status = await clusters[site].lab.status(site);
      return status?.resources.some(({ id, role }) => id === 'db' && role !== 'Stopped') === true;
    };
    const isThere = async (): Promise<boolean> => {
      const [here, elsewhere] = await Promise.all([runsAt(to), runsAt(other[to])]);
      expect(here && elsewhere, 'db runs at both sites').toBe(false);
      return here;
    };
    await this.#until(`db runs in ${to}`, isThere, 60_000, 100);
  }

  #within(place: Place, ...command: readonly string[]): readonly string[] {
    const variables = [`PATH=${path}`, `SYSTOLE_SOCKET=${join(this.#folder, `${place}.sock`)}`];
    return ['ip', 'netns', 'exec', place, 'env', ...variables, ...command];
  }
}

test(
  'booth moves a ticket between two clusters, and the dependent service runs at only one',
  skipIf(reason),
  async () => {
    const settings = { api: { socket: '/run/systole/systole.sock', group: 'haclient' } };
    await using berlin = await openCluster(service, { nodes: ['berlin'], settings });
    await using paris = await openCluster(service, { nodes: ['paris'], settings });
    const clusters = { berlin, paris };
    const { folder, network } = berlin.lab;
    const sockets = await Promise.all(
      Object.entries(clusters).map(async ([site, { lab }]) => {
        const socket = join(folder, `${site}.sock`);
        await symlink(`/proc/${lab.machine(site).pid}/root/run/systole/systole.sock`, socket);
        return socket;
      }),
    );
    const guest = new KernelMachine('booths', {
      networks: [network],
      folder: join(folder, 'booths'),
      number: 1,
      sockets,
    });
    const booths = new Booths(guest, folder, await berlin.lab.file('booth.conf', configuration));
    try {
      await booths.open();
      await booths.ask('berlin', 'grant', 'T');
      await booths.moved(clusters, 'berlin');
      const shown = /T +granted +since .* for db-in-T +managed by booth, expires/;
      expect(await berlin.lab.systole('berlin', 'site', 'ticket')).toMatch(shown);
      const refused = await berlin.lab.trySystole('berlin', ['site', 'ticket', 'revoke', 'T']);
      expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('booth revoke T') as string });

      await booths.link('berlin', 'down');
      await booths.moved(clusters, 'paris');
      await booths.link('berlin', 'up');

      // Nothing at that site can revoke the ticket any more, so it expires.
      await booths.kill('paris');
      await booths.moved(clusters, 'berlin');

      // boothd runs as this user when it is installed next to the daemon.
      const asUser = ['setpriv', '--reuid=hacluster', '--regid=haclient', '--clear-groups'];
      const read = [...asUser, join(helpers, 'crm_ticket'), '-t', 'T', '-G', 'granted'];
      expect(await berlin.lab.machine('berlin').run(...read)).toBe('true\n');
    } finally {
      await guest.powerOff();
    }
  },
);

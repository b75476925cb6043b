/**
 * Ten rounds of the shipped timer's unit, with apt, on the PostgreSQL examples and nginx. Updates fail, connections drop and nodes
 * die. An operator acts only where the README requires it: with PAF, a fenced node is powered on, and a crashed primary is copied
 * again. Prints the longest outage of each round.
 */
import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import type { StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { run, until } from '../lab/command.ts';
import { longestOutage } from '../lab/outage.ts';
import type { Answer } from '../lab/probe.ts';
import { needs, skipIf } from '../support/needs.ts';
import { read, root } from '../support/repository.ts';
import { notHere } from './cluster.ts';
import { ExampleCluster } from './example-cluster.ts';

const required = needs('nginx', 'ipmi_sim', 'fence_ipmilan', '/usr/lib/ocf/resource.d/heartbeat/pgsqlms');
const psql = 'PGCONNECT_TIMEOUT=5 psql -h 10.77.0.100 -U app -qtAc';
const waitMs = 240_000;
const needsReboot = 'touch /run/reboot-required';

/** The override that the unit's comment recommends. */
const override = [...read('packaging/systole-reboot.service').matchAll(/^# {3}(.*)$/gm)]
  .map(([, line]) => line)
  .join('\n');

/** A package that changes its configuration file in every version, and runs the shared file `hook` when it is configured. */
const buildPackage = `cd "$0"; mkdir -p demo/DEBIAN demo/etc repo
echo "version $1" >demo/etc/demo.conf
echo /etc/demo.conf >demo/DEBIAN/conffiles
printf '#!/bin/sh\\ncd %s; . ./hook\\n' "$0" >demo/DEBIAN/postinst; chmod +x demo/DEBIAN/postinst
printf 'Package: demo\\nVersion: %s\\nArchitecture: all\\nMaintainer: lab\\nDescription: demo\\n' $1 >demo/DEBIAN/control
dpkg-deb --build demo repo/demo.deb; cd repo
{ dpkg-deb --field demo.deb; printf 'Filename: ./demo.deb\\nSize: %s\\nSHA256: %s\\n' $(stat -c %s demo.deb) $(sha256sum <demo.deb | cut -d' ' -f1); } >Packages`;

class Rounds {
  readonly #cluster: ExampleCluster;
  readonly #nodes: readonly string[];
  readonly #shared: string;
  readonly #pages: Answer[] = [];
  readonly #rows: Answer[] = [];
  #version = 0;

  constructor(cluster: ExampleCluster, nodes: readonly string[]) {
    this.#cluster = cluster;
    this.#nodes = nodes;
    this.#shared = cluster.machines.shared;
  }

  onAll(script: string): Promise<readonly string[]> {
    return Promise.all(this.#nodes.map((node) => this.#cluster.sh(node, script)));
  }

  async setUp(section: string): Promise<void> {
    await this.publish(':');
    await this.onAll(`sed -i '1i host app app 10.77.0.0/24 trust' /etc/postgresql/15/main/pg_hba.conf
pg_conftool 15 main set listen_addresses '*'
systemctl disable --now nginx; uname -n >/var/www/html/index.html
systemctl start postgresql@15-main`);
    await this.#cluster.follow(section);
    // With the host's package database, apt would be slow, and might repair the host's packages.
    await this.onAll(`: >/var/lib/dpkg/status; rm -f /etc/apt/apt.conf.d/* /var/lib/dpkg/triggers/[a-zF]*
dpkg -i ${this.#shared}/repo/demo.deb; echo edited >/etc/demo.conf
echo 'deb [trusted=yes] copy:${this.#shared}/repo ./' >/etc/apt/sources.list
mkdir /etc/systemd/system/systole-reboot.service.d
printf '${override}\\nRuntimeDirectory=patching\\n' >/etc/systemd/system/systole-reboot.service.d/override.conf
systemctl daemon-reload`);
    await this.#cluster.sh('n1', 'systole --force --wait script run web-server ip=10.77.0.101 cidr_netmask=24');
    await this.#cluster.sh('client', `${psql} 'CREATE TABLE orders (number INT)'`);
    this.#startClient(this.#pages, 'probe.ts', 'http://10.77.0.101/', '50');
    this.#startClient(this.#rows, 'row-writer.ts', '10.77.0.100', 'app');
    await this.#cluster.expectHealthy();
  }

  #startClient(answers: Answer[], program: string, ...args: readonly string[]): void {
    this.#cluster.lab.client.start([process.execPath, join(root, 'test', 'lab', program), ...args], (line, stream) => {
      if (stream === 'stdout') answers.push(JSON.parse(line) as Answer);
    });
  }

  async publish(hook: string): Promise<void> {
    await writeFile(join(this.#shared, 'hook'), hook);
    await run(['sh', '-ec', buildPackage, this.#shared, String(++this.#version)]);
  }

  /** Publishes an update, and holds the first node in the middle of it while `mishap` runs. */
  async duringUpdate(
    start: () => Promise<unknown>,
    mishap: (node: string) => Promise<unknown>,
    then = ':',
  ): Promise<void> {
    const hold = join(this.#shared, 'hold');
    await writeFile(hold, '');
    await this.publish(
      `if [ -e hold ]; then uname -n >hold; while [ -e hold ]; do echo working; sleep 1; done; ${then}; fi`,
    );
    await start();
    await mishap(
      await until('an update begins', async () => (await readFile(hold, 'utf8')).trim() || undefined, waitMs),
    );
    await rm(hold);
  }

  readonly fireTimers = (): Promise<unknown> =>
    this.onAll('systemctl start --no-block systole-reboot.service; until [ -e /run/patching ]; do sleep 0.02; done');

  async untilServed(): Promise<void> {
    const now = Date.now();
    for (const answers of [this.#pages, this.#rows])
      await until(
        'the clients succeed',
        () => answers.slice(-50).some(({ asked, from }) => asked >= now && from !== undefined),
        waitMs,
      );
  }

  /** Observes from outside, because a process that enters a machine during its shutdown keeps it from rebooting. */
  async #restingStatus(): Promise<StatusReport | undefined> {
    const machines = this.#nodes.map((node) => this.#cluster.lab.machine(node));
    if (machines.some((one) => !one.isOn || existsSync(`/proc/${one.pid}/root/run/patching`))) return undefined;
    const status = (await this.#cluster.lab.status('n1')) as StatusReport | undefined;
    if (status === undefined) return undefined;
    const isInService = status.nodes.every(({ state, standby }) => state === 'online' && standby !== true);
    const isOver = status.procedure === undefined || status.procedure.failure !== undefined;
    return isInService && isOver && status.resources.every(({ nodes }) => nodes.length > 0) ? status : undefined;
  }

  /** Afterwards, every node must be in service and replicate, and `updated` of them must have the newest package. */
  async round(
    name: string,
    work: () => Promise<unknown>,
    updated = this.#nodes.length,
    failure?: RegExp,
  ): Promise<void> {
    const since = Date.now();
    await work();
    const { procedure } = await until(`the round "${name}" ends`, () => this.#restingStatus(), waitMs, 2000);
    expect(procedure?.failure ?? '', name).toMatch(failure ?? /^$/);
    await this.untilServed();
    await this.#cluster.eventually(async () =>
      expect(Number(await this.#cluster.sh('client', `${psql} 'SELECT count(*) FROM pg_stat_replication'`))).toBe(
        this.#nodes.length - 1,
      ),
    );
    const acknowledged = this.#rows.flatMap(({ from }) => from ?? []);
    const stored = new Set(
      (await this.#cluster.machines.sh('client', `${psql} 'SELECT number FROM orders'`)).stdout.split('\n'),
    );
    expect(acknowledged.filter((number) => !stored.has(number))).toEqual([]);
    const installed = await this.onAll("dpkg-query -Wf '${Version} ${db:Status-Status} ' demo; cat /etc/demo.conf");
    expect(
      installed.filter((text) => text === `${this.#version} installed edited`),
      name,
    ).toHaveLength(updated);
    const [page, row] = [this.#pages, this.#rows].map((answers) => longestOutage(answers, since)?.durationMs ?? 0);
    const figures = `${Math.round((Date.now() - since) / 1000)} s; nginx ${page} ms, PostgreSQL ${row} ms; ${acknowledged.length} rows`;
    process.stdout.write(`${this.#nodes.length} nodes: ${name.padEnd(40)} ${figures}\n`);
  }
}

describe('unattended patching', { ...skipIf(notHere, required.unmet), timeout: 2_400_000 }, () => {
  test.for([
    ['a pair', ['n1', 'n2'], 'Set up'],
    ['three nodes with PAF', ['n1', 'n2', 'n3'], 'Set up PAF'],
  ] as const)('of %s loses no row, and leaves no node out of service', async ([, nodes, section]) => {
    await using cluster = await ExampleCluster.open('postgresql', {
      nodes,
      install: { base: '/', firmwareS: 3 },
      timing: 'timing: { profile: wan }',
    });
    const rounds = new Rounds(cluster, nodes);
    const { fireTimers } = rounds;
    const isPaf = nodes.length === 3;
    const update = (hook: string) => (): Promise<unknown> => rounds.publish(hook).then(fireTimers);
    const crash = async (node: string): Promise<void> => {
      await cluster.powerOff(node);
      await rounds.untilServed();
      if (isPaf) await cluster.lab.boot(node);
      await cluster.eventually(() => cluster.sh(node, 'systemctl is-active multi-user.target'));
    };
    const servers = (): Promise<readonly string[]> =>
      rounds.onAll('head -n 3 /var/lib/postgresql/15/main/postmaster.pid');
    await rounds.setUp(section);

    await rounds.round('an update that needs a reboot', update(needsReboot));
    const before = await servers();
    await rounds.round('nothing to install', fireTimers);
    const withoutMirror = (): Promise<unknown> =>
      rounds.publish(':').then(() => rm(join(cluster.machines.shared, 'repo', 'demo.deb')));
    await rounds.round('the download fails', () => withoutMirror().then(fireTimers), 0);
    expect(await servers()).toEqual(before);
    await rounds.round('the update fails', update('exit 1'), 0, /status 100: E: /);
    await rounds.round(
      'the updating node dies',
      () => rounds.duringUpdate(fireTimers, crash),
      0,
      /rebooted unexpectedly/,
    );
    await rounds.round('an update that needs no restart', update(':'));

    const login = `systemd-run -q --unit=login sh -c 'systole node reboot --if-needed --upgrade 2>&1 | cat >/dev/null'`;
    await rounds.round(
      'the connection drops',
      () =>
        rounds.duringUpdate(
          () => cluster.sh('n1', login),
          () => cluster.sh('n1', 'systemctl kill -s KILL login'),
        ),
      1,
    );
    expect(await cluster.sh('n1', 'journalctl -n 30 -t systole-reboot')).toMatch(/working[^]*n1 is back in service/);

    const crashPrimary = async (): Promise<void> => {
      const primary = await cluster.holderOf('address');
      await crash(primary);
      if (isPaf) await cluster.follow('Rejoin a failed primary with PAF', { 'the failed primary': [primary] });
    };
    await rounds.round(
      'the primary dies during an update',
      () => rounds.duringUpdate(fireTimers, crashPrimary, needsReboot),
      nodes.length - 1,
    );
    await rounds.round('the node that died catches up', fireTimers);
    await rounds.round('a stop and a start of the cluster', () => cluster.restart().then(fireTimers));
  });
});

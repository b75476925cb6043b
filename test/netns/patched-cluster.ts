/** Machines with systemd and IPMI that run nginx and, optionally, PostgreSQL under PAF, each with a client that polls every 10 ms. */
import { chmod, readFile, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { expect } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { tryRun, until } from '../lab/command.ts';
import { type InstalledMachines, openInstalledMachines } from '../lab/installed-machines.ts';
import { ManagementBoards } from '../lab/management-boards.ts';
import { longestOutage } from '../lab/outage.ts';
import type { Answer } from '../lab/probe.ts';
import { root } from '../support/repository.ts';
import { address as databaseAddress } from './cluster.ts';
import { withLabAddresses } from './manual-steps.ts';
import { makeDisks, pafDisks, programs } from './postgresql.ts';

const webAddress = '10.77.0.101';

const power = (node: string): string =>
  `primitive power-${node} stonith:fence_ipmilan op monitor interval=60s params ip=10.0.1.${node.slice(1)} username=fence password=secret pcmk_host_list=${node}`;

const web = `
primitive address ocf:systole:vip params ip=${webAddress} cidr_netmask=24 op monitor interval=10s
primitive www systemd:nginx op monitor interval=10s meta standby-files=/etc/nginx standby-check="nginx -t"
group web address www
rsc_defaults resource-stickiness=100
op_defaults timeout=100s`;

/** As in examples/postgresql/paf.crm, with shorter monitor intervals. */
const database = `
primitive pgsqld ocf:heartbeat:pgsqlms params bindir=${programs} pgdata=/var/lib/postgresql/15/main pghost=/run/postgresql \\
    op monitor interval=5s role=Promoted op monitor interval=6s role=Unpromoted
clone database pgsqld meta promotable=true notify=true
primitive primary-address ocf:systole:vip params ip=${databaseAddress} cidr_netmask=24 op monitor interval=10s
colocation address-with-primary inf: primary-address database:Promoted
order demote-then-address-stop Optional: database:demote primary-address:stop symmetrical=false`;

interface Layout {
  /** Two nodes get a witness disk. */
  readonly nodes: readonly string[];
  readonly hasDatabase: boolean;
  /** Runs on each machine before its daemon starts. */
  readonly prepare?: (shared: string) => Promise<string>;
}

export class PatchedCluster implements AsyncDisposable {
  readonly machines: InstalledMachines;
  readonly lab: Lab;
  readonly nodes: readonly string[];
  readonly #boards: ManagementBoards;
  readonly #pages: Answer[] = [];
  readonly #rows: Answer[] = [];

  private constructor(machines: InstalledMachines, nodes: readonly string[]) {
    this.machines = machines;
    this.lab = machines.lab;
    this.nodes = nodes;
    this.#boards = new ManagementBoards(machines.lab);
  }

  static async open(debianPackage: string, layout: Layout): Promise<PatchedCluster> {
    const cluster = new PatchedCluster(await openInstalledMachines(debianPackage, layout.nodes), layout.nodes);
    try {
      await cluster.#setUp(layout);
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  async #setUp({ nodes, hasDatabase, prepare }: Layout): Promise<void> {
    const { shared } = this.machines;
    await this.#boards.open();
    await this.onAll(
      `systemctl disable --now nginx\nuname -n >/var/www/html/index.html\n${(await prepare?.(shared)) ?? ''}`,
    );
    if (hasDatabase) await this.#copyDatabase();
    const [token = ''] =
      /systole1\.\S+/u.exec(
        await this.run('n1', `systole cluster init --name web --address 10.0.0.1 --nodes ${nodes.join()}`),
      ) ?? [];
    for (const node of nodes.slice(1))
      await this.run(node, `systole cluster join ${token} --address 10.0.0.${node.slice(1)}`);
    await this.onAll('systole cluster enable\nsystole cluster start');
    await this.lab.settled(nodes);
    if (nodes.length === 2) {
      await writeFile(join(shared, 'witness'), '');
      await truncate(join(shared, 'witness'), 4 * 1024 * 1024);
      await this.run(
        'n1',
        `systole quorum device add disk ${shared}/witness\nsystoled --config /etc/systole/systole.yaml --make-witness`,
      );
    }
    await writeFile(
      join(shared, 'alert'),
      `#!/bin/sh\necho "$CRM_alert_attribute_name $CRM_alert_attribute_value" >>${shared}/alerts\n`,
      { mode: 0o755 },
    );
    await writeFile(join(shared, 'alerts'), '');
    await this.run('n1', `chmod 666 ${shared}/alerts`);
    const configuration = [...nodes.map(power), web, hasDatabase ? database : '', `alert log ${shared}/alert`];
    await this.run('n1', `systole --wait configure <<'END'\n${configuration.join('\n')}\ncommit\nEND`);
    this.#startClient(this.#pages, 'probe.ts', `http://${webAddress}/`);
    if (hasDatabase) {
      await until(
        'the table is created',
        async () => (await this.#query('CREATE TABLE IF NOT EXISTS orders (number INT)')) !== '',
        120_000,
      );
      this.#startClient(this.#rows, 'row-writer.ts', databaseAddress);
    }
    await this.untilStatus(/Cluster is healthy.\nSurvives the loss of any one node\./);
  }

  async #copyDatabase(): Promise<void> {
    const work = join(this.machines.shared, 'postgresql');
    await chmod(dirname(this.machines.shared), 0o755); // the database user must be able to traverse it
    const disks = pafDisks(work);
    // With one standby, synchronous replication would block all commits while that node reboots.
    const settings = disks.settings.filter((line) => this.nodes.length > 2 || !line.startsWith('synchronous'));
    await makeDisks({ ...disks, settings, nodes: this.nodes }, true);
    await this.onAll(`rm -rf /var/lib/postgresql/15/main
mkdir -p /var/lib/postgresql/15
cp -a ${work}/$(uname -n)/main /var/lib/postgresql/15/main`);
  }

  #startClient(answers: Answer[], program: string, target: string): void {
    this.lab.client.start([process.execPath, join(root, 'test', 'lab', program), target], (line, stream) => {
      if (stream === 'stdout') answers.push(JSON.parse(line) as Answer);
    });
  }

  async #query(text: string): Promise<string> {
    const script = `PGCONNECT_TIMEOUT=2 psql -h ${databaseAddress} -U postgres -tAc '${text}' 2>/dev/null`;
    return (await this.machines.sh('client', script)).stdout.trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#boards.close();
    await this.machines[Symbol.asyncDispose]();
  }

  /** Runs a script that must succeed, and returns its output. */
  async run(node: string, script: string): Promise<string> {
    const { code, stdout } = await this.machines.sh(node, withLabAddresses(script));
    expect(code, `${node}: ${script}\n${stdout}`).toBe(0);
    return stdout;
  }

  onAll(script: string): Promise<readonly string[]> {
    return Promise.all(this.nodes.map((node) => this.run(node, script)));
  }

  bootIds(): Promise<readonly string[]> {
    return this.onAll('cat /proc/sys/kernel/random/boot_id');
  }

  sharedFile(name: string): Promise<string> {
    return readFile(join(this.machines.shared, name), 'utf8');
  }

  /** Returns the first status of any running node that matches. */
  async untilStatus(pattern: RegExp, timeoutMs = 90_000): Promise<string> {
    let [status, attempt] = ['', 0];
    const matches = async (): Promise<boolean> => {
      const node = this.nodes[attempt++ % this.nodes.length] ?? '';
      if (!this.lab.machine(node).isOn) return false;
      // Asks from outside, because a process that enters a machine during its shutdown keeps it from rebooting.
      const socket = `/proc/${this.lab.machine(node).pid}/root/run/systole/systole.sock`;
      status = (await tryRun([join(root, 'dist', 'bin', 'systole'), '--socket', socket, 'status', 'full'])).stdout;
      return pattern.test(status);
    };
    await this.lab.until(`the status matches ${pattern}`, matches, timeoutMs, 2000).catch((error: unknown) => {
      throw new Error(`the last status was:\n${status}`, { cause: error });
    });
    return status;
  }

  /** The node that runs a resource. */
  async hostOf(resource: string): Promise<string> {
    return (await this.lab.status('n1'))?.resources.find(({ id }) => id === resource)?.nodes[0] ?? '';
  }

  /** Runs a step, prints the longest interruptions, and checks that no node was fenced and no row was lost. */
  async measure(name: string, work: () => Promise<unknown>): Promise<{ readonly refusedPages: number }> {
    const since = Date.now();
    await work();
    const end = Date.now();
    const clients = [this.#pages, ...(this.#rows.length === 0 ? [] : [this.#rows])];
    for (const answers of clients)
      await until(
        'the clients succeed',
        () => answers.findLast(({ asked, from }) => asked >= end && from !== undefined),
        60_000,
      );
    const [page, row] = clients.map((answers) => longestOutage(answers, since)?.durationMs ?? 0);
    process.stdout.write(
      `${name.padEnd(48)} ${Math.round((end - since) / 1000)} s; nginx ${page} ms${row === undefined ? '' : `, PostgreSQL ${row} ms`}\n`,
    );
    expect(this.lab.power.log.filter(({ command }) => command !== 'status')).toEqual([]);
    const acknowledged = this.#rows.flatMap(({ from }) => from ?? []);
    const stored = new Set(
      acknowledged.length === 0 ? [] : (await this.#query('SELECT number FROM orders')).split('\n'),
    );
    expect(acknowledged.filter((number) => !stored.has(number))).toEqual([]);
    return { refusedPages: this.#pages.filter(({ asked, isRefused }) => asked >= since && isRefused).length };
  }
}

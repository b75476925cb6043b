/**
 * A cluster with watchdog fencing and a wiki on a replicated volume. n1 and n2 are guest kernels with the data, and n3 has the third
 * vote. A client uses the floating address and both nodes' own addresses, so it sees both sides of a partition.
 */
import { join } from 'node:path';
import process from 'node:process';
import { serviceAddress } from '../service-faults/setup.ts';
import { createDatabase, server } from '../service-faults/setups/volume.ts';
import { until } from './command.ts';
import { debianRoot } from './debian-roots.ts';
import { labPackages } from './installed-kernel-machines.ts';
import { KernelMachine } from './kernel-machine.ts';
import { SystemdCluster } from './systemd-cluster.ts';
import { armWatchdog, makeWatchdog, watchdogDevice } from './watchdog.ts';
import type { Success } from './wiki-client.ts';

export const guestHeartbeatTimeout = '3s';
/** What `cluster init` chooses for a virtual machine. */
export const watchdogTimeoutS = 15;
export const dataNodes = ['n1', 'n2'] as const;
const packages = ['drbd-utils', 'python3', 'sqlite3', 'curl', 'e2fsprogs', 'busybox-static'];
/** Long enough for a guest kernel to boot and resynchronize on a busy host. */
const recoveryMs = 400_000;

export class VolumeTrio implements AsyncDisposable {
  readonly cluster: SystemdCluster;
  readonly successes: Success[] = [];

  private constructor(cluster: SystemdCluster) {
    this.cluster = cluster;
  }

  /** `more` has further Debian packages. */
  static async open(debianPackage: string, ...more: readonly (readonly string[])[]): Promise<VolumeTrio> {
    const root = await debianRoot(labPackages, packages, ...more);
    const options = { disk: 'local', only: dataNodes } as const;
    return new VolumeTrio(await SystemdCluster.openWithKernels(debianPackage, root, options, [...dataNodes, 'n3']));
  }

  systole(command: string): Promise<string> {
    return this.cluster.sh('n3', `systole ${command}`);
  }

  guest(node: string): KernelMachine {
    const machine = this.cluster.lab.machine(node);
    if (!(machine instanceof KernelMachine)) throw new Error(`${node} has no kernel of its own`);
    return machine;
  }

  /** n3 has no kernel of its own. */
  async addSimulatedWatchdog(): Promise<void> {
    const { cluster } = this;
    await cluster.sh('n3', `${makeWatchdog(watchdogTimeoutS)} true`);
    armWatchdog(cluster.lab.machine('n3'), watchdogTimeoutS, () => void cluster.lab.powerOff('n3'));
  }

  /** Forms the cluster with the timeouts for virtual machines, and with a heartbeat timeout that a booting guest can meet. */
  async form(): Promise<void> {
    const { cluster } = this;
    await this.addSimulatedWatchdog();
    const created = await this.systole(
      `cluster init --name lab --address ${cluster.lab.address('n3')} --watchdog --watchdog-device ${watchdogDevice} --fencing-grace 15s`,
    );
    await this.systole('net set timing.suspect_max 8s');
    await this.systole(`net set timing.suspect ${guestHeartbeatTimeout}`);
    for (const node of dataNodes) {
      await this.guest(node).raisePriority();
      const token = /systole-join1\.\S+/u.exec(created)?.[0];
      await cluster.sh(node, `systole cluster join ${token} --watchdog-device /dev/watchdog1`);
    }
  }

  /** Installs the application on the data nodes, and its database on n1. */
  async installWiki(): Promise<void> {
    const { cluster } = this;
    for (const node of dataNodes)
      await cluster.sh(node, `cat >/opt/wiki.py <<'END'${server}END\necho 8080 >/etc/wiki.conf; mkdir /var/lib/wiki`);
    await cluster.sh('n1', createDatabase);
  }

  async addWiki(options = '', disk = '/dev/ubdb'): Promise<void> {
    await this.installWiki();
    await this.systole(
      `service add wiki --command '/usr/bin/python3 /opt/wiki.py' --ip ${serviceAddress} --check http://localhost:8080/ ` +
        `--data /var/lib/wiki --disk n1=${disk} --disk n2=${disk} ${options}`,
    );
    for (const node of dataNodes) await this.cluster.sh(node, 'sync');
    this.startClient();
  }

  startClient(): void {
    const { cluster } = this;
    const hosts = [serviceAddress, ...dataNodes.map((node) => cluster.lab.address(node))];
    cluster.lab.client.start([process.execPath, join(import.meta.dirname, 'wiki-client.ts'), ...hosts], (line) =>
      this.successes.push(JSON.parse(line) as Success),
    );
  }

  /** Waits until both copies are in sync and the client is served. */
  async untilRedundant(): Promise<{ readonly active: string; readonly standby: string }> {
    const healthyOn = async (): Promise<string | undefined> =>
      /Survives[^]*wiki +healthy +runs on (n\d)/u.exec((await this.cluster.trySh('n3', 'systole status')).stdout)?.[1];
    const active = await until('both copies are in sync', healthyOn, recoveryMs, 3000);
    await this.nextWrite(serviceAddress, Date.now());
    return { active, standby: active === 'n1' ? 'n2' : 'n1' };
  }

  nextWrite(host: string, since: number): Promise<Success> {
    const find = (): Success | undefined =>
      this.successes.find((one) => one.host === host && one.page !== undefined && one.asked > since);
    return until(`${host} accepts a write`, find, recoveryMs, 200);
  }

  /** The acknowledged writes that the service does not have. */
  async lostWrites(): Promise<readonly string[]> {
    const written = this.successes.flatMap(({ page }) => page ?? []);
    const stored = new Set(
      (await this.cluster.sh('client', `curl -fsm 60 http://${serviceAddress}:8080/pages`)).split(' '),
    );
    return written.filter((page) => !stored.has(page));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster[Symbol.asyncDispose]();
  }
}

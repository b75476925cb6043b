/** Debian's Pacemaker, Corosync and sbd on machines with systemd. Systole is installed too, but only translates `crm configure` text. */
import { until } from '../../lab/command.ts';
import type { InstalledMachines } from '../../lab/installed-machines.ts';
import { missingPacemaker, PacemakerCluster } from '../../lab/pacemaker.ts';
import { SystemdMachine } from '../../lab/systemd-machine.ts';
import { watchdogDevice } from '../../lab/watchdog.ts';

/** Fencing by sbd without a shared disk. */
export interface Watchdog {
  readonly timeoutS: number;
  /** Called after each boot. Makes the node's watchdog available, and returns its device. */
  readonly attach: (node: string) => Promise<string>;
}

/** Enough for a guest kernel on a busy host. */
const waitMs = 300_000;

/** Pacemaker runs fewer actions concurrently when the load average is high, and that of a lab machine is the host's. */
const unthrottled = 'load-threshold=100000%';

/** The units are not enabled, so a node that has booted waits for `rejoin`. */
const reset = `systemctl stop pacemaker corosync
rm -rf /var/lib/pacemaker/cib/* /var/lib/corosync/* /etc/init.d/{corosync,pacemaker,sbd}
rm -rf /etc/systemd/system/{corosync,pacemaker}.service.requires /etc/systemd/system/*.wants/{corosync,pacemaker}.service
systemctl daemon-reload
systemctl reset-failed`;

/** `-T`, because the timeout of the lab's simulated watchdog cannot be set. */
const enableSbd = (device: string, timeoutS: number): string => `cat >>/etc/default/sbd <<'END'
SBD_WATCHDOG_DEV=${device}
SBD_WATCHDOG_TIMEOUT=${timeoutS}
SBD_OPTS=${device === watchdogDevice ? '-T' : ''}
END
systemctl enable sbd`;

export class SystemdPacemaker {
  readonly #machines: InstalledMachines;
  readonly #cluster: PacemakerCluster;
  readonly #watchdog: Watchdog | undefined;

  constructor(machines: InstalledMachines, watchdog?: Watchdog) {
    if (missingPacemaker !== undefined) throw new Error(missingPacemaker);
    this.#machines = machines;
    this.#cluster = new PacemakerCluster(machines.lab);
    this.#watchdog = watchdog;
  }

  get #nodes(): readonly string[] {
    return this.#machines.lab.nodes;
  }

  async #sh(node: string, script: string): Promise<string> {
    const { code, stdout } = await this.#machines.sh(node, script);
    if (code !== 0) throw new Error(`on ${node}, exit status ${code}: ${script}\n${stdout}`);
    return stdout;
  }

  /** Runs one of Pacemaker's tools on the last node that is on. Where only some nodes are guest kernels, that one is fast. */
  tool(script: string): Promise<string> {
    return this.#sh(this.#nodes.findLast((node) => this.#machines.lab.machine(node).isOn) ?? '', script);
  }

  /** Forms a cluster of all machines, with Corosync's default timeouts. Fencing is enabled only with a watchdog. */
  async start(): Promise<void> {
    const watchdog = this.#watchdog;
    await Promise.all(
      this.#nodes.map(async (node) => {
        await this.#sh(node, reset);
        if (watchdog !== undefined) await this.#sh(node, enableSbd(await watchdog.attach(node), watchdog.timeoutS));
      }),
    );
    await this.#cluster.start('lab', this.#nodes.length === 2);
    // Pacemaker's manual recommends twice the watchdog's timeout.
    const fencing =
      watchdog === undefined
        ? 'stonith-enabled=false'
        : `stonith-enabled=true stonith-watchdog-timeout=${2 * watchdog.timeoutS}s`;
    await this.load(`property ${fencing} ${unthrottled}`);
  }

  /** Adds `crm configure` text, and waits until the cluster has applied it. */
  async load(text: string): Promise<void> {
    await this.tool(`cat >/root/update.crm <<'END'\n${text}\nEND
cibadmin --query >/root/cib.xml
CIB_file=/root/cib.xml systole configure load update /root/update.crm
cibadmin --replace --scope configuration --xml-file /root/cib.xml`);
    await this.idle();
  }

  idle(): Promise<void> {
    return this.#cluster.idle();
  }

  async setStandby(node: string, isStandby: boolean): Promise<void> {
    await this.tool(`crm_attribute --node ${node} --name standby --update ${isStandby ? 'on' : 'off'}`);
    await this.idle();
  }

  /** Sets Corosync's token timeout for any number of nodes, or restores its default. */
  async setTokenTimeout(ms: number | undefined): Promise<void> {
    const add = ms === undefined ? '' : String.raw`; /^totem/a token: ${ms}\ntoken_coefficient: 0`;
    for (const node of this.#nodes) await this.#sh(node, `sed -i '/^token/d${add}' /etc/corosync/corosync.conf`);
    await this.tool('corosync-cfgtool -R');
    const wanted = ms ?? 3000 + 650 * Math.max(0, this.#nodes.length - 2);
    await this.until(`corosync-cmapctl -g runtime.config.totem.token | grep -w ${wanted}`);
  }

  /** Powers the machine on, unless it is on already, and waits until it has booted. */
  async boot(node: string): Promise<void> {
    const { lab } = this.#machines;
    const machine = lab.machine(node);
    if (!machine.isOn) await lab.switchOn(node);
    if (machine instanceof SystemdMachine) await machine.hasBooted();
  }

  /** Boots a node that has lost power, and waits until it is a member and the cluster is idle. */
  async rejoin(node: string): Promise<void> {
    await this.boot(node);
    await this.#watchdog?.attach(node);
    await this.#cluster.startNode(node);
    await this.until(`crm_mon --output-as=xml | grep '<node name="${node}" .*online="true".*pending="false"'`);
    await this.idle();
  }

  /** Repeats a script as `tool` does, until it succeeds. A timeout's message includes the cluster's status. */
  async until(script: string): Promise<void> {
    const succeeds = async (): Promise<boolean> => (await this.tool(`{ ${script}\n} >/dev/null || echo no`)) === '';
    try {
      await until(`${script} succeeds`, succeeds, waitMs, 1000);
    } catch (error) {
      const status = await this.tool('crm_mon --one-shot --inactive --show-node-attributes || :');
      throw new Error(`${(error as Error).message}\n${status}`, { cause: error });
    }
  }

  /** Waits until a resource that is not a clone runs, and returns its node. */
  async nodeOf(resource: string): Promise<string> {
    const locate = `crm_resource --resource ${resource} --locate --quiet 2>/dev/null | grep .`;
    await this.until(locate);
    return (await this.tool(locate)).trim();
  }

  /** The journals of the nodes that are on, in the order of time. Each line begins with its Unix time. */
  async journal(since: number): Promise<readonly string[]> {
    const nodes = this.#nodes.filter((node) => this.#machines.lab.machine(node).isOn);
    const command = `journalctl -q -o short-unix --since @${Math.floor(since / 1000)}`;
    const texts = await Promise.all(nodes.map((node) => this.#sh(node, command)));
    return texts.flatMap((text) => text.trim().split('\n')).toSorted();
  }
}

/** A floating IP address in the lab's network. */
export const ipAddress = (id: string, ip: string): string =>
  `primitive ${id} ocf:heartbeat:IPaddr2 params ip=${ip} cidr_netmask=24 op monitor interval=10s timeout=20s`;

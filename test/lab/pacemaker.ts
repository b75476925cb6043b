/**
 * Runs Debian's Pacemaker and Corosync on lab machines, for migration tests. Their files are private to each machine
 * and are erased when it loses power.
 */
import { join } from 'node:path';
import { needs } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import type { Lab } from './cluster.ts';
import { until } from './command.ts';
import { labPrograms } from './programs.ts';

const theirs = ['/usr/sbin/corosync', '/usr/sbin/pacemakerd', '/usr/sbin/cibadmin', '/usr/sbin/crm_simulate'];

/** The first of Pacemaker's programs that is not installed. */
export const missingPacemaker: string | undefined = needs(...theirs).unmet;

const log = '/var/log/pacemaker/pacemaker.log';
/** The directory of Systole's programs, the same as on other lab nodes. */
export const programs = labPrograms();
const systoled = `PATH=${programs}:$PATH exec systoled --config /etc/systole/systole.yaml`;

/** The command that each unit runs, by unit name. */
const units: Readonly<Record<string, string>> = {
  corosync: 'exec corosync -f',
  pacemaker: `PCMK_logfacility=none PCMK_logfile=${log} exec pacemakerd`,
  systoled,
};

const unit = (name: string, command: string): readonly string[] => [
  `mkdir -p /run/units/${name}`,
  `printf '#!/bin/sh\\n%s\\n' '${command}' >/run/units/${name}/command`,
  `chmod +x /run/units/${name}/command`,
];

/** Mounts an overlay, so that changes to a directory are private to the machine. */
const ownCopy = (folder: string, name: string): readonly string[] => [
  `mkdir -p /run/own/${name}/upper /run/own/${name}/work`,
  `mount -t overlay -o lowerdir=${folder},upperdir=/run/own/${name}/upper,workdir=/run/own/${name}/work overlay ${folder}`,
];

/** Boot commands for Pacemaker. `agents` is a directory of additional OCF providers. */
export const preparePacemaker = (agents?: string): string =>
  [
    ...ownCopy('/etc', 'etc'),
    ...ownCopy('/var/lib', 'lib'),
    ...ownCopy('/var/log', 'log'),
    ...ownCopy('/usr/sbin', 'sbin'),
    ...(agents === undefined
      ? []
      : [`mount -t overlay -o lowerdir=${agents}:/usr/lib/ocf/resource.d overlay /usr/lib/ocf/resource.d`]),
    installPacemaker(),
    '',
  ].join(' && ');

/** The boot commands for a machine that already has private files. */
export const installPacemaker = (): string =>
  [
    // Pacemaker looks for fence agents in /usr/sbin. A wrapper is needed because the agent finds its files relative to
    // its own path.
    `printf '#!/bin/sh\\nexec %s "$@"\\n' ${join(root, 'packages', 'stonith', 'agents', 'fence_netns')} >/usr/sbin/fence_netns`,
    'chmod +x /usr/sbin/fence_netns',
    'rm -rf /var/lib/pacemaker /var/lib/corosync/* /etc/corosync/* /etc/systole /var/lib/systole',
    'mount -t tmpfs -o mode=1777 tmpfs /dev/shm',
    'install -d -o hacluster -g haclient -m 750 /run/crm /var/lib/pacemaker /var/lib/pacemaker/cib /var/lib/pacemaker/pengine',
    'install -d -o hacluster -g haclient -m 750 /var/lib/pacemaker/cores /var/lib/pacemaker/blackbox',
    `mount --bind ${join(root, 'test', 'lab', 'guest', 'systemctl')} /usr/bin/systemctl`,
    ...Object.entries(units).flatMap(([name, command]) => unit(name, command)),
    'systemctl enable corosync pacemaker',
  ].join(' && ');

export const corosyncConf = (lab: Lab, cluster = 'shop', isTwoNode = false): string => {
  const nodes = lab.nodes.map(
    (name, index) => `  node {\n    name: ${name}\n    nodeid: ${index + 1}\n    ring0_addr: ${lab.address(name)}\n  }`,
  );
  return `totem {
  version: 2
  cluster_name: ${cluster}
  transport: knet
  crypto_cipher: none
  crypto_hash: none
}
nodelist {
${nodes.join('\n')}
}
quorum {
  provider: corosync_votequorum${isTwoNode ? '\n  two_node: 1' : ''}
}
logging {
  to_stderr: no
  to_syslog: no
  to_logfile: yes
  logfile: /var/log/corosync/corosync.log
}
`;
};

/**
 * How long Pacemaker's nodes wait for each other before electing a DC. The default of 20 s applies unless the initial
 * CIB sets it.
 */
export const deadtime = { 'dc-deadtime': '3s' };

export const firstCib = `<cib admin_epoch="0" epoch="1" num_updates="0" validate-with="pacemaker-3.8"><configuration>
<crm_config><cluster_property_set id="options"><nvpair id="options-dc-deadtime" name="dc-deadtime" value="${deadtime['dc-deadtime']}"/></cluster_property_set></crm_config>
<nodes/><resources/><constraints/></configuration><status/></cib>
`;

export class PacemakerCluster {
  readonly #lab: Lab;

  constructor(lab: Lab) {
    this.#lab = lab;
  }

  get #nodes(): readonly string[] {
    return this.#lab.nodes;
  }

  /** Starts Pacemaker on all machines, and resolves when all are online. */
  async start(cluster?: string, isTwoNode = false): Promise<void> {
    const text = corosyncConf(this.#lab, cluster, isTwoNode);
    await Promise.all(this.#nodes.map((node) => this.#startOn(node, text)));
    const [first = ''] = this.#nodes;
    await until(
      'all nodes are online in Pacemaker',
      async () => {
        const xml = await this.run(first, 'crm_mon', '--output-as=xml');
        const online = xml.match(/<node [^>]*online="true"[^>]*pending="false"/gu) ?? [];
        return online.length === this.#nodes.length;
      },
      120_000,
      500,
    );
  }

  async #startOn(node: string, conf: string): Promise<void> {
    const machine = this.#lab.machine(node);
    await machine.tryRun(['tee', '/etc/corosync/corosync.conf'], { input: conf });
    const cib = '/var/lib/pacemaker/cib/cib.xml';
    await machine.tryRun(['tee', cib], { input: firstCib });
    await machine.run('chown', 'hacluster:haclient', cib);
    await this.startNode(node);
  }

  /** Starts Corosync and Pacemaker on one machine, with its existing files. */
  async startNode(node: string): Promise<void> {
    const machine = this.#lab.machine(node);
    await machine.run('systemctl', 'start', 'corosync');
    const isUp = async (): Promise<boolean> =>
      (await machine.tryRun(['corosync-cmapctl', '-g', 'totem.version'])).code === 0;
    await until(`Corosync runs on ${node}`, isUp, 60_000, 200);
    await machine.run('systemctl', 'start', 'pacemaker');
  }

  /** Stops both on the given machines, Pacemaker first so that it keeps quorum until it has finished. */
  async stop(nodes = this.#nodes): Promise<void> {
    for (const name of ['pacemaker', 'corosync']) {
      await Promise.all(
        nodes.map(async (node) => {
          const machine = this.#lab.machine(node);
          await machine.run('systemctl', 'stop', name);
          const hasEnded = async (): Promise<boolean> =>
            (await machine.tryRun(['systemctl', 'is-active', name])).stdout.trim() === 'inactive';
          await until(`${name} has exited on ${node}`, hasEnded, 60_000, 100);
        }),
      );
    }
  }

  /** Runs one of Pacemaker's programs on a node. */
  async run(node: string, ...command: readonly string[]): Promise<string> {
    return (await this.#lab.machine(node).tryRun(command)).stdout;
  }

  /** Replaces configuration sections with XML, and waits until the cluster has applied them. */
  async configure(sections: Readonly<Record<string, string>>): Promise<void> {
    const [first = ''] = this.#nodes;
    for (const [section, xml] of Object.entries(sections)) {
      const words = [
        'cibadmin',
        '--replace',
        '--scope',
        section,
        '--xml-file',
        await this.#lab.file('section.xml', xml),
      ];
      await this.#lab.machine(first).run(...words);
    }
    await this.idle();
  }

  /** Waits until all controllers are idle. */
  async idle(): Promise<void> {
    const [first = ''] = this.#nodes;
    const wait = ['crm_resource', '--wait', '--timeout=100'];
    const isIdle = async (): Promise<boolean> =>
      (await this.#lab.machine(first).tryRun(wait, { timeoutMs: 110_000 })).code === 0;
    await until('Pacemaker is idle', isIdle, 300_000, 500);
  }
}

/** Runs Debian's Corosync on lab machines. */
import { needs } from '../support/needs.ts';
import type { Lab } from './cluster.ts';
import { until } from './command.ts';

const programs = ['/usr/sbin/corosync', '/usr/sbin/corosync-cfgtool'];

/** The first of Corosync's programs that is not installed. */
export const missingCorosync: string | undefined = needs(...programs).unmet;

/** Boot commands that give each machine private Corosync directories, which are erased when it loses power. */
export const prepareCorosync = [
  ...['/dev/shm', '/etc/corosync', '/var/lib/corosync'].map((folder) => `mount -t tmpfs -o mode=1777 tmpfs ${folder}`),
  '',
].join(' && ');

const configuration = (lab: Lab, totem: Readonly<Record<string, number>>): string => {
  const nodes = lab.nodes.map(
    (name, index) => `  node {\n    name: ${name}\n    nodeid: ${index + 1}\n    ring0_addr: ${lab.address(name)}\n  }`,
  );
  const more = Object.entries(totem).map(([name, value]) => `  ${name}: ${value}\n`);
  return `totem {
  version: 2
  cluster_name: lab
  transport: knet
  crypto_cipher: none
  crypto_hash: none
${more.join('')}}
nodelist {
${nodes.join('\n')}
}
quorum {
  provider: corosync_votequorum
}
logging {
  to_stderr: no
  to_syslog: no
  to_logfile: yes
  logfile: /run/corosync.log
}
`;
};

/**
 * Starts Corosync on a machine, and resolves when it responds. `totem` is appended to that section of its
 * configuration.
 */
export async function startCorosync(
  lab: Lab,
  node: string,
  totem: Readonly<Record<string, number>> = {},
): Promise<void> {
  const machine = lab.machine(node);
  await machine.tryRun(['tee', '/etc/corosync/corosync.conf'], { input: configuration(lab, totem) });
  machine.start(['corosync', '-f'], () => undefined);
  const isUp = async (): Promise<boolean> =>
    (await machine.tryRun(['corosync-cmapctl', '-g', 'totem.version'])).code === 0;
  await until(`Corosync runs on ${node}`, isUp, 30_000, 100);
}

/** Sends a signal to Corosync on one machine. */
export async function signalCorosync(lab: Lab, node: string, signal: string): Promise<void> {
  await lab.machine(node).run('sh', '-c', `kill -${signal} $(cat /run/corosync.pid)`);
}

/** A common interface to Systole and Pacemaker, so that a benchmark treats both alike. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../support/repository.ts';
import type { Lab } from './cluster.ts';
import { run } from './command.ts';
import { firstCib, missingPacemaker, PacemakerCluster, preparePacemaker } from './pacemaker.ts';

interface Parameter {
  readonly resource: string;
  readonly name: string;
  readonly value: string;
}

export interface Manager {
  readonly name: string;
  /** The manager's agent for floating IP addresses. */
  readonly addressAgent: string;
  /** Matches the command lines of the manager's own processes. */
  readonly processes: RegExp;
  /** Starts the manager on all machines, and resolves when they have formed a cluster. */
  start(lab: Lab): Promise<void>;
  /** Loads `crm configure` text, and resolves when the cluster has applied it. */
  load(lab: Lab, text: string): Promise<void>;
  /** The name of the DC. */
  dc(lab: Lab): Promise<string>;
  /** Changes a resource's parameter from the given node, and waits until the cluster is idle. */
  setParameter(lab: Lab, node: string, parameter: Parameter): Promise<void>;
  /** Powers on a fenced machine, and resolves when all nodes are online and the cluster is idle. */
  bringBack(lab: Lab, node: string): Promise<void>;
}

/** Enough to probe and start thousands of resources. */
const loadTimeoutMs = 600_000;

const nodesOf = (lab: Lab): readonly string[] => [...lab.machines.keys()];

export const systole: Manager = {
  name: 'Systole',
  addressAgent: 'ocf:systole:vip',
  processes: /systoled|answers-process/u,
  start: async (lab) => {
    await Promise.all(nodesOf(lab).map((node) => lab.startDaemon(node)));
    await lab.settled(nodesOf(lab));
  },
  load: async (lab, text) => {
    const [first = ''] = nodesOf(lab);
    await lab.systole(first, 'configure', 'load', 'update', await lab.file('cluster.crm', text));
    await lab.settled(nodesOf(lab), loadTimeoutMs);
  },
  dc: async (lab) => (await lab.settled(nodesOf(lab))).dc ?? '',
  setParameter: async (lab, node, { resource, name, value }) => {
    await lab.systole(node, '--wait', 'resource', 'param', resource, 'set', name, value);
  },
  bringBack: async (lab, node) => {
    // Clear flap damping, which the benchmark's repeated failures would trigger.
    for (const other of nodesOf(lab)) if (other !== node) await lab.trySystole(other, ['node', 'readmit', node]);
    await lab.boot(node);
    await lab.settled(nodesOf(lab));
  },
};

const pacemaker: Manager = {
  name: 'Pacemaker',
  addressAgent: 'ocf:heartbeat:IPaddr2',
  processes: /corosync|pacemaker/u,
  start: (lab) => new PacemakerCluster(lab).start(),
  load: async (lab, text) => {
    const cib = await lab.file('cluster.xml', firstCib);
    const shell = join(root, 'node_modules', '.bin', 'systole');
    await run(['env', `CIB_file=${cib}`, shell, 'configure', 'load', 'update', await lab.file('cluster.crm', text)]);
    const sections = (await readFile(cib, 'utf8')).matchAll(/<(crm_config|resources|constraints)>.*<\/\1>/gsu);
    await new PacemakerCluster(lab).configure(Object.fromEntries(sections.map(([xml, name = '']) => [name, xml])));
  },
  dc: async (lab) => (await lab.machine(nodesOf(lab)[0] ?? '').run('crmadmin', '--dc_lookup', '--quiet')).trim(),
  setParameter: async (lab, node, { resource, name, value }) => {
    await lab.machine(node).run('crm_resource', '-r', resource, '-p', name, '-v', value);
    await lab.machine(node).run('crm_resource', '--wait');
  },
  bringBack: async (lab, node) => {
    await lab.switchOn(node);
    const cluster = new PacemakerCluster(lab);
    await cluster.start();
    await cluster.idle();
  },
};

/** Systole, followed by Pacemaker if that is installed and not excluded. */
export const managers = (isAlone: boolean): readonly Manager[] =>
  isAlone || missingPacemaker !== undefined ? [systole] : [systole, pacemaker];

/** Boot commands that let a machine run either manager. */
export const prepareForBoth: string =
  missingPacemaker === undefined ? preparePacemaker(join(root, 'test', 'netns', 'agents', 'resource.d')) : '';

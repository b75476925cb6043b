/** A common interface to Systole and Pacemaker, so that tests and benchmarks treat both alike. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../support/repository.ts';
import type { Lab } from './cluster.ts';
import { run, until } from './command.ts';
import { missingPacemaker, PacemakerCluster, preparePacemaker, programs } from './pacemaker.ts';
import { childrenOf, sendSignal } from './processes.ts';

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
  /** The directory of `crm_resource` and the other command-line tools. */
  readonly tools: string;
  /** Starts the manager on all machines, and resolves when they have formed a cluster. */
  start(lab: Lab): Promise<void>;
  /** Shuts the manager down gracefully on these nodes, and resolves when it has exited. */
  stopNodes(lab: Lab, nodes: readonly string[]): Promise<void>;
  /** Starts the manager again on a node where it was shut down, and resolves when it has rejoined. */
  startNode(lab: Lab, node: string): Promise<void>;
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

export const systole: Manager = {
  name: 'Systole',
  addressAgent: 'ocf:systole:vip',
  processes: /systoled|systole-agents|answers-process/u,
  tools: join(root, 'packages', 'ra', 'helpers'),
  start: async (lab) => {
    await Promise.all(lab.nodes.map((node) => lab.startDaemon(node)));
    await lab.settled(lab.nodes);
  },
  stopNodes: async (lab, nodes) => {
    for (const pid of nodes.flatMap((node) => childrenOf(lab.daemon(node).process.pid))) sendSignal(pid, 'SIGTERM');
    await Promise.all(nodes.map((node) => lab.daemon(node).ended));
  },
  startNode: async (lab, node) => {
    await lab.startDaemon(node);
    await lab.settled(lab.nodes);
  },
  load: async (lab, text) => {
    const [first = ''] = lab.nodes;
    await lab.systole(first, 'configure', 'load', 'update', await lab.file('cluster.crm', text));
    await lab.settled(lab.nodes, loadTimeoutMs);
  },
  dc: async (lab) => (await lab.settled(lab.nodes)).dc ?? '',
  setParameter: async (lab, node, { resource, name, value }) => {
    await lab.systole(node, '--wait', 'resource', 'param', resource, 'set', name, value);
  },
  bringBack: async (lab, node) => {
    // Clear flap damping, which the benchmark's repeated failures would trigger.
    for (const other of lab.nodes) if (other !== node) await lab.trySystole(other, ['node', 'readmit', node]);
    await lab.boot(node);
    await lab.settled(lab.nodes);
  },
};

export const pacemaker: Manager = {
  name: 'Pacemaker',
  addressAgent: 'ocf:heartbeat:IPaddr2',
  processes: /corosync|pacemaker/u,
  tools: '/usr/sbin',
  start: (lab) => new PacemakerCluster(lab).start('lab', lab.isTwoNode),
  stopNodes: (lab, nodes) => new PacemakerCluster(lab).stop(nodes),
  startNode: async (lab, node) => {
    const cluster = new PacemakerCluster(lab);
    await cluster.startNode(node);
    const isMember = async (): Promise<boolean> =>
      /S_NOT_DC|S_IDLE/u.test((await lab.machine(node).tryRun(['crmadmin', '--status', node])).stdout);
    await until(`${node} is a member`, isMember, 60_000, 500);
    await cluster.idle();
  },
  load: async (lab, text) => {
    const cluster = new PacemakerCluster(lab);
    const cib = await lab.file('cluster.xml', await cluster.run(lab.nodes[0] ?? '', 'cibadmin', '--query'));
    const shell = join(programs, 'systole');
    await run(['env', `CIB_file=${cib}`, shell, 'configure', 'load', 'update', await lab.file('cluster.crm', text)]);
    const [configuration = ''] = /<configuration>.*<\/configuration>/su.exec(await readFile(cib, 'utf8')) ?? [];
    await cluster.configure({ configuration });
  },
  dc: async (lab) => (await lab.machine(lab.nodes[0] ?? '').run('crmadmin', '--dc_lookup', '--quiet')).trim(),
  setParameter: async (lab, node, { resource, name, value }) => {
    await lab.machine(node).run('crm_resource', '-r', resource, '-p', name, '-v', value);
    await lab.machine(node).run('crm_resource', '--wait');
  },
  bringBack: async (lab, node) => {
    await lab.switchOn(node);
    const cluster = new PacemakerCluster(lab);
    await pacemaker.start(lab);
    await cluster.idle();
  },
};

/** Systole, followed by Pacemaker if that is installed and not excluded. */
export const managers = (isAlone: boolean): readonly Manager[] =>
  isAlone || missingPacemaker !== undefined ? [systole] : [systole, pacemaker];

/** Boot commands that let a machine run either manager. */
export const prepareForBoth: string =
  missingPacemaker === undefined ? preparePacemaker(join(root, 'test', 'netns', 'agents', 'resource.d')) : '';

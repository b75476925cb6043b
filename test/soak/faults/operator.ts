/** Commands of an operator, run whatever state the cluster is in. They may be refused, for example without quorum. */
import { childrenOf, sendSignal } from '../../lab/processes.ts';
import type { SoakNode } from '../rig/node.ts';
import { within } from '../timeout.ts';
import { application } from '../workload.ts';
import type { FaultContext, FaultKind } from './fault.ts';

const COMMAND_MAX_MS = 15_000;

/**
 * Drains `target` from the node `from`, as for a replacement. The supervisor restarts the stopped daemon, and the cleanup
 * after the round cancels what a killed command has left.
 */
async function drain(
  { cluster, report, allow, random }: FaultContext,
  target: SoakNode,
  from: SoakNode,
): Promise<void> {
  const killAfterMs = random.chance(0.5) ? random.between(500, 5000) : COMMAND_MAX_MS;
  if (!from.machine.isOn) return;
  allow.nodeIsDrained(target.name);
  const words = ['cluster', 'replace', target.name, '--drain', '--trust-fence-devices'];
  const shell = cluster.lab.startSystole(from.name, words, (line) =>
    report.log(`${from.name} SHELL ${words.join(' ')}: ${line}`),
  );
  await within(killAfterMs, shell.ended);
  if (shell.process.exitCode === null && shell.process.signalCode === null)
    for (const pid of childrenOf(shell.process.pid)) sendSignal(pid, 'SIGKILL');
}

export const operatorFaults: readonly FaultKind[] = [
  {
    name: 'standby',
    weight: 2,
    inject: async ({ cluster, node, other, allow, hold }) => {
      allow.servicesMove(node.name);
      await cluster.shell(other.name, 'node', 'standby', node.name);
      await hold();
      await cluster.shell(other.name, 'node', 'online', node.name);
    },
  },
  {
    name: 'drain',
    weight: 2,
    inject: async (context) => {
      const { cluster, node, other, random, hold } = context;
      const second = node !== other && random.chance(0.3) ? [drain(context, other, node)] : [];
      await Promise.all([drain(context, node, other), ...second, hold()]);
      if (random.chance(0.7)) await cluster.shell(other.name, 'cluster', 'cancel');
    },
  },
  {
    name: 'careless-command',
    weight: 1,
    // None of these entitles the cluster to stop or fence anything.
    inject: async ({ cluster, node, other, random }) => {
      const commands = [
        `cluster rename soak-${random.seed()}`,
        `--force configure delete ${node.name}`,
        'cluster cancel',
      ];
      await cluster.shell(other.name, ...random.pick(commands).split(' '));
    },
  },
  {
    name: 'parameter-change',
    weight: 3,
    inject: async ({ cluster, node, allow, random }) => {
      const resource = random.pick(application);
      allow.serviceRestarts(resource);
      await cluster.shell(node.name, 'resource', 'param', resource, 'set', 'revision', String(random.seed()));
    },
  },
];

/** Machines that lose power or pause, and daemons that crash or restart. */
import { sleep } from '../../lab/command.ts';
import type { SoakNode } from '../rig/node.ts';
import { within } from '../timeout.ts';
import type { FaultContext, FaultKind } from './fault.ts';

const SHUTDOWN_TIMEOUT_MS = 120_000;

const SHORT_SHUTDOWN_MS = 3000;

/** Longer than quorum may stay uncertain, so that a stuck membership change stops services. */
const LONG_SHUTDOWN_MS = 23_000;

/** Time that a paused node gets to rejoin before its grace period expires. */
const REJOIN_MARGIN_MS = 5000;

async function powerCut({ allow, hold, random }: FaultContext, nodes: readonly SoakNode[]): Promise<void> {
  for (const { name } of nodes) allow.nodeFails(name);
  await Promise.all(nodes.map((node) => node.powerOff()));
  await hold();
  await Promise.all(nodes.map((node) => sleep(random.between(1, 600)).then(() => node.powerOn())));
}

export async function stopGracefully({ allow, node, report }: FaultContext): Promise<void> {
  allow.nodeLeaves(node.name);
  if (await within(SHUTDOWN_TIMEOUT_MS, node.signalDaemon('SIGTERM'))) return;
  report.violation('convergence', `${node.name} did not shut down within ${SHUTDOWN_TIMEOUT_MS / 1000} s`);
  allow.nodeFails(node.name);
  await node.signalDaemon('SIGKILL');
}

export const machineFaults: readonly FaultKind[] = [
  { name: 'power-cut', weight: 4, role: 'failure', inject: (context) => powerCut(context, [context.node]) },
  { name: 'power-cut-two', weight: 1, inject: (context) => powerCut(context, [context.node, context.other]) },
  { name: 'power-cut-all', weight: 1, inject: (context) => powerCut(context, context.cluster.nodes) },
  { name: 'daemon-restart', weight: 2, role: 'failure', inject: stopGracefully },
  {
    name: 'shutdown',
    weight: 2,
    role: 'failure',
    inject: async (context) => {
      await stopGracefully(context);
      await context.node.powerOff();
      await context.hold(context.random.chance(0.1) ? LONG_SHUTDOWN_MS : SHORT_SHUTDOWN_MS);
      await context.node.powerOn();
    },
  },
  {
    name: 'daemon-crash',
    weight: 3,
    inject: ({ allow, node }) => {
      allow.nodeFails(node.name);
      return node.signalDaemon('SIGKILL');
    },
  },
  {
    name: 'pause',
    weight: 4,
    role: 'disturbance',
    inject: ({ allow, node, durationMs, graceMs }) => {
      // Overlapping pauses of one node add up.
      if (allow.pausesFor(node.name, durationMs) + REJOIN_MARGIN_MS > graceMs) allow.nodeFails(node.name);
      return node.pausedDuring(() => sleep(durationMs));
    },
  },
];

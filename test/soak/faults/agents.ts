/** Services that crash, and agents that fail, hang or take long. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { crashService, runningOn } from '../rig/services.ts';
import { holdsWithin } from '../timeout.ts';
import { application, BATCH, homeServiceOf } from '../workload.ts';
import type { FaultContext, FaultKind } from './fault.ts';

/** Longer than the monitor interval, so that a recurring monitor runs into the fault. */
const MIN_AGENT_FAULT_MS = 2500;

/** How long to wait for the long operation to begin. Overlapping faults may prevent it. */
const BEGIN_TIMEOUT_MS = 4000;

/** Injects `code` into one action of some of the application's resources, on the target and on some other nodes. */
function misbehave(
  { cluster, node, random, allow, hold, report }: FaultContext,
  code: string,
  fails: boolean,
): Promise<void> {
  const action = random.pick(['start', 'start', 'stop', 'monitor', 'monitor', 'promote', 'demote', 'notify']);
  const isCommon = ['start', 'stop', 'monitor'].includes(action);
  const resources = isCommon ? application.filter(() => random.chance(0.5)) : ['db'];
  const nodes = cluster.topology.nodes.filter((name) => random.chance(0.4) || name === node.name);
  if (fails) for (const resource of resources) allow.serviceRestarts(resource);
  if (fails && ['stop', 'demote'].includes(action)) for (const name of nodes) allow.nodeFails(name);
  report.log(`AGENT ${action} of ${resources.join(',')} on ${nodes.join(',')}: ${code}`);
  const calls = nodes.flatMap((name) => resources.map((resource) => ({ node: name, resource, action })));
  return cluster.agents.inject(calls, code, () => hold(MIN_AGENT_FAULT_MS));
}

/** Makes the cluster restart `batch`, and blocks one step of that for as long as the fault lasts. */
async function longOperation({ cluster, random, allow, hold, report }: FaultContext): Promise<void> {
  const action = random.pick(['start', 'stop', 'promote']);
  const begun = join(cluster.lab.folder, `long-operation-${random.seed()}`);
  const calls = cluster.topology.nodes.map((node) => ({ node, resource: BATCH, action }));
  allow.serviceRestarts(BATCH);
  await cluster.agents.inject(calls, `: >${begun}; while [ -s "$injected" ]; do sleep 0.2; done`, async () => {
    await Promise.all(cluster.nodes.map(({ machine }) => crashService(machine, BATCH)));
    const hasBegun = await holdsWithin(BEGIN_TIMEOUT_MS, () => existsSync(begun));
    report.log(`AGENT long ${action} of ${BATCH} ${hasBegun ? 'is in progress' : 'has not begun'}`);
    await hold();
  });
  rmSync(begun, { force: true });
}

/** The storage of the target's home service dies: its agent enters state D and cannot be killed. */
function hungAgent({ cluster, node, allow, hold }: FaultContext): Promise<void> {
  const calls = ['start', 'stop', 'monitor'].map((action) => ({
    node: node.name,
    resource: homeServiceOf(node.name),
    action,
  }));
  allow.nodeFails(node.name);
  return node.disks.data.frozenDuring(() =>
    cluster.agents.inject(calls, `echo >${node.disks.data.path}/probe`, () => hold(MIN_AGENT_FAULT_MS)),
  );
}

export const agentFaults: readonly FaultKind[] = [
  {
    name: 'service-crash',
    weight: 4,
    role: 'failure',
    inject: ({ node, allow }) => {
      allow.serviceRestarts(homeServiceOf(node.name));
      return crashService(node.machine, homeServiceOf(node.name));
    },
  },
  {
    name: 'application-crash',
    weight: 5,
    role: 'degradation',
    inject: async ({ node, allow, random, report }) => {
      const candidates = runningOn(node.machine)
        .map(({ name }) => name)
        .filter((name) => name === 'address' || application.includes(name));
      if (candidates.length === 0) return;
      const resource = random.pick(candidates.toSorted());
      report.log(`${node.name} SERVICE ${resource} crashes`);
      allow.serviceRestarts(resource);
      await crashService(node.machine, resource);
    },
  },
  {
    name: 'failing-agent',
    weight: 4,
    inject: (context) => misbehave(context, context.random.pick(['exit 1', 'exit 1', 'kill -9 $$', 'sleep 100']), true),
  },
  {
    name: 'slow-agent',
    weight: 3,
    role: 'degradation',
    inject: (context) => misbehave(context, `sleep ${context.random.between(200, 1500) / 1000}`, false),
  },
  { name: 'hung-agent', weight: 1, role: 'failure', inject: hungAgent },
  { name: 'long-operation', weight: 4, role: 'degradation', inject: longOperation },
];

/** Lists every step that will run, and indexes the list for the sequencing rules. */
import { append } from '../../graph/lists.ts';
import { type CloneInstance, cloneOf, type Instance, type Node, none } from '../../observe/cluster-state.ts';
import { cleanups } from '../../operations/cleanups.ts';
import { type Decisions, type Outcome, runs } from '../decide/outcomes.ts';

import { isReachable, lifecycleSteps } from './lifecycle.ts';
import { monitorSteps } from './monitors.ts';
import { nodeSteps } from './node-steps.ts';
import { isAnnounced, notificationSteps, notificationVariables } from './notifications.ts';
import { probeSteps } from './probes.ts';
import type { NodeStep, ResourceStep, Task } from './step.ts';

export interface Steps {
  readonly ofNodes: readonly NodeStep[];
  readonly ofResources: readonly ResourceStep[];
  /** Whether any resource has such a step. */
  readonly has: (task: Task) => boolean;
  /** The steps of a resource and of everything in it. */
  readonly of: (resource: Instance, ...tasks: readonly Task[]) => readonly ResourceStep[];
  readonly on: (node: Node, ...tasks: readonly Task[]) => readonly ResourceStep[];
  readonly notificationVariables: ReadonlyMap<CloneInstance | undefined, Readonly<Record<string, string>>>;
}

export function listSteps(decisions: Decisions): Steps {
  const probes = probeSteps(decisions);
  const lifecycle = decisions.state.primitives.flatMap((one) => {
    const outcome = decisions.outcomeOf(one);
    return lifecycleSteps(decisions, outcome).concat(monitorSteps(decisions, outcome));
  });
  const ofResources = probes.concat(cleanupSteps(decisions, probes), lifecycle);
  const variables = new Map<CloneInstance, Readonly<Record<string, string>>>();
  for (const [clone, all] of Map.groupBy(lifecycle, ({ instance }) => cloneOf(instance))) {
    if (clone?.notifies !== true) continue;
    const operations = all.filter((step) => isAnnounced(decisions, step));
    if (operations.length === 0) continue;

    for (const step of notificationSteps(decisions, clone, operations)) ofResources.push(step);
    variables.set(clone, notificationVariables(decisions, clone, operations));
  }
  return { ofNodes: nodeSteps(decisions), ofResources, notificationVariables: variables, ...indexSteps(ofResources) };
}

/** Deleting a history would erase the result of a probe in the same transition. */
function cleanupSteps(decisions: Decisions, probes: readonly ResourceStep[]): readonly ResourceStep[] {
  const due = [...cleanups(decisions), ...decisions.forgotten];
  if (due.length === 0) return [];
  const probesOf = Map.groupBy(probes, ({ instance }) => instance);
  return due.filter(({ task, instance, node }) => {
    if (!isReachable(decisions, node)) return false;
    if (task === 'clear_failcount') return true;
    // The history of a node that is being disconnected can wait until it returns.
    if (node.connection !== undefined && stopsPermanently(decisions.outcomeOf(node.connection))) return false;
    if (!decisions.manages(instance)) return false;
    const isProbed = probesOf.get(instance)?.some((probe) => probe.node === node) === true;
    // After a failure, any history may be the only evidence of a copy, such as one on the target of a migration.
    const isEvidence = instance.activeNodes.includes(node) || instance.isFailed;
    return !isProbed && (!isEvidence || runs(decisions.outcomeOf(instance).stop));
  });
}

const stopsPermanently = ({ stop, start }: Outcome): boolean => runs(stop) && !runs(start);

function indexSteps(steps: readonly ResourceStep[]): Pick<Steps, 'has' | 'of' | 'on'> {
  const byTask = new Map<Task, Map<Instance | Node, ResourceStep[]>>();
  for (const step of steps) {
    let byOwner = byTask.get(step.task);
    if (byOwner === undefined) byTask.set(step.task, (byOwner = new Map<Instance | Node, ResourceStep[]>()));
    append(byOwner, step.node, step);
    for (let owner: Instance | undefined = step.instance; owner !== undefined; owner = owner.parent)
      append(byOwner, owner, step);
  }
  const find = (owner: Instance | Node, ...tasks: readonly Task[]): readonly ResourceStep[] => {
    let found: readonly ResourceStep[] = none;
    for (const task of tasks) {
      const more = byTask.get(task)?.get(owner);
      if (more !== undefined) found = found === none ? more : found.concat(more);
    }
    return found;
  };
  return { has: (task) => byTask.has(task), of: find, on: find };
}

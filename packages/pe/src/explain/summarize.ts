/** Summarizes a plan as the changes that an operator would name, such as a move or a recovery. */
import { plainIds, type ResourceNames } from '@systole/cib';
import { defined } from '@systole/kernel';
import { type Cause, describeCause } from '../observe/cause.ts';
import {
  type InstanceRole,
  type Node,
  type Instance,
  type PrimitiveInstance,
  primitivesOf,
} from '../observe/cluster-state.ts';
import { type Outcome, runs, type Verdict } from '../plan/decide/outcomes.ts';
import { runsOn } from '../plan/steps/lifecycle.ts';
import { fenceOperation } from '../plan/steps/node-steps.ts';
import type { Decision } from '../schedule.ts';

/** Field names follow the `systole-simulate/1` format. */
export interface Change {
  readonly change:
    | 'start'
    | 'stop'
    | 'restart'
    | 'recover'
    | 'move'
    | 'migrate'
    | 'promote'
    | 'demote'
    | 're-promote'
    | 'reload'
    | 'fence';
  readonly rsc?: string;
  readonly from?: string;
  readonly to?: string;
  /** Only for promotable instances. */
  readonly from_role?: string;
  readonly to_role?: string;
  /** The change is needed, but cannot be made. */
  readonly blocked?: true;
  /** A clause that can follow "because". For a blocked change, it names the obstacle. */
  readonly reason?: string;
  readonly node?: string;
  readonly fence?: string;
}

/** A decision, and how its explanations name resources. */
export interface NamedDecision extends Decision {
  readonly names: ResourceNames;
}

export function summarize(decision: Decision, names = plainIds): readonly Change[] {
  const { plan, clusterState } = decision;
  const fencing = plan.steps.flatMap((step): readonly Change[] =>
    step.task === 'fence' || step.task === 'unfence'
      ? [{ change: 'fence', node: step.node.name, fence: fenceOperation(plan, step), reason: step.reason }]
      : [],
  );
  const named = { ...decision, names };
  return [...fencing, ...clusterState.roots.flatMap(inDisplayOrder).flatMap((one) => changesOf(named, one))];
}

/** A bundle is listed replica by replica, each in the order in which its parts start. */
function inDisplayOrder(root: Instance): readonly PrimitiveInstance[] {
  if (root.kind !== 'bundle') return primitivesOf(root);
  const parts = root.replicas.flatMap(({ ip, container, remote, child }) => [ip, container, remote, child]);
  return [...new Set([...parts.filter((part) => part !== undefined), ...primitivesOf(root)])];
}

/** One change, or none. Only the stop of an instance with several copies has one for each. */
export function changesOf({ plan, names }: NamedDecision, instance: PrimitiveInstance): readonly Change[] {
  const outcome = plan.outcomeOf(instance);
  const { stop, start, target } = outcome;
  // An interleaved instance without a partner is not waiting for anything: it has no place on that node.
  if (instance.copies.length === 0 && start?.obstacle?.type === 'partnerless') return [];
  if (stop !== undefined && !runs(start)) {
    const cause = stop.cause.type === 'placement' ? (start?.obstacle ?? stop.cause) : stop.cause;
    return instance.activeNodes.map((node) =>
      row(
        names,
        instance,
        'stop',
        { cause, obstacle: runsOn(plan, stop, node) ? undefined : (stop.obstacle ?? { type: 'unreachable', node }) },
        { from: node, fromRole: instance.role },
      ),
    );
  }
  const from = outcome.survivesOn ?? instance.migration?.source ?? instance.activeNodes[0];
  const [change, verdict] = classify(outcome, from) ?? [];
  if (change === undefined) return [];
  const roles =
    change === 'start'
      ? {}
      : {
          fromRole: from === undefined ? 'Stopped' : instance.role,
          toRole: instance.isPromotable ? plan.roleOf(instance) : 'Started',
        };
  return [row(names, instance, change, verdict, { from: change === 'promote' ? target : from, to: target, ...roles })];
}

function classify(outcome: Outcome, from: Node | undefined): readonly [Change['change'], Verdict?] | undefined {
  const { instance, target, start, stop, promote, demote } = outcome;
  if (outcome.migratesFrom !== undefined) return ['migrate'];
  if (stop !== undefined) return [instance.isFailed ? 'recover' : from === target ? 'restart' : 'move', stop];
  if (demote !== undefined) return [runs(promote) ? 're-promote' : 'demote', demote];
  if (promote !== undefined) return ['promote', promote];
  if (start !== undefined) return ['start', start];
  return outcome.reloads ? ['reload'] : undefined;
}

interface Ends {
  readonly from?: Node | undefined;
  readonly to?: Node | undefined;
  readonly fromRole?: InstanceRole;
  readonly toRole?: InstanceRole;
}

/** The name of the change already says this much. */
const evidentCauses: ReadonlySet<string> = new Set(['placement', 'failure', 'fencing', 'unpromoted']);

function row(
  names: ResourceNames,
  instance: PrimitiveInstance,
  change: Change['change'],
  verdict: Verdict | undefined,
  ends: Ends,
): Change {
  const given = verdict?.obstacle ?? verdict?.cause;
  // A service's instances have no numbers, so "no node is eligible" would read as if all of them had to stop.
  const isOneOfSeveral =
    given?.type === 'unplaced' && instance.id !== instance.configId && names.isOfService(instance.id);
  const cause: Cause | undefined = isOneOfSeveral ? { type: 'displaced' } : given;
  return {
    change,
    rsc: instance.id,
    ...defined({ from: ends.from?.name, to: ends.to?.name }),
    ...((instance.isPromotable || instance.role === 'Promoted') &&
      defined({ from_role: ends.fromRole, to_role: ends.toRole })),
    ...(verdict?.obstacle !== undefined && { blocked: true }),
    ...(cause !== undefined && !evidentCauses.has(cause.type) && { reason: describeCause(cause, names) }),
  };
}

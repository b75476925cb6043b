/**
 * The phase of a run that tests law L4. The converged cluster is weakened at random, so that many predictions are close
 * calls. One of the nodes whose loss is predicted to be survived then loses power, and does not return.
 */
import { clusterRecoveryClass, resourceIdOf } from '@systole/cib';
import { epoch, instant } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';
import { between, draw, pick, share } from './determinism/random-choices.ts';
import { activeRoles, predictsSurvival } from './laws/liveness/l4-predicted-survival.ts';
import { type Fault, type FaultKind, operatorFault } from './plan/fault.ts';
import type { FaultPlan } from './plan/fault-plan.ts';
import type { OperatorCommand } from './plan/operator-command.ts';
import { hasArbiter, primitivesOf } from './plan/settings.ts';
import type { Machine } from './world/machines/machine.ts';
import type { World } from './world/world.ts';

const STEP_MS = 250;
const ALONE_SHARE = 0.2;
const IDLE_MAX_MS = 20_000;
/** Enough for the longest grace period, a witness's lease, fencing by disk and the boot of a guest. */
const RECOVERY_MAX_MS = 100_000;
/** The faults of the drill last until it ends. */
const FOREVER_MS = 1_000_000;
const STALE_SHARE = 0.4;
/** The status allows an arbiter this long to vote for a new view, and a replica's state is known at its next monitor. */
const NOTICED_MS: Partial<Record<FaultKind, number>> = { arbiterDown: 5500, replication: 7000 };

export interface DrillParts {
  readonly plan: FaultPlan;
  readonly world: World;
  /** Runs the world for a while. Returns false once a law is violated. */
  readonly advance: (ms: number) => boolean;
}

/** Returns the violation of L4, if any. The caller must then call `endLossDrill`. */
export function runLossDrill(parts: DrillParts): string | undefined {
  const { plan, world, advance } = parts;
  for (const fault of [...staleReplicas(parts), ...weaknesses(parts)]) {
    world.inject(fault);
    advance(NOTICED_MS[fault.kind] ?? 500);
    if (!waitUntil(parts, IDLE_MAX_MS, () => isIdle(parts) && !isAnyLeaving(parts))) return undefined;
  }
  const lost = members(parts)
    .toSorted((a, b) => draw(plan.seed, 'drillLoss', a.machine.id) - draw(plan.seed, 'drillLoss', b.machine.id))
    .toSorted((a, b) => Number(world.running(b.machine.id).length > 0) - Number(world.running(a.machine.id).length > 0))
    .find(
      ({ machine, node }) =>
        node.controller.state.quorum === 'held' &&
        predictsSurvival(node, machine.name, instant(machine.monotonic()), epoch(machine.wall())),
    )?.machine;
  if (lost === undefined) return undefined;
  const before = activeRoles(world);
  world.inject({ kind: 'power', node: lost.id, forMs: FOREVER_MS });
  const missing = (): readonly string[] => [...before.difference(activeRoles(world))];
  const withoutQuorum = (): string | undefined =>
    members(parts).find(({ node }) => node.controller.state.quorum === 'lost' && needsQuorum(plan, node))?.machine.name;
  const isOver = waitUntil(
    parts,
    RECOVERY_MAX_MS,
    () => withoutQuorum() !== undefined || (isIdle(parts) && missing().length === 0),
  );
  const prediction = `the loss of ${lost.name} was predicted to be survived`;
  if (withoutQuorum() !== undefined) return `${prediction}, but ${withoutQuorum()} has lost quorum`;
  if (isOver) return undefined;
  const what = missing().length === 0 ? 'the cluster has not recovered' : `these are missing: ${missing().join(', ')}`;
  return `${prediction}, but after ${RECOVERY_MAX_MS / 1000} s ${what}`;
}

/** Ends the faults, and takes the nodes out of standby once all are back, so that their replicas have to catch up. */
export function endLossDrill(parts: DrillParts): void {
  const { world } = parts;
  world.endFaults();
  const drained = weaknesses(parts).flatMap((fault) =>
    fault.kind === 'operator' && fault.command.type === 'standby' ? fault.command.node : [],
  );
  if (drained.length === 0) return;
  waitUntil(parts, RECOVERY_MAX_MS, () => members(parts).length === world.machines.length && isIdle(parts));
  for (const node of new Set(drained)) world.inject(operatorFault({ type: 'online', node }));
}

function waitUntil({ world, advance }: DrillParts, maxMs: number, isDone: () => boolean): boolean {
  const until = world.now + maxMs;
  while (world.now < until && advance(STEP_MS)) if (isDone()) return true;
  return false;
}

const members = ({ world }: DrillParts): readonly { readonly machine: Machine; readonly node: ClusterNode }[] =>
  world.machines.flatMap((machine) => {
    const node = world.nodeOn(machine.id);
    return node === undefined ? [] : [{ machine, node }];
  });

/** Stateless services must return with or without quorum. */
const needsQuorum = ({ settings }: FaultPlan, { cib }: ClusterNode): boolean =>
  settings.noQuorumPolicy !== 'ignore' && clusterRecoveryClass(cib.configuration) !== 'stateless';

/** Whether the running daemons form one partition that may act and has nothing left to do. */
function isIdle(parts: DrillParts): boolean {
  const all = members(parts);
  return (
    all.length > 0 &&
    all.every(({ node }) => {
      const { isSettled, quorum, members: view } = node.controller.state;
      return isSettled && view.length === all.length && (quorum === 'held' || !needsQuorum(parts.plan, node));
    })
  );
}

/** A converged cluster can have such a member: without fencing, a failed stop blocks its shutdown. */
const isAnyLeaving = (parts: DrillParts): boolean => members(parts).some(({ node }) => node.controller.state.isLeaving);

/** All replicas of some promotable clones stop receiving changes. */
const staleReplicas = ({ plan: { seed, settings }, world }: DrillParts): readonly Fault[] =>
  settings.resources
    .filter(({ id, kind }) => kind === 'promotable' && share(seed, 'drillStale', id) < STALE_SHARE)
    .flatMap((clone) => primitivesOf([clone]))
    .map((resource) => ({
      kind: 'replication',
      resource,
      nodes: [...world.machines, ...world.remotes]
        .map(({ id }) => id)
        .filter(
          (id) =>
            !world
              .running(id)
              .some(({ instance, state }) => state === 'promoted' && resourceIdOf(instance) === resource),
        ),
      keepsScore: share(seed, 'drillStaleScore', resource) < 0.5,
      forMs: FOREVER_MS,
    }));

/** Up to two random weaknesses, or all members but one in standby. */
function weaknesses(parts: DrillParts): readonly Fault[] {
  const { plan, world } = parts;
  if (share(plan.seed, 'drillAlone') >= ALONE_SHARE)
    return Array.from({ length: between(0, 2, plan.seed, 'drillWeaknesses') }, (_, index) => weakness(parts, index));
  const last = pick(world.machines, plan.seed, 'drillLast');
  return world.machines
    .filter((machine) => machine !== last)
    .map(({ id }) => ({ kind: 'operator', command: { type: 'standby', node: id } }));
}

function weakness({ plan: { seed, settings }, world }: DrillParts, index: number): Fault {
  const { id: node } = pick(world.machines, seed, 'drillNode', index);
  const { id: resource } = pick(settings.resources, seed, 'drillResource', index);
  const commands: readonly OperatorCommand[] = [
    { type: 'standby', node },
    { type: 'standby', node },
    { type: 'move', resource, node },
    { type: 'maintenance', isOn: true },
    { type: 'maintenance', isOn: true, node },
    { type: 'managed', resource, isOn: false },
    { type: 'stop', resource: 'fence1' },
  ];
  const faults: readonly Fault[] = [
    ...commands.map(operatorFault),
    ...Array.from({ length: 3 }, () => ({ kind: 'leave' as const, node, forMs: FOREVER_MS })),
    ...Array.from({ length: hasArbiter(settings) ? 4 : 0 }, () => ({
      kind: 'arbiterDown' as const,
      forMs: FOREVER_MS,
    })),
  ];
  return pick(faults, seed, 'drillWeakness', index);
}

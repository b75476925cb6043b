/**
 * Plans of an operator who runs procedures at the worst moment: in a degraded or busy cluster, in maintenance, two at once, and
 * killed halfway. The clusters are small and the plans short. Most have no further fault once the commands begin, so that
 * law S41 applies.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries } from './fault-plan.ts';
import { withSpares } from './member-changes.ts';
import { type OperatorCommand, temporaryOperations, tieRules } from './operator-command.ts';
import { type ClusterSettings, foundersOf, hasArbiter, hasDevice, primitivesOf } from './settings.ts';

/** Time for the resources to start, and for the cluster to react to the degradation. */
const START_MS = 1500;
const DEGRADED_MS = 4000;
const ROUND_MS = 2500;
/** Longer than a restart waits for a busy cluster. */
const SLOW_START_MS = 20_000;
/** Longer than the fault phase. */
const LASTING_MS = 100_000;
const FAULT_SHARE = 0.35;
const EVERYDAY_SHARE = 0.3;
const RESTORE_SHARE = 0.15;
const RETURN_SHARE = 0.5;
/** How long a drained daemon stays down if a supervisor or an operator starts it again. */
export const drainedDowntimesMs = [0, 100, 400, 1000, 3000, 10_000] as const;

export const carelessFoundersFor = (seed: number): number => pick([2, 2, 3, 3, 3, 4], seed, 'founders');

export function carelessPlan(seed: number, drawn: ClusterSettings): FaultPlan {
  const resources = drawn.resources.slice(0, 2).map((resource) => ({ ...resource, timeoutMs: 2 * SLOW_START_MS }));
  const settings = { ...withSpares({ ...drawn, resources, loadMs: 700 }), careless: true };
  const rounds = between(1, 3, seed, 'rounds');
  // Commands that wait for their turn or for a busy cluster are judged only if the faults last.
  const lastMs = pick([1000, 12_000], seed, 'last');
  const plan = { seed, settings, faultsMs: START_MS + DEGRADED_MS + rounds * ROUND_MS + lastMs, entries: [] };
  const degraded = degradationFor(seed, settings).map((fault, index) => ({ at: START_MS + 700 * index, fault }));
  const commands = Array.from({ length: rounds }, (_, round) =>
    roundFor(seed, settings, round).map(({ at, fault }) => ({
      at: at + START_MS + DEGRADED_MS + round * ROUND_MS,
      fault,
    })),
  );
  return withEntries(plan, [...degraded, ...commands.flat()]);
}

function degradationFor(seed: number, settings: ClusterSettings): readonly Fault[] {
  const node = between(1, foundersOf(settings), seed, 'degradedNode');
  const resource = pick(primitivesOf(settings.resources), seed, 'degradedResource');
  const forMs = LASTING_MS;
  const stop: Fault = { kind: 'leave', node, forMs };
  const maintenance = operatorFault({ type: 'maintenance', isOn: true, node });
  const device: Fault = hasArbiter(settings) ? { kind: 'arbiterDown', forMs } : stop;
  const unfenceable = ['fence1', 'fence2'].map((id): Fault => ({
    kind: 'fence',
    fault: { kind: 'fails', device: id },
    forMs,
  }));
  const slowStart: Fault = {
    kind: 'agent',
    fault: { kind: 'long', ms: SLOW_START_MS, resource, operation: 'start' },
    forMs,
  };
  const restart = operatorFault({ type: 'parameter', resource, value: 1 });
  return pick<readonly Fault[]>(
    [
      [],
      [],
      [],
      [stop],
      [device],
      [device],
      [{ kind: 'power', node, forMs }],
      [...unfenceable, { kind: 'crash', node, forMs }],
      [slowStart, restart],
      [slowStart, stop, restart],
      [slowStart, { kind: 'power', node, forMs }, restart],
      [maintenance],
      [maintenance, stop],
      [operatorFault({ type: 'maintenance', isOn: true }), stop],
      [operatorFault({ type: 'managed', resource, isOn: false }), stop],
      [operatorFault({ type: 'standby', node })],
      [{ kind: 'agent', fault: { kind: 'fails', resource, operation: 'start', machine: node }, forMs }],
    ],
    seed,
    'degradation',
  );
}

function roundFor(seed: number, settings: ClusterSettings, round: number): readonly PlanEntry[] {
  const entries = [{ at: 0, fault: operatorFault(commandFor(seed, settings, round, 0)) }];
  if (share(seed, 'isConcurrent', round) < 0.5)
    entries.push({
      at: pick([0, 0, 30, 300, 900], seed, 'gap', round),
      fault: operatorFault(commandFor(seed, settings, round, 1)),
    });
  if (share(seed, 'troubled') >= FAULT_SHARE) return entries;
  const node = between(1, foundersOf(settings), seed, 'victim', round);
  const forMs = pick([500, 3000], seed, 'troubleFor', round);
  const kind = pick(['crash', 'power', 'pause', 'leave', 'partition', 'arbiterDown'] as const, seed, 'trouble', round);
  const fault: Fault = kind === 'arbiterDown' ? { kind, forMs } : nodeFault(kind, node, forMs);
  return [...entries, { at: between(0, 1500, seed, 'troubleAt', round), fault }];
}

function commandFor(seed: number, settings: ClusterSettings, round: number, index: number): OperatorCommand {
  const name = `${round}.${index}`;
  const founders = foundersOf(settings);
  // Half of the commands concern the node that is degraded.
  const node = between(
    1,
    founders,
    seed,
    ...(share(seed, 'isSameNode', name) < 0.5 ? ['degradedNode'] : ['node', name]),
  );
  if (round === 0 && index === 0 && share(seed, 'restore') < RESTORE_SHARE) {
    const count = between(0, founders - 1, seed, 'oldMachines');
    const old = Array.from({ length: count }, (_, each) => ((node + each) % founders) + 1);
    const oldAfterMs = pick([0, 1500, 4000, 4000], seed, 'oldAfter');
    return { type: 'restore', old, oldAfterMs, isDamaged: share(seed, 'isOldDamaged') < 0.25 };
  }
  if (share(seed, 'isEveryday', name) < EVERYDAY_SHARE) return everydayCommand(seed, settings, node, name);
  const kind = pick(
    [
      ...(['prove', 'prove', 'prove', 'crashTest', 'crashTest', 'stop', 'stop', 'fence'] as const),
      ...(['remove', 'remove', 'remove', 'remove', 'replace', 'replace', 'add', 'add', 'restart', 'restart'] as const),
      ...(['address', 'address', 'cancel', 'votes', 'removeNode', 'renameCluster', 'heartbeat', 'quorum'] as const),
    ],
    seed,
    'command',
    name,
  );
  switch (kind) {
    case 'votes':
      return { type: kind, node, votes: pick([0, 0, 2], seed, 'votes', name) };
    case 'removeNode':
      return { type: kind, node };
    case 'renameCluster':
      return { type: kind };
    case 'heartbeat':
      return { type: kind, heartbeatMs: pick([30, 80], seed, 'heartbeat', name) };
    case 'quorum':
      return hasDevice(settings)
        ? { type: 'quorumDevice', isOn: hasArbiter(settings) && share(seed, 'isOn', name) < 0.3 }
        : { type: 'tieRule', rule: pick(tieRules, seed, 'tieRule', name) };
    default: {
      const killed =
        share(seed, 'isKilled', name) < 0.35 ? { killedAfter: between(1, 9, seed, 'killedAfter', name) } : {};
      const isSpare = kind === 'add' && share(seed, 'isSpare', name) < 0.8;
      const returns =
        (kind === 'remove' || kind === 'replace') && share(seed, 'returns', name) < RETURN_SHARE
          ? { returnsAfterMs: pick(drainedDowntimesMs, seed, 'returnsAfter', name) }
          : {};
      return { type: 'procedure', kind, node: isSpare ? settings.nodes : node, ...killed, ...returns };
    }
  }
}

/** The commands that other plans also run, but not in the middle of a procedure. */
function everydayCommand(seed: number, settings: ClusterSettings, node: number, name: string): OperatorCommand {
  const primitive = pick(primitivesOf(settings.resources), seed, 'degradedResource');
  const { id: resource } = pick(settings.resources, seed, 'resource', name);
  const isOn = share(seed, 'isOn', name) < 0.4;
  return pick<OperatorCommand>(
    [
      { type: isOn ? 'online' : 'standby', node },
      { type: 'maintenance', node, isOn },
      { type: 'maintenance', isOn },
      { type: 'managed', resource: primitive, isOn: !isOn },
      { type: isOn ? 'start' : 'stop', resource },
      isOn ? { type: 'clear', resource } : { type: 'move', resource, node },
      { type: 'begin', operation: pick(temporaryOperations, seed, 'operation', name), resource, node },
      { type: isOn ? 'cleanUp' : 'refresh', resource: primitive },
      { type: 'parameter', resource: primitive, value: 2 },
      { type: pick(['create', 'delete', 'rename', 'import'] as const, seed, 'edit', name), resource },
      isOn ? { type: 'addLink', link: settings.links } : { type: 'removeLink', link: 0 },
      { type: 'rotateKey' },
      { type: 'stopCluster', downMs: 1000 },
      { type: 'reboot', node, updateMs: 500, update: 'works' },
      { type: 'reboot', node, updateMs: 500, update: isOn ? 'fails' : 'works', killedAfterMs: 3000 },
    ],
    seed,
    'everyday',
    name,
  );
}

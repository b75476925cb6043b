/** Orders the steps of a plan by applying every sequencing rule once. */
import type { Edge } from '../../graph/find-cycles.ts';
import type { Transition } from '../../graph/transition.ts';
import type { Message } from '../../observe/cluster-state.ts';
import type { Decisions } from '../decide/outcomes.ts';
import type { Steps } from '../steps/list-steps.ts';
import { isReal, type Step } from '../steps/step.ts';
import {
  leaveBeforeStandbyStops,
  orderCapacity,
  orderDependencies,
  orderExclusions,
  orderRemoved,
  orderReplacements,
  orderWithdrawals,
  stopFormerMembers,
} from './between-resources.ts';
import { untangle } from './cycles.ts';
import {
  fenceBeforeActivating,
  fenceConnectedNodes,
  fenceInPlaceOfStop,
  orderNodes,
  orderUnfencing,
  serveUntilFenced,
} from './fencing.ts';
import {
  powerOffBeforeActivating,
  probeBeforeActivating,
  probeBeforeInterrupting,
  probeInPlaceOfStop,
  probeLaterInstances,
  probeRenamed,
  probeReplicas,
} from './probes.ts';
import { orderConnections } from './remote-nodes.ts';
import { type Rule, Sequencer } from './sequencer.ts';
import { stopBeforeQuorumLoss, stopBeforeReset, stopBeforeShutdown } from './shutdown.ts';
import { orderCleanups, orderLifecycle, orderMonitors, orderParts, orderPhases } from './within-resources.ts';

const rules: readonly Rule[] = [
  orderLifecycle,
  orderMonitors,
  orderCleanups,
  orderPhases,
  orderParts,
  orderDependencies,
  orderWithdrawals,
  leaveBeforeStandbyStops,
  stopFormerMembers,
  orderExclusions,
  orderCapacity,
  orderRemoved,
  orderReplacements,
  orderConnections,
  probeBeforeActivating,
  powerOffBeforeActivating,
  probeReplicas,
  probeRenamed,
  probeInPlaceOfStop,
  probeLaterInstances,
  probeBeforeInterrupting,
  orderNodes,
  fenceInPlaceOfStop,
  serveUntilFenced,
  fenceBeforeActivating,
  fenceConnectedNodes,
  orderUnfencing,
  stopBeforeShutdown,
  stopBeforeQuorumLoss,
  stopBeforeReset,
];

export interface Sequence {
  readonly steps: readonly Step[];
  readonly orderings: Transition['orderings'];
  readonly messages: readonly Message[];
  /** The steps among which a mandatory order could not be enforced. */
  readonly disordered: readonly Step[];
}

export function sequence(decisions: Decisions, steps: Steps): Sequence {
  const sequencer = new Sequencer(steps);
  const { vertices } = sequencer;
  if (vertices.length > 0) for (const rule of rules) rule(sequencer, steps, decisions);
  const { edges, omitted, deadlocks, conflicts, optionalConflicts } = untangle(vertices.length, sequencer.edges);
  const report = (cycle: readonly number[], result: string): Message => {
    const names = new Set(
      cycle
        .flatMap((index) => vertices[index] ?? [])
        .filter(isReal)
        .map(nameOf),
    );
    return {
      level: 'error',
      text: `ordering cycle: these actions wait for each other, so ${result}: ${[...names].join(', ')}`,
    };
  };
  const messages = [
    ...deadlocks.map((cycle) => report(cycle, 'they are not executed')),
    ...[...conflicts, ...optionalConflicts].map((cycle) => report(cycle, 'their order is not enforced')),
  ];
  const disordered = conflicts.flat().flatMap((index) => vertices[index] ?? []);
  return { ...without(vertices, edges, omitted.union(unusedBarriers(vertices, edges))), messages, disordered };
}

function nameOf(step: Step): string {
  if (step.task === 'barrier') return step.name;
  if (step.instance === undefined) return `${step.task} ${step.node.name}`;
  return `${step.instance.id}_${step.task === 'probe' ? 'monitor' : step.task}_${step.recurring?.intervalMs ?? 0}`;
}

/** The barriers for which no other kind of step waits. */
function unusedBarriers(vertices: readonly Step[], edges: readonly Edge[]): ReadonlySet<number> {
  const isBarrier = (index: number): boolean => vertices[index]?.task === 'barrier';
  const exits = edges.filter(({ first }) => isBarrier(first));
  const used = new Set(exits.filter(({ then }) => !isBarrier(then)).map(({ first }) => first));
  const into = Map.groupBy(
    exits.filter(({ then }) => isBarrier(then)),
    ({ then }) => then,
  );
  for (const index of used) for (const { first } of into.get(index) ?? []) used.add(first);
  return new Set(vertices.keys().filter((index) => isBarrier(index) && !used.has(index)));
}

/** Also drops the orderings that several rules have stated. */
function without(
  vertices: readonly Step[],
  edges: readonly Edge[],
  removed: ReadonlySet<number>,
): Pick<Sequence, 'steps' | 'orderings'> {
  const steps: Step[] = [];
  const renumbered = vertices.map((step, index) => (removed.has(index) ? -1 : steps.push(step) - 1));
  const codes = new Float64Array(edges.length);
  edges.forEach((edge, index) => {
    const first = renumbered[edge.first] ?? -1;
    const then = renumbered[edge.then] ?? -1;
    codes[index] = first < 0 || then < 0 ? -1 : first * steps.length + then;
  });
  const orderings: [number, number][] = [];
  let previous = -1;
  for (const code of codes.sort()) {
    if (code !== previous) orderings.push([Math.floor(code / steps.length) | 0, (code % steps.length) | 0]);
    previous = code;
  }
  return { steps, orderings };
}

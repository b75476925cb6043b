/**
 * Finds the steps that must wait for operations that were already in flight. The plan assumes that those succeed; see
 * `docs/design/decisions/0021-planning-around-pending-operations.md`.
 */
import type { Action, OperationRecord } from '@systole/cib';
import { operationTimeoutMs } from '../configuration/operations.ts';
import type { PendingDependents } from '../graph/transition.ts';
import { type Instance, lineage, type Node, type PrimitiveInstance } from '../observe/cluster-state.ts';
import type { Decisions } from './decide/outcomes.ts';
import { runningDigests } from './decide/renames.ts';
import { verbs } from './decide/verbs.ts';
import type { Steps } from './steps/list-steps.ts';
import type { Step } from './steps/step.ts';

interface InFlight {
  readonly instance: PrimitiveInstance;
  readonly node: Node;
  readonly record: OperationRecord;
}

type Waiters = (operation: InFlight, steps: Steps, decisions: Decisions) => readonly Step[];

export function pendingDependents(
  decisions: Decisions,
  steps: Steps,
  ordered: readonly Step[],
): readonly PendingDependents[] {
  const { state } = decisions;
  const found: PendingDependents[] = [];
  let indexes: ReadonlyMap<Step, number> | undefined;
  for (const instance of state.primitives)
    for (const { node, source, observation } of instance.histories) {
      const record = observation.pending.findLast(({ intervalMs }) => intervalMs === 0);
      if (record === undefined) continue;
      indexes ??= new Map(ordered.map((step, index) => [step, index]));
      const waiting = new Set(waiters.flatMap((find) => find({ instance, node, record }, steps, decisions)));
      const timeoutMs = operationTimeoutMs(state, instance, record.operation, 0);
      found.push({
        resource: source.id,
        node: node.name,
        timeoutMs,
        ...(instance.definition.healthCheck !== undefined && { hasHealthCheck: true }),
        actions: [...waiting].flatMap((step) => indexes?.get(step) ?? []),
      });
    }
  return found;
}

/** The operations whose effect the plan takes for granted, although it is not certain yet. */
function assumed({ instance, record }: InFlight, { roleOf }: Decisions): readonly Action[] {
  if (record.operation === 'promote') return ['promote'];
  if (record.operation === 'demote') return ['promote', 'demote'];
  return instance.role === 'Promoted' || roleOf(instance) === 'Promoted' ? ['start', 'promote'] : ['start'];
}

const performing = (steps: Steps, resource: Instance, verb: Action): readonly Step[] =>
  verb === 'start' ? steps.of(resource, 'start', 'migrate_to', 'migrate_from') : steps.of(resource, verb);

/** Whatever depends on the resource, and the later phases of its own group, clone or bundle. */
const dependents: Waiters = (operation, steps, decisions) =>
  assumed(operation, decisions).flatMap((verb) =>
    lineage(operation.instance).flatMap((resource) => [
      ...steps.of(resource, ...verbs.slice(verbs.indexOf(verb) + 1)),
      ...steps.of(resource, 'notify').filter(({ notice }) => notice?.timing === 'post' && notice.verb === verb),
      ...operation.instance.launched.flatMap((inner) => (inner.replica === undefined ? [] : steps.of(inner, 'probe'))),
      ...laterTurns(resource, verb).flatMap((sibling) => performing(steps, sibling, verb)),
      ...(decisions.dependencies.after[verb].get(resource) ?? [])
        .filter(({ order }) => order !== undefined)
        .flatMap(({ then, thenVerb }) => then.flatMap((one) => performing(steps, one, thenVerb))),
    ]),
  );

/** An unmanaged resource has no stop for its prerequisites to wait for, so they wait for the operation itself. */
const prerequisitesOfUnmanaged: Waiters = ({ instance }, steps, { manages, dependencies }) =>
  (manages(instance) ? [] : lineage(instance))
    .flatMap((resource) => dependencies.after.stop.get(resource) ?? [])
    .flatMap(({ then, thenVerb, strength }) =>
      strength === 'none' ? [] : then.flatMap((one) => steps.of(one, thenVerb)),
    );

function laterTurns(part: Instance, verb: Action): readonly Instance[] {
  if (part.parent?.kind !== 'clone' || !part.parent.isOrdered) return [];
  return part.parent.children.filter(({ index }) => (verb === 'demote' ? index < part.index : index > part.index));
}

/** Everything on the node that a connection or a virtual machine provides. */
const onProvidedNode: Waiters = ({ instance }, steps) =>
  [instance, ...instance.launched].flatMap(({ connectedNode }) =>
    connectedNode === undefined
      ? []
      : [...steps.ofResources, ...(connectedNode.kind === 'guest' ? steps.ofNodes : [])].filter(
          ({ node }) => node === connectedNode,
        ),
  );

/** A resource that moves to such a node keeps running until the node is ready for it. */
const movesToProvidedNode: Waiters = ({ instance: { connectedNode } }, steps) =>
  connectedNode === undefined
    ? []
    : steps.on(connectedNode, 'start').flatMap(({ instance }) => steps.of(instance, 'stop', 'migrate_to'));

/** Whatever would cut off the healthy remote or guest node on which the operation runs. */
const interruptions: Waiters = ({ node }, steps, { accessOf }) =>
  [node.connection, node.connection?.launcher].flatMap((provider) =>
    provider === undefined || provider.isFailed || accessOf(node).type !== 'ready'
      ? []
      : steps.of(provider, 'stop', 'migrate_to', 'migrate_from'),
  );

/** A migration occupies its target, even if placement has since given that room to others. */
const rivalsForTarget: Waiters = ({ instance, record }, steps, { state, constraints, targetOf }) => {
  const target = record.operation === 'migrate_to' ? state.nodeByName.get(record.migrateTarget ?? '') : undefined;
  if (target === undefined || target === targetOf(instance)) return [];
  const own = lineage(instance);
  const excluded = new Set(
    constraints.colocations
      .filter(({ score }) => score < 0)
      .flatMap(({ primary, dependent }) =>
        own.includes(primary) ? dependent : own.includes(dependent) ? primary : [],
      ),
  );
  const usesCapacity = state.options.placementStrategy !== 'default' && instance.utilization.size > 0;
  return steps
    .on(target, 'start')
    .map((start) => start.instance)
    .filter((other) => (usesCapacity && other.utilization.size > 0) || lineage(other).some((one) => excluded.has(one)))
    .flatMap((other) => performing(steps, other, 'start'));
};

/** A removed resource may depend on other removed ones. Without a digest, any new resource may be the same service. */
const relativesOfRemoved: Waiters = ({ instance, node, record }, steps) => {
  if (!instance.isRemoved || instance.parent !== undefined) return [];
  const stops = record.operation === 'start' ? steps.on(node, 'stop').filter((stop) => stop.instance.isRemoved) : [];
  const isUnidentified = runningDigests(instance).every((digest) => digest === undefined);
  return isUnidentified ? [...stops, ...steps.ofResources.filter(({ task }) => task === 'start')] : stops;
};

const waiters: readonly Waiters[] = [
  dependents,
  prerequisitesOfUnmanaged,
  onProvidedNode,
  movesToProvidedNode,
  interruptions,
  rivalsForTarget,
  relativesOfRemoved,
];

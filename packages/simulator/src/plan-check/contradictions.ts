/**
 * Finds the orders that no plan can satisfy, because the configuration also demands the opposite. This is the only excuse
 * for a violated order. It is derived from the configuration and the actions' nodes, never from what the policy engine reports.
 */
import { type Action, allPrimitives, type Order, type Resource, resourceIdOf, type ResourceSet } from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import type { CheckedPlan } from './copies.ts';
import { isSet } from './recorded-cluster.ts';

/** An operation of a primitive, or of everything that a resource, tag or template stands for. */
export type Operation = readonly [id: string, action: Action];

type Precedence = readonly [first: Operation, then: Operation];

export const inverse = { start: 'stop', stop: 'start', promote: 'demote', demote: 'promote' } as const;

const phases: readonly Action[] = ['demote', 'stop', 'start', 'promote'];

/** Whether the configuration puts one planned operation before another, directly or through other planned ones. */
export type MustPrecede = (first: Operation, then: Operation) => boolean;

/** Nearly all plans obey every order, so the configuration is read only at the first question. */
export function configuredPrecedence(plan: CheckedPlan): MustPrecede {
  let successors: ReadonlyMap<string, readonly string[]> | undefined;
  return (first, then) => {
    successors ??= successorsIn(plan);
    const reached = new Set(planned(plan, first));
    for (const operation of reached) for (const next of successors.get(operation) ?? []) reached.add(next);
    return planned(plan, then).some((operation) => reached.has(operation));
  };
}

function successorsIn(plan: CheckedPlan): ReadonlyMap<string, readonly string[]> {
  const orders = plan.configuration.constraints.filter((constraint) => constraint.kind === 'order');
  const precedences = [
    ...orders.flatMap(ofOrder),
    ...[...plan.resources.values()].flatMap(withinResource),
    ...plan.graph.operations.flatMap((action) => withProviders(plan, action)),
  ];
  const successors = new Map<string, readonly string[]>();
  for (const [first, then] of precedences)
    for (const operation of planned(plan, first))
      successors.set(operation, [...(successors.get(operation) ?? []), ...planned(plan, then)]);
  return successors;
}

const planned = (plan: CheckedPlan, [id, action]: Operation): readonly string[] =>
  partsOf(plan, id)
    .filter((part) => plan.graph.performs(part, action))
    .map((part) => `${part} ${action}`);

function partsOf(plan: CheckedPlan, id: string): readonly string[] {
  const resource = plan.resources.get(id);
  if (resource === undefined) {
    const members = plan.configuration.tags.find((tag) => tag.id === id)?.members ?? [];
    return members.filter((member) => plan.resources.has(member)).flatMap((member) => partsOf(plan, member));
  }
  const primitives =
    resource.kind === 'template'
      ? allPrimitives(plan.configuration.resources).filter(({ template }) => template === id)
      : allPrimitives([resource]);
  return primitives.map((primitive) => primitive.id);
}

/** Every pair of a list, so that the order holds even where the operations between the two are not planned. */
const inSequence = (operations: readonly Operation[]): readonly Precedence[] =>
  operations.flatMap((first, index) => operations.slice(index + 1).map((then): Precedence => [first, then]));

const reversed = ([[first, firstAction], [then, thenAction]]: Precedence): Precedence => [
  [then, inverse[thenAction]],
  [first, inverse[firstAction]],
];

function withinResource(resource: Resource): readonly Precedence[] {
  const own = inSequence(phases.map((action) => [resource.id, action]));
  const ordered = resource.meta.flatMap(({ pairs }) => pairs).find(({ name }) => name === 'ordered');
  if (resource.kind !== 'group' || !isSet(ordered?.value ?? 'true')) return own;
  const turns = (['start', 'promote'] as const).flatMap((action) =>
    inSequence(resource.members.map(({ id }) => [id, action])),
  );
  return [...own, ...turns, ...turns.map(reversed)];
}

/** An operation on a remote or guest node needs its connection and its machine. So does a start that waits for a probe there. */
function withProviders(
  { nodes, graph }: CheckedPlan,
  { operation, resource = '', node = '' }: TransitionAction,
): readonly Precedence[] {
  const { kind = 'member', machine } = nodes.get(node) ?? {};
  if (kind === 'member') return [];
  const id = resourceIdOf(resource);
  return [node, machine ?? node].flatMap((provider): readonly Precedence[] => {
    const started: Operation = [provider, 'start'];
    if (operation === 'stop' || operation === 'demote')
      return [
        graph.performs(provider, 'stop')
          ? [
              [id, operation],
              [provider, 'stop'],
            ]
          : [started, [id, operation]],
      ];
    return [
      [started, [id, 'start']],
      [started, [id, 'promote']],
    ];
  });
}

function ofOrder(order: Order): readonly Precedence[] {
  const { first = '', then = '', firstAction = 'start', thenAction = firstAction, orderKind, score } = order;
  if (orderKind === undefined ? score === 0 : orderKind !== 'Mandatory') return [];
  const sets: readonly ResourceSet[] = order.sets ?? [
    { members: [first], action: firstAction },
    { members: [then], action: thenAction },
  ];
  const stages = sets.flatMap(({ members, action = 'start', sequential }) => {
    const operations = members.map((id): Operation => [id, action]);
    return sequential === false ? [operations] : operations.map((operation) => [operation]);
  });
  const forward = stages.flatMap((stage, index) =>
    stage.flatMap((one) => (stages[index + 1] ?? []).map((next): Precedence => [one, next])),
  );
  return order.symmetrical === false ? forward : [...forward, ...forward.map(reversed)];
}

/** Generates small configurations with the features of published guides, and the events that then happen to them. */
import { type Dice, diceFrom } from '../../packages/pe/test/support/random-cib.ts';
import {
  bothDirections,
  type Colocation,
  type Constraint,
  type Event,
  isActivation,
  type Location,
  type Order,
  type Relation,
  type Role,
  scoreText,
  type Service,
  type Experiment,
  type Verb,
} from './model.ts';

const PRIMITIVES_MAX = 8;
const EVENTS = 5;

export function generateExperiment(seed: number): Experiment {
  const dice = diceFrom(seed);
  const nodes = ['n1', 'n2', 'n3', 'n4'].slice(0, dice.pick([2, 2, 3, 3, 4]));
  const services: Service[] = [];
  for (
    let left = 2 + dice.below(5);
    left > 0 && services.flatMap(({ members }) => members).length < PRIMITIVES_MAX;
    left--
  )
    services.push(generateService(dice, services.length, nodes.length));
  const constraints: Constraint[] = [];
  for (const [index, service] of services.entries()) {
    for (const proposal of proposeConstraints(dice, service, services.slice(0, index), nodes)) {
      const candidate = constraintOf(`c${constraints.length}`, proposal);
      if (!hasOrderCycle([...constraints, candidate], services)) constraints.push(candidate);
    }
  }
  const events = Array.from({ length: EVENTS }, () => generateEvent(dice, services, nodes));
  return {
    nodes,
    services,
    constraints,
    stickiness: dice.pick([0, 1, 100, 100, 1000, Infinity, Infinity]),
    hasThreshold: dice.chance(0.5),
    isSelfHealing: dice.chance(0.25),
    quorumPolicy: dice.pick(['stop', 'demote']),
    promotionScores: dice.chance(0.6) ? nodes.map(() => 1000) : nodes.map(() => dice.pick([5, 10, 1000, 10_000])),
    primaryBonus: dice.pick([0, 1, 1, 50]),
    events: dice.chance(0.1) ? [...events, { type: 'quorum loss' }] : events,
  };
}

/** The configuration of the same seed, with health checks, maintenance, moves and the passage of time. */
export function generateTimedExperiment(seed: number): Experiment {
  const basic = generateExperiment(seed);
  const { services, nodes } = basic;
  const dice = diceFrom(~seed);
  const events = Array.from({ length: EVENTS }, (): readonly Event[] => {
    const [service, node] = [dice.pick(services), dice.pick(nodes)];
    const failure = { service, member: dice.pick(service.members), copy: dice.below(4) };
    const other = generateEvent(dice, services, nodes);
    return dice.pick<readonly Event[]>([
      // The health check of a group belongs to its last member.
      [
        { type: 'sick', ...failure, member: service.members.at(-1) ?? '', isEverywhere: dice.chance(0.6) },
        { type: 'wait' },
      ],
      [{ type: 'broken', ...failure, isEverywhere: true }, { type: 'wait' }],
      [{ type: 'maintenance', service }, other],
      [{ type: 'move', service, node }],
      [other],
      [other],
      [dice.pick<Event>([{ type: 'wait' }, { type: 'end maintenance' }, { type: 'faults end' }])],
    ]);
  }).flat();
  return {
    ...basic,
    isSelfHealing: dice.chance(0.75),
    hasHealthChecks: true,
    events: [...events, { type: 'faults end' }],
  };
}

function generateService(dice: Dice, index: number, nodeCount: number): Service {
  const name = dice.pick(['app', 'app', 'app', 'vm', 'grp', 'grp', 'cl', 'cl', 'cl', 'db', 'db', 'db']);
  const id = `${name}${index}`;
  const kind = name === 'db' ? 'promotable' : name === 'cl' ? 'clone' : 'single';
  const isGroup = name === 'grp' || (name === 'cl' && dice.chance(0.25));
  return {
    id,
    kind,
    members: isGroup ? [`${id}a`, `${id}b`] : [kind === 'single' ? id : `${id}a`],
    max: kind === 'single' ? 1 : dice.chance(0.25) ? 2 : nodeCount,
    isInterleaved: kind !== 'single' && dice.chance(0.7),
    isCritical: dice.chance(0.9),
    migrates: name === 'vm',
    priority: dice.chance(0.1) ? 10 : 0,
  };
}

export type Proposal = readonly [kind: Relation['kind'], text: string, ...relations: readonly Relation[]];

export const constraintOf = (id: string, [kind, text, ...relations]: Proposal): Constraint => ({
  id,
  text: `${kind} ${id} ${text}`,
  relations,
});

const withRole = ({ id }: Service, role: Role): string => (role === undefined ? id : `${id}:${role}`);

export function location(service: Service, role: Role, node: string, score: number): Proposal {
  const relation: Location = { kind: 'location', service, role, node, score };
  return [
    'location',
    `${service.id} ${role === undefined ? '' : `role=${role} `}${scoreText(score)}: ${node}`,
    relation,
  ];
}

export const together = (
  dependent: Service,
  primary: Service,
  score: number,
  dependentRole?: Role,
  primaryRole?: Role,
): Colocation => ({
  kind: 'colocation',
  dependent,
  dependentRole,
  primary,
  primaryRole,
  score,
});

export const ordered = (
  first: Service,
  firstVerb: Verb,
  later: Service,
  laterVerb: Verb,
  more: Partial<Order> = {},
): Order => ({
  kind: 'order',
  first,
  firstVerb,
  later,
  laterVerb,
  isMandatory: true,
  isSymmetric: true,
  ...more,
});

export const colocation = (one: Colocation): Proposal => [
  'colocation',
  `${scoreText(one.score)}: ${withRole(one.dependent, one.dependentRole)} ${withRole(one.primary, one.primaryRole)}`,
  one,
];

export const order = (one: Order): Proposal => [
  'order',
  `${one.isMandatory ? 'Mandatory' : 'Optional'}: ${one.first.id}:${one.firstVerb} ${one.later.id}:${one.laterVerb}${one.isSymmetric ? '' : ' symmetrical=false'}`,
  one,
];

function* proposeConstraints(
  dice: Dice,
  service: Service,
  earlier: readonly Service[],
  nodes: readonly string[],
): Iterable<Proposal> {
  const ownRole = (): Role => (service.kind === 'promotable' && dice.chance(0.6) ? 'Promoted' : undefined);
  while (dice.chance(0.3))
    yield location(service, ownRole(), dice.pick(nodes), dice.pick([50, 200, Infinity, -Infinity, -Infinity]));
  if (earlier.length >= 2 && dice.chance(0.12)) yield* proposeSets(dice, service, earlier);
  for (let chance = 0.8; earlier.length > 0 && dice.chance(chance); chance = 0.2) {
    const other = dice.pick(earlier);
    const role = ownRole();
    const otherRole =
      other.kind === 'promotable'
        ? dice.pick<Role>(['Promoted', 'Promoted', 'Promoted', 'Unpromoted', undefined])
        : undefined;
    const score = dice.pick([Infinity, Infinity, Infinity, Infinity, Infinity, 2000, -5000, -Infinity]);
    if (dice.chance(0.7)) yield colocation(together(service, other, score, role, otherRole));
    if (dice.chance(0.75))
      yield* proposeOrders(
        dice,
        other,
        otherRole === 'Promoted' ? 'promote' : 'start',
        service,
        role === undefined ? 'start' : 'promote',
      );
  }
}

function* proposeOrders(
  dice: Dice,
  first: Service,
  firstVerb: Verb,
  later: Service,
  laterVerb: Verb,
): Iterable<Proposal> {
  const usual = ordered(first, firstVerb, later, laterVerb);
  const style = dice.pick(['usual', 'usual', 'usual', 'usual', 'optional', 'asymmetric', 'mirrored', 'any', 'any']);
  if (style === 'usual') yield order(usual);
  if (style === 'optional') yield order({ ...usual, isMandatory: false });
  if (style === 'asymmetric') yield order({ ...usual, isSymmetric: false });
  if (style === 'mirrored') for (const half of bothDirections(usual)) yield order({ ...half, isSymmetric: false });
  if (style !== 'any') return;
  const verbOf = ({ kind }: Service): Verb =>
    dice.pick<Verb>(kind === 'promotable' ? ['start', 'stop', 'promote', 'demote'] : ['start', 'stop']);
  const verbs = [verbOf(first), verbOf(later)] as const;
  // A prerequisite is always an earlier service, so that requirements form no cycle.
  const isReversed = !verbs.every(isActivation) && dice.chance(0.5);
  const isSymmetric = dice.chance(0.6);
  yield order(
    isReversed
      ? ordered(later, verbs[1], first, verbs[0], { isSymmetric })
      : ordered(first, verbs[0], later, verbs[1], { isSymmetric }),
  );
}

function* proposeSets(dice: Dice, c: Service, earlier: readonly Service[]): Iterable<Proposal> {
  const at = dice.below(earlier.length - 1);
  const [a, b] = earlier.slice(at, at + 2) as [Service, Service];
  const after = (first: Service, later: Service): Order => ordered(first, 'start', later, 'start');
  yield dice.pick<Proposal>([
    ['order', `Mandatory: ${a.id} ${b.id} ${c.id}`, after(a, b), after(b, c)],
    ['order', `Mandatory: ( ${a.id} ${b.id} ) ${c.id}`, after(a, c), after(b, c)],
    ['order', `Mandatory: ${a.id} ( ${b.id} ${c.id} )`, after(a, b), after(a, c)],
  ]);
  yield dice.pick<Proposal>([
    ['colocation', `INFINITY: ${a.id} ${b.id} ${c.id}`, together(b, a, Infinity), together(c, b, Infinity)],
    ['colocation', `INFINITY: ( ${b.id} ${c.id} ) ${a.id}`, together(b, a, Infinity), together(c, a, Infinity)],
    ['colocation', `INFINITY: ${c.id} ( ${a.id} ${b.id} )`, together(c, a, Infinity), together(c, b, Infinity)],
  ]);
}

/** Whether the orders, with each service's own sequence of operations, could make an action wait for itself. */
function hasOrderCycle(constraints: readonly Constraint[], services: readonly Service[]): boolean {
  const orders = constraints.flatMap(({ relations }) => relations.filter((one) => one.kind === 'order'));
  const edges = [
    ...orders
      .flatMap(bothDirections)
      .map((one) => [`${one.first.id} ${one.firstVerb}`, `${one.later.id} ${one.laterVerb}`]),
    ...services.flatMap(({ id }) => [
      [`${id} demote`, `${id} stop`],
      [`${id} stop`, `${id} start`],
      [`${id} start`, `${id} promote`],
    ]),
  ];
  return edges.some(([from, to]) => {
    const reached = new Set([to]);
    for (const one of reached) for (const [first, next] of edges) if (first === one) reached.add(next);
    return reached.has(from);
  });
}

function generateEvent(dice: Dice, services: readonly Service[], nodes: readonly string[]): Event {
  const [service, node] = [dice.pick(services), dice.pick(nodes)];
  const failure = { service, member: dice.pick(service.members), copy: dice.below(4) };
  return dice.pick<Event>([
    { type: 'crash', ...failure },
    { type: 'crash', ...failure },
    { type: 'broken', ...failure },
    { type: 'broken', ...failure },
    { type: 'power cut', node },
    { type: 'standby', node },
    { type: 'return', node },
    { type: 'return', node },
    { type: 'stop', service },
    { type: 'start', service },
    { type: 'cleanup', service },
    { type: 'ban', service, node },
  ]);
}

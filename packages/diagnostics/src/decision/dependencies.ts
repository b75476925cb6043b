/** Reads the configuration as a graph of resources and the order and colocation constraints between them. */
import type { Dependencies, Dependency, ResourceOutline } from '@systole/api';
import {
  type Action,
  allPrimitives,
  type Colocation,
  type Configuration,
  INFINITY,
  membersOf,
  type Order,
  type Resource,
  type ResourceSet,
  servicesOfConfiguration,
} from '@systole/cib';

/** Two large unordered sets relate every pair of their members, which is far more than can be drawn. */
const pairsOfConstraintMax = 1000;

/** One side of a relation: a resource, with the action or role that the constraint names. */
interface Side {
  readonly id: string;
  readonly action?: Action | undefined;
  readonly role?: string | undefined;
}

type Pair = readonly [primary: Side, dependent: Side];

export function dependenciesOf(configuration: Configuration): Dependencies {
  const expand = expanderOf(configuration);
  const relations = configuration.constraints.filter((one) => one.kind === 'order' || one.kind === 'colocation');
  const sets = relations.flatMap((one) => one.sets ?? []);
  const resolved = (set: ResourceSet): ResourceSet => {
    const own = set.idRef === undefined ? set : (sets.find(({ id }) => id === set.idRef) ?? set);
    return { ...own, members: own.members.flatMap(expand) };
  };
  return {
    resources: configuration.resources.flatMap((resource): readonly ResourceOutline[] =>
      resource.kind === 'template' ? [] : [{ id: resource.id, kind: resource.kind, members: idsWithin(resource) }],
    ),
    constraints: relations.flatMap((constraint) => {
      const own = (constraint.sets ?? setsOfPlain(constraint)).map(resolved);
      // Order sets are written first to last. Colocation sets are written from the dependent to the primary.
      const pairs = pairsOf(constraint.kind === 'order' ? own : own.toReversed());
      const describe = ([primary, dependent]: Pair): Dependency => ({
        id: constraint.id,
        primary: primary.id,
        dependent: dependent.id,
        ...(constraint.kind === 'order'
          ? order(constraint, primary, dependent)
          : colocation(constraint, primary, dependent)),
      });
      return pairs.take(pairsOfConstraintMax).map(describe).toArray();
    }),
  };
}

/** Returns a lookup from a top-level resource to those that it cannot run without. The graph is read at the first call. */
export function needsIn(configuration: Configuration): (resource: string) => readonly string[] {
  let needs: ReadonlyMap<string, readonly Dependency[]> | undefined;
  const tops = new Map<string, string>();
  /** For a stateless service, the order of `--needs` names only its address. */
  const settings = new Map<string, readonly string[]>();
  const topOf = (id: string): string => tops.get(id) ?? id;
  return (resource) => {
    if (needs === undefined) {
      const { resources, constraints } = dependenciesOf(configuration);
      for (const { id, members } of resources) for (const member of members) tops.set(member, id);
      for (const service of servicesOfConfiguration(configuration))
        settings.set(
          service.name,
          service.needs.flatMap((one) => (one.isSetting ? one.service : [])),
        );
      const mandatory = constraints.filter(({ kind, isMandatory }) => isMandatory && kind !== 'anti-colocation');
      needs = Map.groupBy(mandatory, ({ dependent }) => topOf(dependent));
    }
    const primaries = (needs.get(resource) ?? []).map(({ primary }) => topOf(primary));
    return [...primaries, ...(settings.get(resource) ?? [])];
  };
}

/** The mandatory anti-colocations between two resources, in any role, that keep one off the other's nodes. */
export const antiColocationsIn = ({ constraints }: Configuration): readonly Colocation[] =>
  constraints
    .filter((one) => one.kind === 'colocation')
    .filter(
      ({ score = 0, sets, dependentRole, primaryRole }) =>
        score <= -INFINITY &&
        sets === undefined &&
        [dependentRole, primaryRole].every((role = 'Started') => role === 'Started'),
    );

const idsWithin = (resource: Resource): readonly string[] =>
  membersOf(resource).flatMap((member) => [member.id, ...idsWithin(member)]);

/** A tag or a template in a constraint stands for the resources that it names or that use it. */
function expanderOf({ tags, resources }: Configuration): (id: string) => readonly string[] {
  const tagged = new Map(tags.map(({ id, members }) => [id, members]));
  const users = Map.groupBy(allPrimitives(resources), ({ template }) => template);
  return (id) => tagged.get(id) ?? users.get(id)?.map((user) => user.id) ?? [id];
}

/** A constraint between two resources, in the form of two unordered sets. */
function setsOfPlain(constraint: Order | Colocation): readonly ResourceSet[] {
  const set = (id = '', rest: Omit<Side, 'id'>): ResourceSet =>
    ({ members: [id], sequential: false, ...rest }) as ResourceSet;
  if (constraint.kind === 'colocation') {
    const { dependent, dependentRole, primary, primaryRole } = constraint;
    return [set(dependent, { role: dependentRole }), set(primary, { role: primaryRole })];
  }
  const { first, firstAction, then, thenAction = firstAction } = constraint;
  return [set(first, { action: firstAction }), set(then, { action: thenAction })];
}

/** `sets` are in the order from primary to dependent. */
function* pairsOf(sets: readonly ResourceSet[]): Generator<Pair> {
  let previous: readonly Side[] = [];
  for (const { members, sequential = true, action, role } of sets) {
    const sides = members.map((id): Side => ({ id, action, role }));
    for (const dependent of sequential ? sides.slice(0, 1) : sides)
      for (const primary of previous) yield [primary, dependent];
    if (sequential) for (const [index, side] of sides.slice(1).entries()) yield [sides[index] as Side, side];
    previous = sequential ? sides.slice(-1) : sides;
  }
}

type Relation = Pick<Dependency, 'kind' | 'isMandatory' | 'text'>;

const verbs: Readonly<Record<Action, string>> = {
  start: 'starts',
  stop: 'stops',
  promote: 'is promoted',
  demote: 'is demoted',
};

function order({ orderKind, score }: Order, first: Side, then: Side): Relation {
  const kind = orderKind ?? (score === 0 ? 'Optional' : 'Mandatory');
  const sequence = `${then.id} ${verbs[then.action ?? 'start']} after ${first.id} ${verbs[first.action ?? 'start']}`;
  const texts = {
    Mandatory: sequence,
    Optional: `${sequence}, if both happen together`,
    Serialize: `${then.id} and ${first.id} never start or stop at the same time`,
  };
  return { kind: 'order', isMandatory: kind === 'Mandatory', text: texts[kind] };
}

function colocation({ score = 0 }: Colocation, primary: Side, dependent: Side): Relation {
  const name = ({ id, role = 'Started' }: Side): string => (role === 'Started' ? id : `${id} (${role.toLowerCase()})`);
  const isMandatory = Math.abs(score) >= INFINITY;
  const [together, apart] = isMandatory ? ['must run', 'must not run'] : ['prefers to run', 'prefers not to run'];
  const verb = score < 0 ? apart : together;
  return {
    kind: score < 0 ? 'anti-colocation' : 'colocation',
    isMandatory,
    text: `${name(dependent)} ${verb} with ${name(primary)}${isMandatory ? '' : ` (score ${score})`}`,
  };
}

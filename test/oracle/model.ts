/** The oracle's own description of a configuration and of what runs. It shares no code with the policy engine. */

export type Verb = 'start' | 'stop' | 'promote' | 'demote';
export type Role = 'Promoted' | 'Unpromoted' | undefined;

export interface Service {
  readonly id: string;
  readonly kind: 'single' | 'clone' | 'promotable';
  /** Its primitives. Several form a group. */
  readonly members: readonly string[];
  /** The number of instances. */
  readonly max: number;
  readonly isInterleaved: boolean;
  readonly isCritical: boolean;
  readonly migrates: boolean;
  readonly priority: number;
}

export interface Location {
  readonly kind: 'location';
  readonly service: Service;
  readonly role: Role;
  readonly node: string;
  readonly score: number;
}

export interface Colocation {
  readonly kind: 'colocation';
  readonly dependent: Service;
  readonly dependentRole: Role;
  readonly primary: Service;
  readonly primaryRole: Role;
  readonly score: number;
}

export interface Order {
  readonly kind: 'order';
  readonly first: Service;
  readonly firstVerb: Verb;
  readonly later: Service;
  readonly laterVerb: Verb;
  readonly isMandatory: boolean;
  readonly isSymmetric: boolean;
}

export type Relation = Location | Colocation | Order;

/** One statement. With a resource set, it means several relations. */
export interface Constraint {
  readonly id: string;
  readonly text: string;
  readonly relations: readonly Relation[];
}

export type Event =
  | { readonly type: 'power cut' | 'standby' | 'return'; readonly node: string }
  | { readonly type: 'stop' | 'start' | 'cleanup'; readonly service: Service }
  /** After a `crash`, the primitive can start again. If it is `broken`, it cannot on that node. */
  | { readonly type: 'crash' | 'broken'; readonly service: Service; readonly member: string; readonly copy: number }
  | { readonly type: 'ban'; readonly service: Service; readonly node: string }
  | { readonly type: 'quorum loss' };

export interface Experiment {
  readonly nodes: readonly string[];
  readonly services: readonly Service[];
  readonly constraints: readonly Constraint[];
  readonly stickiness: number;
  readonly hasThreshold: boolean;
  readonly isSelfHealing: boolean;
  readonly quorumPolicy: 'stop' | 'demote';
  /** The promotion score that agents publish on each node, and what they add while they are promoted. */
  readonly promotionScores: readonly number[];
  readonly primaryBonus: number;
  readonly events: readonly Event[];
}

/** How much of a service runs on one node: its first `members`, perhaps promoted. */
export interface Copy {
  readonly node: string;
  readonly members: number;
  readonly isPromoted: boolean;
}

export type World = ReadonlyMap<Service, readonly Copy[]>;

export const isActivation = (verb: Verb): boolean => verb === 'start' || verb === 'promote';

const opposite = { start: 'stop', stop: 'start', promote: 'demote', demote: 'promote' } as const;

export const scoreText = (score: number): string =>
  Number.isFinite(score) ? String(score) : `${score < 0 ? '-' : ''}INFINITY`;

export function servicesIn(relation: Relation): readonly Service[] {
  if (relation.kind === 'location') return [relation.service];
  return relation.kind === 'order' ? [relation.first, relation.later] : [relation.dependent, relation.primary];
}

/** The order, and its inverse if it is symmetric. */
export function bothDirections(order: Order): readonly Order[] {
  const { first, firstVerb, later, laterVerb, isSymmetric } = order;
  const inverse = { first: later, firstVerb: opposite[laterVerb], later: first, laterVerb: opposite[firstVerb] };
  return isSymmetric ? [order, { ...order, ...inverse }] : [order];
}

/** An instance needs the other clone's instance on its own node. */
export const isPerNode = ({ first, later }: Order): boolean =>
  first.kind !== 'single' && later.kind !== 'single' && later.isInterleaved;

function statementsOf(service: Service, isStopped: boolean): readonly string[] {
  const { id, kind, members, max, isInterleaved, isCritical, migrates, priority } = service;
  const meta = [
    `critical=${isCritical} target-role=${isStopped ? 'Stopped' : 'Started'}`,
    ...(priority > 0 ? [`priority=${priority}`] : []),
    ...(migrates ? ['allow-migrate=true'] : []),
  ].join(' ');
  const monitors = `op monitor interval=10s${kind === 'promotable' ? ' op monitor interval=9s role=Promoted' : ''}`;
  const primitives = members.map((member) => `primitive ${member} ocf:test:${member} ${monitors}`);
  const inner = members.length > 1 ? `${id}-group` : members.join('');
  const group = `group ${kind === 'single' ? id : inner} ${members.join(' ')}`;
  if (kind === 'single')
    return members.length > 1 ? [...primitives, `${group} meta ${meta}`] : [`${primitives.join('')} meta ${meta}`];
  const settings = `clone-max=${max} interleave=${isInterleaved} promotable=${kind === 'promotable'}`;
  return [...primitives, ...(members.length > 1 ? [group] : []), `clone ${id} ${inner} meta ${meta} ${settings}`];
}

/** The configuration in the shell's language. */
export const scriptOf = (
  experiment: Experiment,
  constraints: readonly Constraint[],
  stopped: ReadonlySet<Service>,
): string =>
  [
    `property no-quorum-policy=${experiment.quorumPolicy}`,
    [
      `rsc_defaults resource-stickiness=${scoreText(experiment.stickiness)}`,
      ...(experiment.hasThreshold ? ['migration-threshold=1'] : []),
      ...(experiment.isSelfHealing ? ['self-healing=true'] : []),
    ].join(' '),
    'primitive power stonith:fence_test meta target-role=Stopped',
    ...experiment.services.flatMap((service) => statementsOf(service, stopped.has(service))),
    ...constraints.map(({ text }) => text),
  ].join('\n');

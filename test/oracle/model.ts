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
  | { readonly type: 'stop' | 'start' | 'cleanup' | 'maintenance'; readonly service: Service }
  | Failure
  | { readonly type: 'ban' | 'move'; readonly service: Service; readonly node: string }
  | { readonly type: 'quorum loss' | 'end maintenance' }
  /** The clock advances by more than the longest delay between retries. */
  | { readonly type: 'wait' }
  /** Every fault ends without a cleanup, and the clock advances until self-healing has had time to recover. */
  | { readonly type: 'faults end' };

/** After a `crash`, the primitive can start again. If it is `broken`, it cannot. If it is `sick`, only its health check fails. */
export interface Failure {
  readonly type: 'crash' | 'broken' | 'sick';
  readonly service: Service;
  readonly member: string;
  readonly copy: number;
  /** By default, the fault is on the node of one copy. */
  readonly isEverywhere?: boolean;
}

export interface Experiment {
  readonly nodes: readonly string[];
  readonly services: readonly Service[];
  readonly constraints: readonly Constraint[];
  readonly stickiness: number;
  readonly hasThreshold: boolean;
  readonly isSelfHealing: boolean;
  readonly hasHealthChecks?: boolean;
  readonly quorumPolicy: 'stop' | 'demote';
  /** The promotion score that agents publish on each node, and what they add while they are promoted. */
  readonly promotionScores: readonly number[];
  readonly primaryBonus: number;
  readonly events: readonly Event[];
}

/** A single primitive, unless `more` says otherwise. */
export const serviceOf = (id: string, more: Partial<Service> = {}): Service => ({
  id,
  kind: 'single',
  members: [(more.kind ?? 'single') === 'single' ? id : `${id}a`],
  max: 1,
  isInterleaved: false,
  isCritical: true,
  migrates: false,
  priority: 0,
  ...more,
});

export function experimentOf(nodeCount: number, services: readonly Service[], more: Partial<Experiment>): Experiment {
  const nodes = Array.from({ length: nodeCount }, (_, index) => `n${index + 1}`);
  return {
    nodes,
    services,
    constraints: [],
    stickiness: 0,
    hasThreshold: false,
    isSelfHealing: false,
    quorumPolicy: 'stop',
    promotionScores: nodes.map(() => 1000),
    primaryBonus: 0,
    events: [],
    ...more,
  };
}

/** How much of a service runs on one node: its first `members`, perhaps promoted. */
export interface Copy {
  readonly node: string;
  readonly members: number;
  readonly isPromoted: boolean;
}

export type World = ReadonlyMap<Service, readonly Copy[]>;

export const isActivation = (verb: Verb): boolean => verb === 'start' || verb === 'promote';

/** `key` is `MEMBER@NODE`. */
export const memberOf = (key: string): string => key.slice(0, key.indexOf('@'));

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

/** What the operator has set on services. */
export interface Settings {
  readonly stopped: ReadonlySet<Service>;
  readonly inMaintenance: ReadonlySet<Service>;
}

function statementsOf(
  service: Service,
  experiment: Experiment,
  { stopped, inMaintenance }: Settings,
): readonly string[] {
  const { id, kind, members, max, isInterleaved, isCritical, migrates, priority } = service;
  const meta = [
    `critical=${isCritical} target-role=${stopped.has(service) ? 'Stopped' : 'Started'}`,
    ...(priority > 0 ? [`priority=${priority}`] : []),
    ...(inMaintenance.has(service) ? ['maintenance=true'] : []),
    ...(experiment.hasHealthChecks === true ? ['health-check=tcp://localhost:80'] : []),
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
export const scriptOf = (experiment: Experiment, constraints: readonly Constraint[], settings: Settings): string =>
  [
    `property no-quorum-policy=${experiment.quorumPolicy}`,
    [
      `rsc_defaults resource-stickiness=${scoreText(experiment.stickiness)}`,
      ...(experiment.hasThreshold ? ['migration-threshold=1'] : []),
      ...(experiment.isSelfHealing ? ['self-healing=true'] : []),
    ].join(' '),
    'primitive power stonith:fence_test meta target-role=Stopped',
    ...experiment.services.flatMap((service) => statementsOf(service, experiment, settings)),
    ...constraints.map(({ text }) => text),
  ].join('\n');

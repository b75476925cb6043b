/**
 * L3: operations in flight and grace periods do not delay independent recovery. The law runs the policy engine on the DC's
 * current CIB to find the actions that could start. It determines independence from the run's settings, not from the code under test:
 * resources are related if `with` connects them, and so is everything that runs on or hosts a remote or guest node. So are
 * the services of `service add`, because commands tie them together at any time; S97 judges their delays.
 */
import { type Cib, policyInput } from '@systole/cib';
import { type CrmEffect, type Ordered, withCommandsPending } from '@systole/crm';
import { schedule, type Transition, type TransitionAction } from '@systole/pe';
import { type ClusterSettings } from '../../plan/settings.ts';
import type { Law, TrueWorld } from '../shared/law.ts';
import { GracePeriods } from './l3-grace-periods.ts';

/**
 * Maximum delay. The pause after a failed transition takes one second, and detecting a stalled transition takes two.
 */
const timeoutMs = 4000;
const checkIntervalMs = 1000;
/** The record of a promotion or demotion replaces that of the start. */
const leavesActive: ReadonlySet<string> = new Set(['start', 'promote', 'demote']);

interface Operation {
  readonly operation: string;
  readonly resource?: string | undefined;
  readonly node?: string | undefined;
}

interface Dc {
  readonly machine: number;
  cib?: Cib;
  asked?: Extract<CrmEffect, { type: 'schedule' }>;
  isDc: boolean;
  hasQuorum: boolean;
  /** Fencing has failed or a command was refused, and the DC has not planned since. */
  hasGivenUp: boolean;
  readonly graces: GracePeriods;
  /** Until this time the DC is paused. */
  pausedUntil: number;
  /** Until this time the DC must not plan, for example because nodes may still be booting. */
  barrierUntil: number;
  checkedAt: number;
  changedAt: number;
  /** The DC's commands that have no result yet, by operation id. The value is undefined until the command is sent. */
  readonly orders: Map<string, (Operation & { readonly ordered?: Ordered }) | undefined>;
  /** The time since which each independent action could have started. */
  due: ReadonlyMap<string, number>;
}

export function recoversIndependently(): Law {
  const daemons = new Map<number, Dc>();
  return {
    id: 'L3',
    statement:
      'fencing, and actions that are independent of the operations in flight and of awaited nodes, do not wait for them',
    see: (event, world) => {
      if (event.type === 'daemonStarted') daemons.set(event.daemon, newDc(event.machine));
      if (event.type === 'daemonEnded') daemons.delete(event.daemon);
      if (event.type === 'fault' && (event.fault.kind === 'pause' || event.fault.kind === 'stun')) {
        const { fault } = event;
        for (const dc of daemons.values())
          if (fault.kind === 'stun' || fault.node === dc.machine) pause(dc, world.now + fault.forMs + checkIntervalMs);
      }
      const dc = 'daemon' in event ? daemons.get(event.daemon) : undefined;
      if (dc === undefined) return undefined;
      // An idle daemon causes no events, so check the state before this event, which has lasted since `changedAt`.
      const text = world.now - dc.checkedAt < checkIntervalMs ? undefined : check(dc, world);
      if (event.type === 'cib') dc.cib = event.cib;
      if (event.type === 'seen' && event.seen.part === 'crm') {
        dc.graces.see(event.seen.effect, world.now, world.settings.noQuorumPolicy === 'ignore');
        note(dc, event.seen.effect, world.now);
      }
      dc.changedAt = world.now;
      return text;
    },
  };
}

const newDc = (machine: number): Dc => ({
  machine,
  isDc: false,
  hasQuorum: false,
  hasGivenUp: false,
  graces: new GracePeriods(),
  pausedUntil: 0,
  barrierUntil: 0,
  checkedAt: 0,
  changedAt: 0,
  orders: new Map(),
  due: new Map(),
});

function pause(dc: Dc, until: number): void {
  dc.pausedUntil = Math.max(dc.pausedUntil, until);
  dc.due = new Map();
}

function note(dc: Dc, effect: CrmEffect, now: number): void {
  if (effect.type === 'startTimer' || effect.type === 'stopTimer') {
    const { awaits } = effect;
    if (awaits?.type === 'readiness') dc.barrierUntil = effect.type === 'startTimer' ? now + effect.delayMs : 0;
    else if (awaits !== undefined && effect.type === 'stopTimer') dc.orders.delete(awaits.operationId);
    else if (awaits !== undefined) dc.orders.set(awaits.operationId, undefined);
  } else if (effect.type === 'schedule') {
    dc.asked = effect;
    dc.hasGivenUp = false;
  } else if (effect.type === 'fence' && dc.orders.has(effect.requestId)) {
    dc.orders.set(effect.requestId, { operation: effect.action, node: effect.target });
  } else if (effect.type === 'send' && effect.message.type === 'perform') {
    const { operationId, action, transitionKey } = effect.message;
    const ordered = { action, transitionKey, orderedBy: '' };
    if (dc.orders.has(operationId)) dc.orders.set(operationId, { ...action, ordered });
    dc.due = new Map([...dc.due].filter(([name]) => name !== nameOf(action)));
  } else if (effect.type === 'report') {
    const { event, fields } = effect;
    if (event === 'controller.state') dc.isDc = String(fields['to']).startsWith('dc.');
    if (event.startsWith('quorum.')) dc.hasQuorum = event === 'quorum.held';
    if (['fencing.failed', 'fencing.refused', 'operation.refused'].includes(event)) dc.hasGivenUp = true;
    if (!dc.isDc || !dc.hasQuorum || dc.hasGivenUp) dc.due = new Map();
  }
}

function check(dc: Dc, world: TrueWorld): string | undefined {
  const { asked, graces, isDc, hasQuorum, hasGivenUp, pausedUntil, barrierUntil, orders } = dc;
  const before = dc.due;
  dc.checkedAt = world.now;
  dc.due = new Map();
  if (dc.cib === undefined || asked === undefined || !isDc || !hasQuorum || hasGivenUp) return undefined;
  const cib = graces.isRunning ? graces.withoutLosses(dc.cib) : dc.cib;
  if (world.now < Math.max(pausedUntil, barrierUntil)) return undefined;
  const sent = [...orders.values()].filter((one) => one !== undefined);
  const inFlight = [...sent, ...pendingIn(cib)];
  if ((inFlight.length === 0 && !graces.isRunning) || sent.length < orders.size) return undefined;
  // A cleanup erases the record of an operation in flight, but the operation still counts for placement.
  const known = withCommandsPending(
    cib,
    sent.flatMap(({ ordered }) => ordered ?? []),
  );
  const { transition } = schedule(
    policyInput({ ...known, header: asked.cib.header }, asked.cib.header.hasQuorum === true),
    { now: asked.at, timeZone: 'UTC' },
  );
  const independent = firstActions(transition).filter((action) => {
    const instances = instancesOf(action, cib, transition);
    if (graces.isRunning && !graces.isDue(action, transition)) return false;
    if (leadsToStart(action, transition) && inFlight.some((one) => isUnidentified(one, cib, world.settings)))
      return false;
    if (inFlight.some((one) => restartsWithItsNode(action, one, transition))) return false;
    return inFlight.every((one) => isIndependent(action, instances, one, world.settings));
  });
  dc.due = new Map(
    independent
      .map(nameOf)
      .map((name) => [name, before.get(name) ?? Math.max(dc.changedAt, pausedUntil, barrierUntil)]),
  );
  const late = [...dc.due].filter(([, since]) => world.now - since > timeoutMs).map(([name]) => name);
  if (late.length === 0) return undefined;
  const during = inFlight[0] === undefined ? 'a grace period' : nameOf(inFlight[0]);
  return `${world.nameOf(dc.machine)} has delayed ${late.join(', ')} during ${during}`;
}

const nameOf = ({ operation, resource, node }: Operation): string =>
  `${operation} of ${resource === undefined ? node : `${resource} on ${node}`}`;

/** A start, or the stop of a move or restart, which would only prolong the outage while the start has to wait. */
const leadsToStart = ({ operation, resource, instance }: TransitionAction, { actions }: Transition): boolean =>
  (operation === 'start' || operation === 'stop') &&
  actions.some((one) => one.operation === 'start' && one.resource === resource && one.instance === instance);

/** A removed resource without a record of its start may be the same service as any other. */
const isUnidentified = (
  { resource = '' }: Operation,
  { configuration, status }: Cib,
  settings: ClusterSettings,
): boolean =>
  configured(resource, settings) !== undefined &&
  !configuration.resources.some(({ id }) => resource.startsWith(id)) &&
  status.nodes
    .flatMap(({ history }) => history.filter(({ id }) => id === resource))
    .flatMap(({ operations }) => operations)
    // A promotion or demotion records the parameters only when it completes.
    .every((record) => !leavesActive.has(record.operation) || (record.operation !== 'start' && record.status === -1));

const pendingIn = ({ status }: Cib): readonly Operation[] =>
  status.nodes
    .filter(({ inCluster }) => inCluster === 'true')
    .flatMap(({ name: node, history }) =>
      history.flatMap(({ id: resource, operations }) =>
        operations.filter((record) => record.status === -1).map(({ operation }) => ({ operation, resource, node })),
      ),
    );

/** The fencing and agent actions that have no real predecessor in the transition. */
function firstActions({ actions, orderings }: Transition): readonly TransitionAction[] {
  const next = Map.groupBy(orderings, ([first]) => first);
  const isReal = ({ kind, isImplied }: TransitionAction): boolean => kind !== 'pseudo' || isImplied === true;
  const reached = new Set([...actions.entries()].flatMap(([index, action]) => (isReal(action) ? [index] : [])));
  const preceded = new Set<number>();
  for (const first of reached) {
    for (const [, then] of next.get(first) ?? []) {
      preceded.add(then);
      reached.add(then);
    }
  }
  // Every start waits for the fencing of a guest, and a healthy resource is not stopped before it can start again.
  const fencesGuest = actions.some(({ isImplied }) => isImplied === true);
  return actions.filter(
    ({ kind, operation }, index) =>
      !preceded.has(index) &&
      (kind === 'fence' || (kind === 'rsc' && !(fencesGuest && (operation === 'stop' || operation === 'demote')))),
  );
}

/**
 * The action and, for a clone, the instances that are planned or active elsewhere, because a clone is ordered as a
 * whole.
 */
function instancesOf(action: TransitionAction, { status }: Cib, { actions }: Transition): readonly Operation[] {
  const { resource } = action;
  if (resource?.endsWith('-p') !== true) return [action];
  const active = status.nodes.flatMap(({ name: node, history }) =>
    history
      .filter(
        ({ id, operations }) => id === resource && operations.some(({ operation }) => leavesActive.has(operation)),
      )
      .map(() => ({ operation: 'start', resource, node })),
  );
  return [...actions.filter((other) => other.resource === resource), ...active];
}

/**
 * A remote or guest node restarts only after all resources on it have stopped. If one of those stops has to wait,
 * stopping the others early would prolong their outage.
 */
function restartsWithItsNode(action: TransitionAction, running: Operation, { actions }: Transition): boolean {
  const isPlanned = (operation: string, resource?: string, node?: string): boolean =>
    actions.some((one) => one.operation === operation && one.resource === resource && (node ?? one.node) === one.node);
  return (
    action.operation === 'stop' &&
    isPlanned('start', action.resource, action.node) &&
    isPlanned('stop', action.node) &&
    isPlanned('stop', running.resource, action.node)
  );
}

function isIndependent(
  action: TransitionAction,
  instances: readonly Operation[],
  running: Operation,
  settings: ClusterSettings,
): boolean {
  const isFencing = ['reboot', 'off', 'on'].includes(running.operation);
  if (action.kind === 'fence') return !isFencing || running.node !== action.node;
  if (isFencing) return false;
  if (running.resource === undefined) return true;
  if (instances.some((one) => isOutside(one, settings)) && isOutside(running, settings)) return false;
  return familyOf(action.resource ?? '', settings) !== familyOf(running.resource, settings);
}

/**
 * The configured resource for a name. The names of members, parts and renamed resources start with their resource's id.
 */
const configured = (name: string, { resources }: ClusterSettings): ClusterSettings['resources'][number] | undefined =>
  resources.find(({ id }) => name.startsWith(id));

function familyOf(name: string, settings: ClusterSettings): string {
  const resource = configured(name, settings);
  if (resource?.service !== undefined) return 'services';
  return resource?.with ?? resource?.id ?? name;
}

/**
 * Whether the operation runs on a remote or guest node, or belongs to the connection, virtual machine or container of
 * one.
 */
function isOutside({ resource = '', node = '' }: Operation, settings: ClusterSettings): boolean {
  const known = configured(resource, settings);
  const isConnection = known === undefined && !resource.startsWith('fence');
  return !/^n\d+$/.test(node) || isConnection || known?.guest !== undefined || known?.replicas !== undefined;
}

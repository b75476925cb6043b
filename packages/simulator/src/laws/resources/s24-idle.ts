/**
 * S24: a DC becomes idle only when nothing is left to do. A missed trigger delays a recovery until the periodic recheck,
 * which is 15 minutes by default. In the simulator, an earlier recheck or the next fault would hide it.
 */
import { type Cib, policyInput } from '@systole/cib';
import { type ScheduleOutcome, transientAttributes } from '@systole/crm';
import { type Epoch, epoch } from '@systole/kernel';
import { schedule, type TransitionAction } from '@systole/pe';
import { DEADTIME_MS, type Law, wasSeen } from '../shared/law.ts';

interface IdleState {
  /** When the policy engine last ran, by the daemon's wall clock. */
  askedAt: Epoch;
  /** Fencing has failed or was refused, or a command could not be sent. The DC then retries on a timer. */
  isRetrying: boolean;
  /** The DC was idle until its periodic recheck. */
  isRechecking: boolean;
  /** The actions that the recheck found and that were already due when the DC became idle. */
  left: readonly string[];
  /** The lost nodes whose grace period is running. */
  readonly inGrace: Set<string>;
  /** When the DC first planned, without quorum and with it. `dc-deadtime` began no later than that. */
  readonly firstPlans: Map<boolean, number>;
  /** During a grace period or `dc-deadtime`, the DC may hold back `left`, and start only the other actions. This counts them. */
  others: number;
}

const initialState = (): IdleState => ({
  askedAt: epoch(0),
  isRetrying: false,
  isRechecking: false,
  left: [],
  inGrace: new Set(),
  firstPlans: new Map(),
  others: 0,
});

/** A grace period ends without a report when its node is fenced or removed. */
const isLost = (node: string, { status }: Cib): boolean =>
  status.nodes.some(
    ({ id, name = id, inCluster, expected }) => name === node && inCluster === 'false' && expected === 'member',
  );

const hasUnseenNodes = (cib: Cib): boolean =>
  cib.configuration.nodes.some(({ name, type = 'member' }) => type === 'member' && !wasSeen(cib, name));

/**
 * Old records may be cleared a second time after newer ones arrive. Nothing waits for that, so it does not count as
 * work.
 */
const isWork = ({ kind, operation }: TransitionAction): boolean =>
  kind !== 'pseudo' && operation !== 'clear_failcount' && operation !== 'delete';

/** While the source of a migration cannot report its result, the resource may still arrive, so every recheck stops it again. */
const isRepeatedStop = ({ operation, resource }: TransitionAction, { status }: Cib): boolean =>
  operation === 'stop' &&
  status.nodes.some(({ history }) =>
    history.some(
      ({ id, operations }) =>
        id === resource && operations.some((one) => one.operation === 'migrate_to' && one.status === -1),
    ),
  );

const retriedEvents: ReadonlySet<string> = new Set(['fencing.failed', 'fencing.refused', 'operation.refused']);

const nameOf = ({ key, node }: TransitionAction): string => `${key} on ${node}`;

export function idleOnlyWhenDone(): Law {
  const states = new Map<number, IdleState>();
  return {
    id: 'S24',
    statement: 'the periodic recheck finds no work that was already due when the DC became idle',
    see: (event, world) => {
      if (event.type !== 'seen' || event.seen.part !== 'crm') return undefined;
      const { effect } = event.seen;
      const state = states.get(event.daemon) ?? initialState();
      states.set(event.daemon, state);
      if (effect.type === 'cibChanged')
        for (const node of state.inGrace) if (!isLost(node, effect.after)) state.inGrace.delete(node);
      if (effect.type === 'schedule') {
        const actionsAt = (now: Epoch): readonly TransitionAction[] =>
          schedule(policyInput(effect.cib, 'recorded'), { now, timeZone: 'UTC' }).transition.actions;
        const actions = state.isRechecking && !state.isRetrying ? actionsAt(state.askedAt) : [];
        state.left = actions.filter((action) => isWork(action) && !isRepeatedStop(action, effect.cib)).map(nameOf);
        state.askedAt = effect.at;
        const isQuorate = effect.cib.header.hasQuorum === true;
        const firstPlanAt = state.firstPlans.get(isQuorate) ?? world.now;
        state.firstPlans.set(isQuorate, firstPlanAt);
        const mayHoldBack =
          state.inGrace.size > 0 || (hasUnseenNodes(effect.cib) && world.now - firstPlanAt <= DEADTIME_MS);
        const planned = state.left.length > 0 && mayHoldBack ? actionsAt(effect.at) : [];
        state.others = planned.filter((one) => one.kind !== 'pseudo' && !state.left.includes(nameOf(one))).length;
        state.isRechecking = false;
        state.isRetrying = false;
      }
      const late = (actions: readonly string[]): string =>
        `${world.nameOf(event.machine)} became idle with work left: ${actions.slice(0, 8).join(', ')}`;
      if (effect.type === 'send' && effect.message.type === 'perform') {
        const action = nameOf(effect.message.action);
        return state.left.includes(action) ? late([action]) : undefined;
      }
      if (effect.type !== 'report') return undefined;
      if (
        effect.event === 'controller.state' &&
        effect.fields['from'] === 'dc.idle' &&
        effect.fields['on'] === 'recheck'
      )
        state.isRechecking = true;
      state.isRetrying ||= retriedEvents.has(effect.event);
      if (effect.event === 'grace.started') state.inGrace.add(String(effect.fields['node']));
      if (effect.event === 'grace.ended' || effect.event === 'grace.returned')
        state.inGrace.delete(String(effect.fields['node']));
      const started = effect.event === 'transition.started' ? Number(effect.fields['actions']) : 0;
      return state.left.length > 0 && started > state.others ? late(state.left) : undefined;
    },
  };
}

/** The policy engine under test. */
export type Engine = (cib: Cib, at: Epoch) => ScheduleOutcome;

interface Planner {
  cib?: Cib;
  /** The policy engine's last input. */
  asked?: { readonly cib: Cib; readonly at: Epoch };
  /** As in `IdleState`, since that input. */
  isRetrying?: boolean;
}

/** The work that a new plan would contain, at the time of the last one. */
function workLeft({ cib, asked, isRetrying }: Planner, engine: Engine): readonly string[] {
  if (cib === undefined || asked === undefined || isRetrying === true) return [];
  // A node that shuts down is told so until it has left, and that causes another plan.
  if (cib.status.nodes.some((state) => transientAttributes(state).has('shutdown'))) return [];
  const outcome = engine({ ...asked.cib, status: cib.status }, asked.at);
  if (outcome.type === 'failed') return [`an error: ${outcome.message}`];
  const { actions } = outcome.transition;
  return actions.filter((action) => isWork(action) && !isRepeatedStop(action, cib)).map(nameOf);
}

/** The DC plans no more after a transition that went as expected, so that transition must have been the last one needed. */
export function idlePlanIsEmpty(engine: Engine): Law {
  const planners = new Map<number, Planner>();
  return {
    id: 'S24',
    statement: 'the next plan of an idle cluster is empty',
    see: (event, world) => {
      if (event.type !== 'seen' || event.seen.part !== 'crm') return undefined;
      const { effect } = event.seen;
      const planner = planners.getOrInsert(event.daemon, {});
      if (effect.type === 'cibChanged') planner.cib = effect.after;
      if (effect.type === 'schedule') Object.assign(planner, { asked: effect, isRetrying: false });
      if (effect.type === 'report') planner.isRetrying ||= retriedEvents.has(effect.event);
      if (effect.type !== 'send' || effect.message.type !== 'settled') return undefined;
      const left = effect.message.volatile === undefined ? workLeft(planner, engine) : [];
      return left.length === 0
        ? undefined
        : `${world.nameOf(event.machine)} became idle, but its next plan has ${left.slice(0, 8).join(', ')}`;
    },
  };
}

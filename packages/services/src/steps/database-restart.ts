/** The steps of a database's restart, and of a change of its settings. `database-restart-order.ts` chooses each move. */
import { callOf, type Change, type Cib, isSwitchoverTarget } from '@systole/cib';
import { exitCode, listed, sh } from '@systole/kernel';
import { moveResource, placementsOf } from '@systole/language/edits/placement';
import { callsOf, requestRestart } from '@systole/language/edits/restart';
import { Draft } from '@systole/language/draft/draft';
import { observedRows } from '@systole/pe';
import { type Failure, isForced } from '@systole/procedures/driven-record';
import { applying, done, editing, isSettled } from '@systole/procedures/driven-steps';
import {
  membersOf,
  preparedDatabases,
  resultsOn,
  type SettingsTrial,
  settingsRequestOf,
  type TrialMemory,
} from '../preparation.ts';
import { nodesOf, problemsOf } from './copies.ts';
import { nextRestartMove, type RestartMove, type RunningServer } from './database-restart-order.ts';
import { atBest, clearingFailures } from './health.ts';
import type { DatabaseRoll, ServiceAction, ServiceDecision, ServiceRound, ServiceStep } from './memory.ts';
import { idleMs, wasNotRestarted, wentOffline } from './restart-plan.ts';
import { withoutRollRequest } from './roll.ts';
import { unlessStopped } from './unless-stopped.ts';

export interface DatabaseRestart extends SettingsTrial {
  readonly name: string;
  readonly isStrict: boolean;
  /** The primitives of the primary's addresses. */
  readonly addresses: readonly string[];
  /** The primitive of `read-ip`. */
  readonly readAddress?: string;
  /** For one stop and one start, and for the standby to catch up. */
  readonly timeoutMs: number;
  /** Stores the `settings`, once all servers run with them. */
  readonly change?: Change;
}

/** Longer than the interval of the monitors, whose reports may describe the time before a move. */
const stableMs = 4000;
/** A primary reports problems for a moment after its promotion. */
const degradedMs = 30_000;
/** The read address may have nowhere else to go. */
const drainMs = 10_000;

const unique = (all: readonly string[]): readonly string[] => [...new Set(all)];

const incremented = (counts: Readonly<Record<string, number>>, nodes: readonly string[]): TrialMemory['asked'] => ({
  ...counts,
  ...Object.fromEntries(nodes.map((node) => [node, (counts[node] ?? 0) + 1])),
});

/** Also removes a move that the cluster has kept, because the primary would have moved back without it. */
const withoutRequests =
  (name: string, { target }: Pick<DatabaseRoll, 'target'>) =>
  (cib: Cib): Cib =>
    editing((draft) => {
      const moves = target === undefined ? [] : placementsOf(draft, name, target);
      if (moves.length > 0) draft.remove(moves);
    })(withoutRollRequest(name)(cib));

/** The reason, if the latest result says that the primary is degraded. */
function degradationOn(cib: Cib, node: string, resource: string): string | undefined {
  const last = resultsOn(cib, node, resource).findLast(({ id }) => !id.endsWith('_last_failure_0'));
  return last?.exitCode === exitCode.degradedPromoted ? (last.exitReason ?? 'see "systole status"') : undefined;
}

function serversIn({ cib, state }: ServiceRound, resource: string) {
  const rows = observedRows(state).filter(({ id, nodes, failed }) => id === resource && nodes.length > 0 && !failed);
  return rows.map(({ nodes: [node = ''], role, replication }) => ({
    node,
    role,
    degraded: degradationOn(cib, node, resource),
    isWorking: ['in-sync', 'asynchronous'].includes(replication?.state ?? ''),
    isInSync: replication?.state === 'in-sync',
    isTarget: replication !== undefined && isSwitchoverTarget(replication),
  }));
}

type Server = ReturnType<typeof serversIn>[number];

const problemKeys = ({ state }: ServiceRound, resource: string): readonly string[] =>
  problemsOf(state, [resource]).map(({ key }) => key);

/** One decision of the restart. */
class DatabaseWatcher {
  readonly #plan: DatabaseRestart;
  readonly #round: ServiceRound;
  readonly #roll: DatabaseRoll;
  readonly #servers: readonly Server[];
  readonly #isRollback: boolean;

  constructor(plan: DatabaseRestart, round: ServiceRound, roll: DatabaseRoll, isRollback: boolean) {
    this.#plan = plan;
    this.#round = round;
    this.#roll = roll;
    this.#servers = serversIn(round, plan.resource);
    this.#isRollback = isRollback;
  }

  decide(): ServiceDecision {
    const [round, { name, resource, addresses, isStrict, settings }] = [this.#round, this.#plan];
    const { known = [] } = round.memory;
    const failure = problemsOf(round.state, [resource]).find(({ isFailure, key }) => isFailure && !known.includes(key));
    if (failure !== undefined)
      return { node: failure.node, cause: `${name} ${failure.what} on ${failure.node}: ${failure.reason}` };
    const { current, working } = this.#roll;
    if (current !== undefined) return this.#follow(current);

    const primary = this.#servers.find(({ role }) => role === 'Promoted');
    const standbys = this.#servers
      .filter(({ role }) => role === 'Unpromoted')
      .toSorted((a, b) => Number(b.isInSync) - Number(a.isInSync) || (a.node < b.node ? -1 : 1));
    if (primary === undefined) return undefined;
    const isBack = (node: string): boolean =>
      node === primary.node || !this.#isAvailable(node) || standbys.some((one) => one.node === node && one.isWorking);
    if (!working.every(isBack)) return undefined;
    const move = nextRestartMove(
      this.#described(primary),
      standbys.map((one) => this.#described(one)),
      {
        restartsAll: settings === undefined,
        isStrict: isStrict && !this.#isRollback,
        isForced: isForced(round.procedure),
      },
    );
    if (['ask', 'refuse', 'fail', 'wait'].includes(move.type)) return this.#make(move, primary);
    const hasAddresses = addresses.every((id) => nodesOf(round.state, id).includes(primary.node));
    const isCalm = isSettled(round, [resource, ...addresses]) && (hasAddresses || !this.#roll.hadAddresses);
    return isCalm && round.lasted('calm') >= stableMs ? this.#make(move, primary) : undefined;
  }

  #isAvailable(node: string): boolean {
    const { isOnline = false, isStandby } = this.#round.state.nodeByName.get(node) ?? {};
    return isOnline && isStandby !== true;
  }

  #described({ node, isWorking, isTarget }: Server): RunningServer {
    const { cib, procedure } = this.#round;
    const { name, resource } = this.#plan;
    const { asked, restarts, declined = [], target } = this.#roll;
    const report = membersOf(cib, resource).find((one) => one.node === node)?.report?.settings;
    // The operator has banned the primary from that node.
    const isBanned = node !== target && placementsOf(new Draft(cib.configuration), name, node).length > 0;
    const answer = node in asked && report?.request === settingsRequestOf(procedure, asked, node) ? report : undefined;
    // The nodes do not configure a database that was set up by hand.
    const isPrepared = preparedDatabases(cib.configuration).some((one) => one.resource === resource);
    return {
      node,
      isWorking,
      isTarget: isTarget && !isBanned && !declined.includes(node),
      isAsked: node in asked,
      report: isPrepared ? answer : { pending: [], lowered: [] },
      restarts: restarts[node] ?? 0,
    };
  }

  #commit(text: string, changes: Partial<DatabaseRoll>, cib?: Cib) {
    const { current: _current, ...rest } = this.#roll;
    return { isDone: false, text, memory: { database: { ...rest, ...changes } }, ...(cib && { cib }) };
  }

  #make(move: RestartMove, primary: Server): ServiceDecision {
    const [{ cib, present, lasted }, { name, timeoutMs, settings }] = [this.#round, this.#plan];
    const { asked, trial, wasDegraded } = this.#roll;
    switch (move.type) {
      case 'wait':
        return undefined;
      case 'refuse':
        return { code: 'refused', cause: move.cause };
      case 'fail':
        return { cause: move.cause };
      case 'ask':
        return this.#commit(`${settings === undefined ? 'checking' : 'configuring'} ${name} on ${move.node}`, {
          asked: incremented(asked, [move.node]),
          trial: this.#isRollback ? [] : unique([...trial, move.node]),
        });
      case 'restart':
        return this.#commit(`restarting ${name} on ${move.node}`, { current: { type: 'drain', node: move.node } });
      case 'restartInPlace': {
        const nodes = this.#servers.map(({ node }) => node);
        const why = move.lowered.length === 0 ? '' : `, because a switchover cannot lower ${listed(move.lowered)}`;
        return this.#restart(`restarting ${name} on all nodes together${why}`, nodes);
      }
      case 'switch': {
        const placement = {
          node: move.node,
          at: [primary.node],
          isTemporary: true,
          until: present.now + 3 * timeoutMs,
        };
        return this.#commit(
          `switching ${name} over to ${move.node}`,
          { current: { type: 'switch', node: move.node, from: primary.node }, target: move.node },
          editing((draft) => moveResource(draft, name, placement))(cib),
        );
      }
      case 'done':
        if (primary.degraded === undefined || wasDegraded)
          return { ...done, cib: withoutRequests(name, this.#roll)(cib) };
        return lasted('degraded') < degradedMs
          ? undefined
          : { node: primary.node, cause: `${name} is degraded on ${primary.node}: ${primary.degraded}` };
    }
  }

  #restart(text: string, nodes: readonly string[]): ServiceDecision {
    const [{ cib, present }, { resource, timeoutMs }] = [this.#round, this.#plan];
    const calls = callsOf(cib.status, [resource], nodes);
    // The preference for a single node could draw the promotion there.
    const request = { calls, ...(nodes.length > 1 && { nodes }) };
    const requested = editing((draft) => requestRestart(draft, [resource], request, { now: present.now, timeoutMs }));
    return this.#commit(text, { current: { type: 'restart', nodes, calls } }, requested(cib));
  }

  #follow(current: NonNullable<DatabaseRoll['current']>): ServiceDecision {
    const [round, { name, resource, readAddress }] = [this.#round, this.#plan];
    const { asked, restarts, declined = [] } = this.#roll;
    const lost = (current.type === 'restart' ? current.nodes : [current.node]).find((one) => !this.#isAvailable(one));
    if (lost !== undefined) return wentOffline(name, lost);
    const roleOn = (node: string) => this.#servers.find((one) => one.node === node)?.role;
    const isIgnored = (): boolean => isSettled(round, [resource]) && round.lasted('idle') > 2 * idleMs;
    const waiting = `waiting for the standbys of ${name} to catch up`;
    if (current.type === 'drain') {
      const { node } = current;
      // After a failover, the order is decided again.
      if (roleOn(node) !== 'Unpromoted') return this.#commit(waiting, {});
      const hasReaders = readAddress !== undefined && nodesOf(round.state, readAddress).includes(node);
      if (hasReaders && round.lasted('drain') < drainMs) return undefined;
      return this.#restart(`restarting ${name} on ${node}`, [node]);
    }
    if (current.type === 'switch') {
      const { node, from } = current;
      if (roleOn(node) === 'Promoted') return this.#commit(waiting, { asked: incremented(asked, [node, from]) });
      if (!isIgnored()) return undefined;
      return this.#commit(waiting, { declined: [...declined, node] }, withoutRequests(name, this.#roll)(round.cib));
    }
    const { nodes, calls } = current;
    const late = nodes.find((node) => {
      const last = resultsOn(round.cib, node, resource).findLast(({ intervalMs }) => intervalMs === 0);
      const isNew = last !== undefined && last.operation !== 'demote' && !calls.includes(callOf(node, last));
      return !isNew || !['Promoted', 'Unpromoted'].includes(roleOn(node) ?? '');
    });
    if (late !== undefined) return isIgnored() ? wasNotRestarted(name, late) : undefined;
    if (!isSettled(round, [resource])) return undefined;
    const changes = { asked: incremented(asked, nodes), restarts: incremented(restarts, nodes) };
    return this.#commit(waiting, changes, withoutRollRequest(name)(round.cib));
  }
}

/** Records what works now, and so must work afterwards. */
const recording = ({ name, resource, addresses }: DatabaseRestart): ServiceAction => ({
  text: `checking ${name}`,
  decide: (round): ServiceDecision => {
    const servers = serversIn(round, resource);
    const primary = servers.find(({ role }) => role === 'Promoted');
    const failure: Failure = {
      code: 'refused',
      cause: `${name} has no primary; see: ${sh`systole service explain ${name}`}`,
    };
    if (primary === undefined) return failure;
    const database = {
      trial: [],
      asked: {},
      restarts: {},
      working: servers.flatMap((one) => (one === primary || one.isWorking ? one.node : [])),
      wasDegraded: primary.degraded !== undefined,
      hadAddresses: addresses.every((id) => nodesOf(round.state, id).includes(primary.node)),
    };
    return { ...done, memory: { known: problemKeys(round, resource), database } };
  },
});

const converging = (plan: DatabaseRestart, isRollback: boolean): ServiceAction => ({
  text: `waiting for the servers of ${plan.name}`,
  timeoutMs: plan.timeoutMs,
  decide: (round) => {
    const { database } = round.memory;
    return database === undefined ? done : new DatabaseWatcher(plan, round, database, isRollback).decide();
  },
});

/** Ends the trial, so that each node reloads the previous settings, or starts with them. */
const withdrawing = ({ name }: DatabaseRestart): ServiceAction => ({
  text: `ending the restart of ${name}`,
  decide: ({ cib, memory: { database } }) => {
    if (database === undefined) return done;
    const { current: _current, target: _target, ...rest } = database;
    const asked = incremented(rest.asked, Object.keys(rest.asked));
    const memory = { database: { ...rest, asked, trial: [], restarts: {}, declined: [] } };
    return { ...done, cib: withoutRequests(name, database)(cib), memory };
  },
});

/** A start with the new settings may still be in progress. */
const awaitingFailures = ({ name, resource, timeoutMs }: DatabaseRestart): ServiceAction => ({
  text: `waiting for the servers of ${name}`,
  timeoutMs,
  decide: (round) =>
    isSettled(round, [resource]) ? { ...done, memory: { known: problemKeys(round, resource) } } : undefined,
});

export function databaseRestartSteps(plan: DatabaseRestart): readonly ServiceStep[] {
  const { name, resource, change } = plan;
  const roll = converging(plan, false);
  if (change === undefined)
    return unlessStopped(name, [recording(plan), { ...roll, undo: [withdrawing(plan)], isIrreversible: true }]);
  const recovery = [awaitingFailures(plan), clearingFailures(name, [resource]), converging(plan, true)];
  return unlessStopped(name, [
    recording(plan),
    { ...roll, undo: [withdrawing(plan), ...recovery.map(atBest)] },
    { text: `storing the settings of ${name}`, edit: applying(change) },
  ]);
}

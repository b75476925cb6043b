/**
 * The state machine of `systole node reboot`. Its whole state is the procedure that holds the cluster-wide turn, and each function
 * returns the CIB to commit. The shell takes the turn and does what needs root on the machine. The node's daemon does the rest, so
 * the procedure survives its client and the reboot, and the DC stops it if the node is silent.
 *
 *   draining → updating → updated → rebooting or restarting → checking → syncing
 *                 └──────────── nothing needs a restart ────────┘
 */
import type { LossProblem, StandbyProblem } from '@systole/api';
import {
  type Cib,
  parseBoolean,
  type Procedure,
  type TurnClaim,
  unconditionalValues,
  withProcedure,
} from '@systole/cib';
import { formatDuration } from '@systole/kernel';
import { Draft } from '@systole/language/draft';
import { setNodeAttribute } from '@systole/language/edits/edits';
import type { ClusterState } from '@systole/pe';
import type { Present } from '@systole/diagnostics/decision/plan';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { downIn, missingRedundancy, redundancyOn, servicesIn, stateOf } from './redundancy.ts';

const steps = {
  draining: 'moving resources away',
  updating: 'running the update',
  updated: 'waiting until the other nodes would keep quorum',
  rebooting: 'rebooting',
  restarting: 'restarting the daemon',
  checking: 'running the standby checks',
  syncing: 'waiting for resources and replicas',
} as const;

export type RebootPhase = keyof typeof steps;
export type Restart = 'machine' | 'daemon' | 'nothing';

/** `Procedure.data`. Times are in milliseconds. */
type RebootData = {
  readonly phase: RebootPhase;
  /** Of each phase. */
  readonly timeout: string;
  readonly bootId: string;
  /** Identifies the shell's process. */
  readonly client: string;
  /** The services that were not running before, or that the operator has allowed to stop. */
  readonly down: string;
  readonly redundancy: string;
  readonly isForced?: 'true';
  readonly restart?: Restart;
  /** Since when the condition that the phase waits out has held: a failed check, or restored redundancy. */
  readonly since?: string;
  readonly outageSince?: string;
};

export interface RebootRequest extends Pick<TurnClaim, 'runId' | 'node' | 'user' | 'command'> {
  readonly timeoutMs: number;
  readonly bootId: string;
  readonly client: string;
  /** Accept that resources stop, or that standby checks fail. */
  readonly isForced: boolean;
}

export interface ClusterFacts {
  readonly cib: Cib;
  readonly present: Present;
  /** The cluster has quorum and nothing to do. */
  readonly isIdle: boolean;
  /** What the absence of the node would cause. Undefined while that is unknown. */
  readonly loss?: readonly LossProblem[] | undefined;
  /** From a fresh check. Undefined while that is unknown. */
  readonly standbyProblems?: readonly StandbyProblem[] | undefined;
}

/** Only the node's own daemon has these. */
export interface MachineFacts {
  readonly bootId: string;
  readonly isClientAlive: boolean;
}

/** Something that a check needs, such as a mount, may become ready shortly after the boot. */
const checkGraceMs = 15_000;
/** An idle cluster may be waiting for an attribute. A database agent can take several monitors to choose a primary. */
const outageGraceMs = { stopped: 3000, unpromoted: 30_000 };
/** Long enough for the commands that are waiting to see the last phase. */
const syncMinMs = 2000;
const syncMaxMs = 60_000;
/** Nodes that serve nothing go first, so services move as rarely as possible and a bad update hits a standby. */
export const serverDelayMs = 5000;

const dataOf = (procedure: Procedure): RebootData => procedure.data as RebootData;

export const phaseOf = (procedure: Procedure | undefined): RebootPhase | undefined =>
  procedure?.kind === 'reboot' ? (procedure.data?.['phase'] as RebootPhase | undefined) : undefined;

export const isServing = (node: string, cib: Cib, present: Present): boolean =>
  [...servicesIn(stateOf(cib, present)).values()].some(({ servers }) => servers.includes(node));

/** Why the node cannot be taken out now. `standbyProblems` are those on the nodes that would take over. */
export function obstacleTo({ node, isForced }: RebootRequest, facts: ClusterFacts): string | undefined {
  const { cib, present, isIdle, loss, standbyProblems = [] } = facts;
  if (!isIdle || loss === undefined) return 'the cluster is busy, has no quorum, or has an unclean node';
  const own = stateOf(cib, present).nodeByName.get(node);
  if (own?.isMaintenance !== false) return `${node} is in maintenance mode`;
  const unmanaged = own.running.find(({ isManaged, isFenceDevice }) => !isManaged && !isFenceDevice);
  if (unmanaged !== undefined) return `${unmanaged.configId} is unmanaged, so it would stay on ${node}`;
  const lost = loss.find(({ kind }) => kind === 'quorum' || (kind === 'placement' && !isForced));
  if (lost !== undefined) return `without ${node}, ${lost.text}; ${lost.fix}`;
  return isForced ? undefined : standbyProblems.find(({ kind }) => kind === 'command')?.text;
}

/** Resumes a failed reboot after its restart, so that the same update is not run twice. Undefined if it has to start over. */
export function resumeReboot(request: RebootRequest, cib: Cib, now: number): Cib | undefined {
  const { procedure } = cib.status;
  if (procedure?.command !== request.command) return undefined;
  const { phase, bootId, down, redundancy } = dataOf(procedure);
  if (phase !== 'checking' && phase !== 'syncing' && (phase !== 'rebooting' || bootId === request.bootId))
    return undefined;
  const resumed = { ...procedure, runId: request.runId, data: { ...requestData(request), down, redundancy } };
  return withProcedure(cib, inPhase(resumed, 'checking', now));
}

/** Takes the turn and puts the node in standby. The turn must be free, or held by a failed reboot of the same node. */
export function startReboot(request: RebootRequest, { cib, present, loss = [] }: ClusterFacts): Cib {
  const { runId, node, user, command } = request;
  const earlier = cib.status.procedure;
  const services = servicesIn(stateOf(cib, present));
  const attributes = cib.configuration.nodes.find(({ name }) => name === node)?.attributes ?? [];
  const isStandby = parseBoolean(unconditionalValues(attributes).get('standby') ?? '') === true;
  const isRetry = isStandby && earlier?.restoresOnline === true;
  const procedure: Procedure = {
    runId,
    kind: 'reboot',
    node,
    holder: node,
    user,
    command,
    startedAt: Math.floor(present.now / 1000),
    step: '',
    ...(isStandby && !isRetry ? {} : { restoresOnline: true }),
    data: {
      ...requestData(request),
      down: [...downIn(services), ...loss.flatMap(({ resources = [] }) => resources)].join(' '),
      redundancy: isRetry ? dataOf(earlier).redundancy : redundancyOn(node, services),
    },
  };
  return withProcedure(withStandby(cib, node, 'on'), inPhase(procedure, 'draining', present.now));
}

const requestData = ({ timeoutMs, bootId, client, isForced }: RebootRequest): Readonly<Record<string, string>> => ({
  timeout: String(timeoutMs),
  bootId,
  client,
  ...(isForced ? { isForced: 'true' } : {}),
});

/** The shell has finished its phase: the update, or the restart of the daemon. */
export function finishPhase(cib: Cib, procedure: Procedure, restart: Restart, now: number): Cib {
  const phase = restart === 'nothing' ? 'checking' : 'updated';
  return withProcedure(cib, inPhase(withData(procedure, { restart }), phase, now));
}

/** Stops the rollout. The procedure keeps the turn. */
export const failReboot = (cib: Cib, procedure: Procedure, failure: string): Cib =>
  withProcedure(cib, { ...procedure, failure: procedure.failure ?? failure });

/** Which of the expensive facts `advanceReboot` needs on the node itself. */
export const factsNeeded = (procedure: Procedure): { readonly loss: boolean; readonly standbyProblems: boolean } => ({
  loss: procedure.failure === undefined && phaseOf(procedure) === 'updated',
  standbyProblems: procedure.failure === undefined && phaseOf(procedure) === 'checking',
});

/** The next change, if any. The node's daemon calls it with `machine`, and the DC without. */
export function advanceReboot(facts: ClusterFacts, machine?: MachineFacts): Cib | undefined {
  const { cib, present, isIdle } = facts;
  const { procedure } = cib.status;
  if (procedure === undefined || phaseOf(procedure) === undefined) return undefined;
  const state = isIdle ? stateOf(cib, present) : undefined;
  const rescue = state && rescueServices(facts, procedure, state);
  if (rescue !== undefined || procedure.failure !== undefined) return rescue;
  const interruption = machine && interruptionOf(procedure, machine);
  if (interruption !== undefined) return failReboot(cib, procedure, interruption);
  const isReady = machine !== undefined && state?.nodeByName.get(procedure.node)?.isOnline === true;
  const next = isReady ? nextPhase(facts, procedure, state, machine) : undefined;
  if (next !== undefined || present.now <= (procedure.deadline ?? Infinity) * 1000) return next;
  const { phase, timeout, redundancy } = dataOf(procedure);
  const limit = formatDuration(Number(timeout));
  const missing = state && phase === 'syncing' ? missingRedundancy(redundancy, servicesIn(state)) : undefined;
  const timedOut = `timed out after ${limit}${missing === undefined ? '' : `: ${missing}`}`;
  return failReboot(
    cib,
    procedure,
    phase === 'rebooting' ? `${procedure.node} did not return within ${limit}` : timedOut,
  );
}

function interruptionOf(procedure: Procedure, { bootId, isClientAlive }: MachineFacts): string | undefined {
  const data = dataOf(procedure);
  if (['rebooting', 'checking', 'syncing'].includes(data.phase)) return undefined;
  if (bootId !== data.bootId) return `${procedure.node} rebooted unexpectedly`;
  return isClientAlive ? undefined : 'the command was killed';
}

/** Ends the standby and stops the rollout if a service is down that the node could run. */
function rescueServices({ cib, present }: ClusterFacts, procedure: Procedure, state: ClusterState): Cib | undefined {
  const { node, restoresOnline } = procedure;
  const { phase, down, outageSince } = dataOf(procedure);
  const isBusy = procedure.failure === undefined && ['updating', 'rebooting', 'restarting'].includes(phase);
  if (restoresOnline !== true || isBusy) return undefined;
  const services = servicesIn(state);
  const lost = downIn(services).filter((id) => !down.split(' ').includes(id));
  if (lost.length === 0)
    return outageSince === undefined ? undefined : withProcedure(cib, withData(procedure, { outageSince: undefined }));
  if (outageSince === undefined) return withProcedure(cib, withData(procedure, { outageSince: String(present.now) }));
  const isUnpromoted = lost.some((id) => services.get(id)?.isPromotable === true);
  if (present.now - Number(outageSince) < outageGraceMs[isUnpromoted ? 'unpromoted' : 'stopped']) return undefined;
  const online = withStandby(cib, node, undefined);
  const after = servicesIn(stateOf(settled(online, present), present));
  // A replica's promotion score is known only once it runs.
  const helped = lost.filter((id) => after.get(id)?.isDown === false || after.get(id)?.nodes.includes(node) === true);
  const failure = `${lost.join(', ')} could not run on the other nodes`;
  if (helped.length > 0) return failReboot(online, withoutStandby(procedure), failure);
  return procedure.failure === undefined ? failReboot(cib, procedure, failure) : undefined;
}

function nextPhase(
  facts: ClusterFacts,
  procedure: Procedure,
  state: ClusterState,
  machine: MachineFacts,
): Cib | undefined {
  const { cib, present, loss } = facts;
  const { phase, restart, bootId, outageSince } = dataOf(procedure);
  const own = state.nodeByName.get(procedure.node);
  const enter = (next: RebootPhase): Cib => withProcedure(cib, inPhase(procedure, next, present.now));
  const isEmpty = own?.running.every(({ isFenceDevice }) => isFenceDevice) === true;
  if ((phase === 'draining' || phase === 'updated') && own?.isStandby !== true)
    return failReboot(cib, withoutStandby(procedure), `${procedure.node} was taken out of standby`);
  if (outageSince !== undefined && phase !== 'rebooting') return undefined;
  switch (phase) {
    case 'draining':
      return isEmpty ? enter('updating') : undefined;
    case 'updated':
      // Another node may have failed during the update.
      if (!isEmpty || loss?.every(({ kind }) => kind !== 'quorum') !== true) return undefined;
      return enter(restart === 'daemon' ? 'restarting' : 'rebooting');
    case 'rebooting':
      return machine.bootId === bootId ? undefined : enter('checking');
    case 'checking':
      return afterChecks(facts, procedure);
    case 'syncing':
      return afterSync(facts, procedure, state);
    case 'updating':
    case 'restarting':
      return undefined;
  }
}

function afterChecks({ cib, present: { now }, standbyProblems }: ClusterFacts, procedure: Procedure): Cib | undefined {
  if (standbyProblems === undefined) return undefined;
  const { isForced, since } = dataOf(procedure);
  // Files that match those of another node were accepted earlier in the rollout.
  const problem = standbyProblems.find(({ node, isShared }) => node === procedure.node && isShared !== true);
  if (problem === undefined || isForced !== undefined) {
    const restored = procedure.restoresOnline === true ? withStandby(cib, procedure.node, undefined) : cib;
    return withProcedure(restored, inPhase(withoutStandby(procedure), 'syncing', now));
  }
  if (since === undefined) return withProcedure(cib, withData(procedure, { since: String(now) }));
  return now - Number(since) < checkGraceMs ? undefined : failReboot(cib, procedure, problem.text);
}

function afterSync(
  { cib, present: { now } }: ClusterFacts,
  procedure: Procedure,
  state: ClusterState,
): Cib | undefined {
  const { node, startedAt } = procedure;
  const { redundancy, since } = dataOf(procedure);
  const failures = [...(state.nodeByName.get(node)?.failures ?? [])];
  const [failed] = failures.find(([, all]) => all.some((one) => one.count > 0 && one.lastFailure >= startedAt)) ?? [];
  if (failed !== undefined)
    return failReboot(
      cib,
      procedure,
      `${failed} failed on ${node}; repair it, then run: systole resource cleanup ${failed}`,
    );
  const services = servicesIn(state);
  const isRestored = missingRedundancy(redundancy, services) === undefined;
  if (isRestored === (since === undefined))
    return withProcedure(cib, withData(procedure, { since: isRestored ? String(now) : undefined }));
  // A promotion score may date from before the reboot, until every monitor has run again.
  const intervals = [...services.values()]
    .filter(({ nodes }) => nodes.includes(node))
    .map(({ monitorMs }) => monitorMs);
  const waitMs = syncMinMs + Math.min(syncMaxMs, Math.max(0, ...intervals));
  return isRestored && now - Number(since) >= waitMs ? withProcedure(cib, undefined) : undefined;
}

function inPhase(procedure: Procedure, phase: RebootPhase, now: number): Procedure {
  const { failure: _failure, ...next } = withData(procedure, { phase, since: undefined, outageSince: undefined });
  return { ...next, step: steps[phase], deadline: Math.ceil((now + Number(dataOf(procedure).timeout)) / 1000) };
}

function withData(
  procedure: Procedure,
  values: { readonly [Name in keyof RebootData]?: RebootData[Name] | undefined },
): Procedure {
  const entries = Object.entries({ ...procedure.data, ...values });
  return {
    ...procedure,
    data: Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== undefined)),
  };
}

const withoutStandby = ({ restoresOnline: _restoresOnline, ...procedure }: Procedure): Procedure => procedure;

function withStandby(cib: Cib, node: string, value: 'on' | undefined): Cib {
  const draft = new Draft(cib.configuration);
  setNodeAttribute(draft, [node], 'standby', value);
  return { ...cib, configuration: draft.finish() };
}

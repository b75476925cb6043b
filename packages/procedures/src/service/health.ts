/** Waits until the cluster has started a new or changed service by itself, and explains a failure. */
import { progressOf } from '../driven-record.ts';
import { done, isSettled } from '../driven-steps.ts';
import { nodesOf, problemsOf } from './copies.ts';
import type { ServiceAction, ServiceDecision, ServiceRound } from './memory.ts';

export interface Startup {
  readonly name: string;
  readonly primitives: readonly string[];
  /** How long they must keep running. */
  readonly stableMs: number;
  readonly timeoutMs: number;
}

/** An idle cluster may not have seen the change yet. */
const idleMs = 5000;
const logLines = 15;
/** The logs are stored with the procedure, whose size is limited. */
const logsMax = 2;

/** The cause of a failure that only the cluster's status can explain. */
export const notStarted = (name: string): string => `the cluster does not start ${name} on any node`;

function awaitRunning(round: ServiceRound, { name, primitives, stableMs }: Startup): ServiceDecision {
  if (!isSettled(round, primitives)) return undefined;
  if (primitives.every((id) => nodesOf(round.state, id).length > 0))
    return round.lasted('running') >= stableMs ? done : undefined;
  return round.lasted('idle') >= idleMs ? { cause: notStarted(name) } : undefined;
}

/** Fails at the first new problem. Self-healing would try other nodes, but each node must be able to run the service. */
export const starting = (startup: Startup): ServiceAction => ({
  text: `starting ${startup.name}`,
  timeoutMs: startup.timeoutMs,
  decide: (round) => {
    const { known = [] } = round.memory;
    const problem = problemsOf(round.state, startup.primitives).find(({ key }) => !known.includes(key));
    if (problem === undefined) return awaitRunning(round, startup);
    const { resource, what, node, reason } = problem;
    return { cause: `${resource} ${what} on ${node}: ${reason}`, node };
  },
});

/** For a rollback, in which the failures of the undone change are expected. */
export const recovering = (startup: Startup): ServiceAction => ({
  text: `starting ${startup.name}`,
  timeoutMs: startup.timeoutMs,
  decide: (round) => awaitRunning(round, startup),
});

export const recordingProblems = (name: string, primitives: readonly string[]): ServiceAction => ({
  text: `checking ${name}`,
  decide: ({ state }) => ({ ...done, memory: { known: problemsOf(state, primitives).map(({ key }) => key) } }),
});

/** Failures would keep the cluster from trying the new settings, or the restored ones. */
export const clearingFailures = (name: string, primitives: readonly string[]): ServiceAction => ({
  text: `starting ${name}`,
  decide: ({ state, reply }) => {
    const targets = problemsOf(state, primitives)
      .filter(({ isFailure, node }) => isFailure && state.nodeByName.get(node)?.isOnline === true)
      .map(({ resource, node }) => ({ resource, node }));
    return targets.length === 0 || reply?.isCleaned === true ? done : { request: { type: 'cleanUp', targets } };
  },
});

/** In a rollback, turns a failure or a timeout into a warning. The cluster keeps trying after the procedure has ended. */
export const atBest = (action: ServiceAction): ServiceAction => ({
  ...action,
  decide: (round) => {
    const decision = action.decide(round);
    if (decision !== undefined && 'isDone' in decision) return decision;
    if (decision !== undefined && 'cause' in decision) return { ...done, warnings: [decision.cause] };
    return round.isOverdue ? { ...done, warnings: [`timed out while ${round.procedure.step}`] } : decision;
  },
});

/** The lines that were logged at or after a time. A line without a timestamp continues the previous one. */
export function linesSince(lines: readonly string[], since: number, lastWritten = since): readonly string[] {
  const times = lines.map((line) => Date.parse(/^\d{4}-\S+/.exec(line)?.[0] ?? ''));
  // Timestamps may have whole seconds.
  const from = Math.floor(since / 1000) * 1000;
  if (!times.some(Number.isFinite)) return lastWritten >= from ? lines : [];
  const first = times.findIndex((time) => time >= from);
  return first < 0 ? [] : lines.slice(first);
}

/** Older lines are left out, because they describe an earlier release. */
export const readingLog = (name: string): ServiceAction => ({
  text: `reading the log of ${name}`,
  decide: ({ procedure, memory, reply }) => {
    if (reply === undefined) return { request: { type: 'logs', resource: name, lines: logLines } };
    const node = progressOf(procedure)?.rollback?.node;
    const since = memory.roll?.current?.at ?? procedure.startedAt * 1000;
    const logs = (reply.logs ?? [])
      .filter((log) => log.node === node)
      .map(({ source, lines, at }) => ({ source, lines: linesSince(lines, since, at) }))
      .filter(({ lines }) => lines.length > 0)
      .slice(-logsMax);
    return { ...done, memory: { logs } };
  },
});

/** Waits until the cluster has started a new or changed service by itself, and explains a failure. */
import { configuredNames, digestOf, reasonCodes } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import type { Failure } from '@systole/procedures/driven-record';
import type { Reply } from '@systole/procedures/driven-requests';
import { done, isSettled } from '@systole/procedures/driven-steps';
import { nodesOf, problemsOf } from './copies.ts';
import type { ServiceAction, ServiceDecision, ServiceMemory, ServiceRound } from './memory.ts';

export interface Startup {
  readonly name: string;
  readonly primitives: readonly string[];
  /** The nodes that can run them, if not all can. */
  readonly nodes?: readonly string[];
  /** How long they must keep running. */
  readonly stableMs: number;
  readonly timeoutMs: number;
}

/** An idle cluster may not have seen the change yet. */
const idleMs = 5000;
const logLines = 15;

/** A failure that only the cluster's status can explain. */
const notStarted = (name: string): Failure => ({
  cause: `the cluster does not start ${name} on any node`,
  reasonCode: reasonCodes.notStarted,
});

function awaitRunning(round: ServiceRound, { name, primitives, stableMs }: Startup): ServiceDecision {
  const isRunning = primitives.every((id) => nodesOf(round.state, id).length > 0);
  // The DC plans again after every change of any service, which does not interrupt the observation of this one.
  if (isRunning && round.remaining === undefined) round.lasted('running');
  if (!isSettled(round, primitives)) return undefined;
  if (isRunning) return round.lasted('running') >= stableMs ? done : undefined;
  return round.lasted('idle') >= idleMs ? notStarted(name) : undefined;
}

/** Fails at the first new problem. Self-healing would try other nodes, but each node must be able to run the service. */
export const starting = (startup: Startup): ServiceAction => ({
  text: `starting ${startup.name}`,
  timeoutMs: startup.timeoutMs,
  decide: (round) => {
    const { known = [] } = round.memory;
    const problem = problemsOf(round.state, startup.primitives).find(
      ({ key, node }) => !known.includes(key) && startup.nodes?.includes(node) !== false,
    );
    if (problem === undefined) return awaitRunning(round, startup);
    const { resource, what, node, reason, reasonCode } = problem;
    const name = configuredNames(round.cib.configuration).of(resource);
    return { cause: `${name} ${what} on ${node}: ${reason}`, node, ...defined({ reasonCode }) };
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
    let decision: ServiceDecision;
    try {
      decision = action.decide(round);
    } catch (error) {
      if (!(error instanceof SystoleError)) throw error;
      decision = { cause: error.message };
    }
    if (decision !== undefined && 'isDone' in decision) return decision;
    if (decision !== undefined && 'cause' in decision) return { ...done, warnings: [decision.cause] };
    return round.isOverdue ? { ...done, warnings: [`timed out while ${round.procedure.step}`] } : decision;
  },
});

const timeOf = (line: string): number => Date.parse(/^\d{4}-\S+/.exec(line)?.[0] ?? '');
const hasTimestamps = (lines: readonly string[]): boolean => lines.some((line) => Number.isFinite(timeOf(line)));

/** Identifies lines in little space. */
export const fingerprints = (lines: readonly string[]): readonly string[] =>
  lines.map((line) => digestOf({ line }).slice(0, 6));

/** The lines that were logged at or after a time or, in a log without timestamps, after its `earlier` end. */
export function linesSince(
  lines: readonly string[],
  since: number,
  earlier: readonly string[] = [],
): readonly string[] {
  if (hasTimestamps(lines)) {
    // Timestamps may have whole seconds.
    const first = lines.findIndex((line) => timeOf(line) >= Math.floor(since / 1000) * 1000);
    return first < 0 ? [] : lines.slice(first);
  }
  const current = fingerprints(lines);
  const overlap = earlier.findIndex((_, from) => earlier.slice(from).every((one, index) => one === current[index]));
  return overlap < 0 ? lines : lines.slice(earlier.length - overlap);
}

type Logs = NonNullable<Reply['logs']>;
type LogEnds = NonNullable<ServiceMemory['logEnds']>;

/** Where the logs without timestamps end. */
export const logEndsOf = (logs: Logs): LogEnds =>
  Object.fromEntries(
    logs
      .filter(({ lines, isDeploy, check }) => !hasTimestamps(lines) && !isDeploy && check === undefined)
      .map(({ node, source, lines }) => [`${node} ${source}`, fingerprints(lines)] as const),
  );

/** What a node has logged since a time, at which the logs had the given `ends`. */
export const logsSince = (
  logs: Logs,
  node: string | undefined,
  since: number,
  ends: LogEnds = {},
): NonNullable<ServiceMemory['logs']> =>
  logs
    .filter((log) => log.node === node && (log.at ?? since) >= since - 1000)
    .map(({ source, lines }) => ({ source, lines: linesSince(lines, since, ends[`${node} ${source}`]) }))
    .filter(({ lines }) => lines.length > 0);

const logsOf = (name: string): ServiceDecision => ({ request: { type: 'logs', resource: name, lines: logLines } });

/** Records where the logs without timestamps end. */
export const markingLogs = (name: string): ServiceAction => ({
  text: `reading the log of ${name}`,
  decide: ({ reply }) =>
    reply === undefined ? logsOf(name) : { ...done, memory: { logEnds: logEndsOf(reply.logs ?? []) } },
});

/** The daemon keeps the reply for the command, because the memory is replicated. Older lines describe an earlier release. */
export const readingLog = (name: string): ServiceAction => ({
  text: `reading the log of ${name}`,
  decide: ({ procedure, memory, reply }) => {
    if (reply === undefined) return logsOf(name);
    return {
      ...done,
      memory: { readLog: { service: name, since: memory.roll?.current?.at ?? procedure.startedAt * 1000 } },
    };
  },
});

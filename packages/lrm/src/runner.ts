/**
 * Executes one operation: reads its secrets, locates and runs its agent (or asks the fencer, for a fence device) and
 * its health check, and interprets the result. `lrm.ts` applies the result to the resource.
 */
import { isRemoteAgent, replicaMeta, secretParameters, withoutCredentials, withoutLoggedSecrets } from '@systole/cib';
import { type AgentResult, defined, invariant, later, type ProcessEnded } from '@systole/kernel';
import {
  agentCommand,
  failureLogCommand,
  serviceEnvironment,
  type AgentPlaces,
  checkAgentName,
  executionStatus,
  exitCode,
  formatAgentName,
  type HealthCheck,
  healthCheckCommand,
  type LocatedAgent,
  locateAgent,
  mountCheckOf,
  operationResult,
  reloadAction,
  tracerOf,
} from '@systole/ra';
import type { LrmContext } from './lrm-context.ts';
import type { ConnectionAnswered, Execute, SecretsRead } from './contract.ts';
import type { Descriptions } from './descriptions.ts';
import { afterRun, cancelled, type RunOutcome, succeeded, withoutRun } from './run-outcome.ts';
import { resultOfAnswer, resultWithoutAsking } from './fence-device.ts';
import { isSelfHealing } from './confirmation.ts';
import {
  checkAfter,
  checkDuration,
  type Checked,
  checkedResult,
  checkTarget,
  checkTimeoutMs,
  enforceCheck,
  hasPassed,
  isEnforced,
} from './health-check.ts';
import { hasSucceeded, lastId } from './record.ts';
import { isProbe, metaOf, leavesTrace, secretsIn, timeoutOf } from './request.ts';
import { type Current, delayTimer, type ResourceState } from './resource.ts';
import { isStart, knownSecrets, startedBy } from './started-with.ts';
import { agentProcessId } from './stuck-agents.ts';

/**
 * Time between SIGTERM and SIGKILL on timeout. Enough to write a log line, yet short, because a failed stop must lead
 * to fencing promptly.
 */
const killAfterMs = 1000;

/** Maximum time that a restarted daemon waits for a stuck agent. The node cannot join until its probes are done. */
const adoptionWaitMs = 10_000;

/** A health check gets this long even if the agent has used up the operation's timeout. */
const checkTimeMinMs = 2000;

/** Bytes kept from the start, and from the end, of each of an agent's output streams. */
export const outputLimitBytes = 16 * 1024;

/**
 * Errors meaning that the program, its interpreter or its arguments cannot be executed, and that a retry would not
 * help.
 */
const permanentLaunchErrors: ReadonlySet<string> = new Set([
  'E2BIG',
  'EACCES',
  'EINVAL',
  'EISDIR',
  'ELOOP',
  'ENAMETOOLONG',
  'ENOENT',
  'ENOTDIR',
  'EPERM',
  'ERR_INVALID_ARG_VALUE',
]);

/**
 * The wrapper command for starting a bundle replica's container. A wrapper leaves the parameters, and so their digests,
 * unchanged.
 */
function starterOf(run: Execute, { replicas }: AgentPlaces): readonly string[] {
  const node = run.operation === 'start' ? metaOf(run, replicaMeta) : undefined;
  return node === undefined || replicas === undefined ? [] : [...replicas.starter, node];
}

type Running = Extract<Current['phase'], { readonly type: 'running' }>;

/** Starting a service that is already running shows nothing about how long a restart takes. */
function noteStartTime(state: ResourceState, run: Execute, { mayHaveRun }: Running, durationMs: number): void {
  if (run.operation === 'start' && !mayHaveRun) state.usualStartMs = Math.ceil(durationMs);
}

export class Runner {
  readonly #context: LrmContext;
  readonly #descriptions: Descriptions;
  readonly #ended: (state: ResourceState, current: Current, outcome: RunOutcome) => void;
  #processes = 0;

  constructor(
    context: LrmContext,
    descriptions: Descriptions,
    ended: (state: ResourceState, current: Current, outcome: RunOutcome) => void,
  ) {
    this.#context = context;
    this.#descriptions = descriptions;
    this.#ended = ended;
  }

  /** Starts the operation at the head of the queue: reads its secrets, then runs the agent. */
  begin(state: ResourceState, current: Current): void {
    invariant(state.current?.phase.type !== 'running', 'a resource runs one agent at a time');
    const exitReason = this.#context.options.refusalOf?.(current.run.operation, state.name);
    if (exitReason !== undefined) {
      this.#ended(state, current, withoutRun({ ...cancelled, exitReason }));
      return;
    }
    const { run } = current;
    const obstacle = this.#context.stuck.obstacleTo(state.name);
    if (obstacle !== undefined) {
      state.current = { ...current, phase: { type: 'blocked', obstacle } };
      const delayMs = current.isAdoption ? Math.min(timeoutOf(run), adoptionWaitMs) : timeoutOf(run);
      this.#context.emit({ type: 'startTimer', id: delayTimer(state), delayMs });
      return;
    }
    const known = knownSecrets(state, run);
    const names = secretsIn(run).filter((name) => known[name] === undefined);
    if (names.length === 0) {
      this.#run(state, current, { ...run.parameters, ...known });
      return;
    }
    const id = `lrm/secrets/${current.callId}`;
    state.current = { ...current, phase: { type: 'readingSecrets', id } };
    this.#context.emit({ type: 'readSecrets', id, resource: run.resource, names });
  }

  /** Handles the end of a start delay, or the timeout of a blocked operation. */
  timerExpired(state: ResourceState): void {
    const { current } = state;
    if (current?.phase.type === 'delaying') this.begin(state, current);
    if (current?.phase.type !== 'blocked') return;
    const exitReason = `${current.run.operation} could not start: ${current.phase.obstacle}`;
    const result = { status: executionStatus.timedOut, exitCode: exitCode.generic, exitReason };
    this.#ended(state, current, { ...withoutRun(result), startedAt: this.#context.options.wallClock(), execMs: 0 });
  }

  /** Handles the exit of a stuck agent, which unblocks its resource. */
  processGone(id: string): void {
    const resource = this.#context.stuck.gone(id);
    const state = resource === undefined ? undefined : this.#context.resources.get(resource);
    if (state?.current?.phase.type !== 'blocked') return;
    this.#context.emit({ type: 'stopTimer', id: delayTimer(state) });
    this.begin(state, state.current);
  }

  secretsRead({ id, outcome }: SecretsRead): void {
    const state = this.#context.where(({ phase }) => phase.type === 'readingSecrets' && phase.id === id);
    if (state?.current === undefined) return;
    const { current } = state;
    if (current.isCancelled) {
      this.#ended(state, current, withoutRun(cancelled));
      return;
    }
    // Attempt a stop even without the secrets: it may succeed, and a failed stop gets the node fenced.
    if (outcome.type === 'failed' && current.run.operation !== 'stop') {
      const exitReason = `Unable to load CIB secrets: ${outcome.message}`;
      const { noSecrets } = executionStatus;
      this.#ended(state, current, withoutRun({ status: noSecrets, exitCode: exitCode.arguments, exitReason }));
      return;
    }
    const last = state.records.get(lastId(state.name));
    if (outcome.type === 'failed' && state.startedWith === undefined && last?.status === executionStatus.noSecrets) {
      // The start never reached the agent, for the same reason, so nothing is running.
      this.#ended(state, current, withoutRun(succeeded));
      return;
    }
    const values = outcome.type === 'read' ? outcome.values : {};
    this.#run(state, current, { ...current.run.parameters, ...knownSecrets(state, current.run), ...values });
  }

  #run(state: ResourceState, current: Current, parameters: Readonly<Record<string, string>>): void {
    const { run } = current;
    const { places, firstExisting, node } = this.#context.options;
    const named = checkAgentName(run.agent);
    if (!named.ok) {
      this.#cannotInvoke(state, current, named.error);
      return;
    }
    if (run.agent.class === 'stonith') {
      this.#runDevice(state, current);
      return;
    }
    if (isRemoteAgent(run.agent)) {
      this.#runConnection(state, current, parameters);
      return;
    }
    const located = locateAgent(run.agent, places, firstExisting);
    if (located === undefined) {
      this.#cannotInvoke(state, current, `${formatAgentName(run.agent)} is not installed on ${node}`);
      return;
    }
    this.#startProcess(state, current, { located, parameters, shell: [] });
  }

  /**
   * A resource whose agent could never be invoked has never run, so its stop succeeds. A failed stop would get the node
   * fenced.
   */
  #cannotInvoke(state: ResourceState, current: Current, exitReason: string): void {
    const { operation, agent } = current.run;
    const isStopped = operation === 'stop' && (state.startedWith === undefined || agent.class === 'stonith');
    const result = { status: executionStatus.notInstalled, exitCode: exitCode.installed, exitReason };
    this.#ended(state, current, withoutRun(isStopped ? succeeded : result));
  }

  #startProcess(
    state: ResourceState,
    current: Current,
    how: {
      readonly located: LocatedAgent;
      readonly parameters: Readonly<Record<string, string>>;
      /** An interpreter to prepend to the command. */
      readonly shell: readonly string[];
    },
  ): void {
    const { run } = current;
    const { located, parameters, shell } = how;
    const { node, nodeId, places, wallClock } = this.#context.options;
    const timeoutMs = timeoutOf(run);
    const { agent, resource, operation, intervalMs, meta, featureSet } = run;
    // The DC always requests `reload-agent`. The agent's metadata says which reload action it implements.
    const description = this.#descriptions.of(agent);
    const action = operation === 'reload-agent' && description !== undefined ? reloadAction(description) : undefined;
    const asked = { agent, resource, operation: action ?? operation, intervalMs };
    const context = { ...asked, timeoutMs, parameters, meta, node, nodeId };
    const command = agentCommand({ ...context, ...(featureSet === undefined ? {} : { featureSet }) }, located, places);
    const mayHaveRun = current.phase.type === 'running' ? current.phase.mayHaveRun : state.startedWith !== undefined;
    invariant(state.current?.callId === current.callId, 'an agent runs only for the current operation');
    const processId = this.#nextProcessId(current);
    state.current = {
      ...current,
      begunAt: current.begunAt ?? this.#context.now,
      startedAt: current.startedAt ?? wallClock(),
      phase: { type: 'running', located, processId, parameters, mayHaveRun },
    };
    if (isStart(run)) {
      state.startedWith = startedBy(run, parameters);
      state.usualStartMs ??= checkDuration(run, 'usualStartMs');
      state.readyBy = undefined;
      state.killReason = undefined;
      state.arriving = undefined;
      state.agent = agent;
    }
    if (leavesTrace(run)) this.#context.save(state);
    const starter = starterOf(run, places);
    // A probe runs directly, so that an agent that cannot be executed is recognized before it is started.
    const wrapper = starter.length > 0 || isProbe(run) ? starter : tracerOf(context, places);
    const argv = [...mountCheckOf(context, located, places), ...wrapper, ...shell, ...command.argv];
    this.#context.emit({
      type: 'startProcess',
      id: processId,
      ...command,
      argv,
      timeoutMs,
      killAfterMs,
      outputLimitBytes,
      mark: this.#context.markOf(state),
      ...failureLogCommand(located, operation, places),
      ...serviceEnvironment(context, located),
      ...(intervalMs === 0 && { action: { resource, operation } }),
      // With on-fail=block an operator must intervene, so leave the hung processes for inspection.
      ...(metaOf(run, 'on_fail')?.toLowerCase() === 'block' ? { sparesChildren: true } : {}),
    });
  }

  #runDevice(state: ResourceState, current: Current): void {
    const { run } = current;
    const known = resultWithoutAsking(run, state.isDeviceStarted);
    if (known !== undefined) {
      if (run.operation === 'stop') state.isDeviceStarted = false;
      this.#ended(state, current, { ...withoutRun(known), execMs: 0 });
      return;
    }
    const { now, options } = this.#context;
    const requestId = `lrm/device/${current.callId}`;
    state.current = {
      ...current,
      begunAt: now,
      startedAt: options.wallClock(),
      phase: { type: 'askingDevice', requestId },
    };
    const timeoutMs = timeoutOf(run);
    this.#context.emit({ type: 'askDevice', requestId, device: run.resource, action: 'monitor', timeoutMs });
  }

  #runConnection(state: ResourceState, current: Current, parameters: Readonly<Record<string, string>>): void {
    const { run } = current;
    const { now, options } = this.#context;
    const requestId = `lrm/connection/${current.callId}`;
    state.current = {
      ...current,
      begunAt: now,
      startedAt: options.wallClock(),
      phase: { type: 'askingDevice', requestId },
    };
    if (isStart(run)) state.startedWith = startedBy(run, parameters);
    const { resource: connection, operation, intervalMs } = run;
    const timeoutMs = timeoutOf(run);
    const container = metaOf(run, 'container');
    this.#context.emit({
      type: 'askConnection',
      requestId,
      connection,
      operation,
      intervalMs,
      parameters,
      timeoutMs,
      ...(container === undefined ? {} : { container }),
      ...(metaOf(run, replicaMeta) === undefined ? {} : { isReplica: true }),
    });
  }

  connectionAnswered({ requestId, result }: ConnectionAnswered): void {
    const state = this.#context.where(({ phase }) => phase.type === 'askingDevice' && phase.requestId === requestId);
    if (state?.current === undefined) return;
    const { current } = state;
    const { startedAt, begunAt = this.#context.now, run } = current;
    const isConnected = result.status === executionStatus.done && result.exitCode === exitCode.ok;
    if (isStart(run) && !isConnected) state.startedWith = undefined;
    this.#ended(state, current, {
      ...withoutRun(current.isCancelled ? cancelled : result),
      ...(startedAt === undefined ? {} : { startedAt }),
      execMs: this.#context.now - begunAt,
    });
  }

  /** Handles the exit of an agent or metadata process. */
  processEnded(ended: ProcessEnded): void {
    const described = this.#descriptions.ended(ended);
    if (described !== undefined) {
      this.#descriptionRead(described);
      return;
    }
    const state = this.#context.where(({ phase }) => phase.type === 'running' && phase.processId === ended.id);
    if (state?.current?.phase.type !== 'running') {
      this.#context.reject(`unknown process ${ended.id}`);
      return;
    }
    const { current } = state;
    const { phase } = state.current;
    const { located, parameters, mayHaveRun, checks } = phase;
    if (checks !== undefined) {
      this.#checkEnded(state, current, { ...phase, checks }, ended);
      return;
    }
    const isLaunchFailure = ended.outcome.type === 'notStarted';
    if (current.run.operation === 'start') state.wasNeverLaunched = !mayHaveRun;
    state.wasNeverLaunched &&= isLaunchFailure;
    if (current.isCancelled) {
      this.#ended(state, current, afterRun(cancelled, ended));
      return;
    }
    if (ended.outcome.type === 'notStarted' && ended.outcome.code === 'ENOEXEC') {
      // A script without a shebang line. Fall back to the shell, as execvp would and as agents expect.
      this.#startProcess(state, current, { located, parameters, shell: ['/bin/sh'] });
      return;
    }
    if (state.wasNeverLaunched && current.run.operation === 'stop') {
      state.startedWith = undefined;
      this.#ended(state, current, withoutRun(succeeded));
      return;
    }
    if (ended.outcome.type === 'notStarted' && permanentLaunchErrors.has(ended.outcome.code) && !mayHaveRun) {
      state.startedWith = undefined;
      // A missing interpreter is already reported as "not installed".
      const { exitCode: code } = operationResult(located.kind, current.run.operation, ended, 0);
      if (current.run.operation === 'stop' || code !== exitCode.installed) {
        this.#cannotInvoke(state, current, ended.outcome.message);
        return;
      }
    }
    const result = operationResult(located.kind, current.run.operation, ended, timeoutOf(current.run));
    const check = checkAfter(current.run, result, state.startedWith);
    if (check === undefined) {
      if (hasSucceeded(result, exitCode.ok)) noteStartTime(state, current.run, phase, ended.durationMs);
      this.#complete(state, current, { result, ended }, parameters);
    } else if (current.skipsCheck === true) this.#completeUnchecked(state, current, { result, ended }, parameters);
    else this.#startCheck(state, current, { ...phase, checks: { result, ended } }, check);
  }

  /** If the resource is not stopped after all, its monitor allows it the rest of the operation's timeout. */
  #completeUnchecked(
    state: ResourceState,
    current: Current,
    agentRun: Required<Running>['checks'],
    parameters: Running['parameters'],
  ): void {
    state.readyBy = later(current.begunAt ?? this.#context.now, timeoutOf(current.run));
    this.#complete(state, current, agentRun, parameters);
  }

  /** Continues the operation with its health check, within what is left of its timeout. */
  #startCheck(state: ResourceState, current: Current, phase: Required<Running>, check: HealthCheck): void {
    const { run } = current;
    const { node, nodeId, places } = this.#context.options;
    const timeoutMs = Math.max(checkTimeMinMs, Math.floor(timeoutOf(run) - phase.checks.ended.durationMs));
    const context = { ...run, timeoutMs, parameters: phase.parameters, node, nodeId };
    const processId = this.#nextProcessId(current);
    state.current = { ...current, phase: { ...phase, processId } };
    if (leavesTrace(run)) this.#context.save(state);
    const confirmsHang = !check.waits && isSelfHealing(this.#context.options, run);
    const command = {
      ...healthCheckCommand(
        { ...check, confirmsHang, ...defined({ mark: state.mark }) },
        context,
        phase.located,
        places,
      ),
      ...serviceEnvironment(context, phase.located),
    };
    this.#context.emit({ type: 'startProcess', id: processId, ...command, timeoutMs, killAfterMs, outputLimitBytes });
  }

  #checkEnded(state: ResourceState, current: Current, phase: Required<Running>, check: ProcessEnded): void {
    const { run } = current;
    const { checks, parameters } = phase;
    const times = { startedAt: checks.ended.startedAt, durationMs: checks.ended.durationMs + check.durationMs };
    if (hasPassed(check)) {
      noteStartTime(state, run, phase, times.durationMs);
      this.#checkPassed(state, run);
    } else if (current.skipsCheck === true) {
      this.#completeUnchecked(state, current, { ...checks, ended: { ...checks.ended, ...times } }, parameters);
      return;
    }
    const { result, ...failure }: Checked = current.isCancelled
      ? { result: cancelled }
      : checkedResult(run, checks.result, check, state.startedWith);
    if (failure.check === 'unhealthy' && state.startedWith !== undefined)
      state.startedWith = { ...state.startedWith, isUnhealthy: true };
    const ended = { ...(hasPassed(check) ? checks.ended : check), ...times };
    this.#complete(state, { ...current, ...failure }, { result, ended }, parameters);
  }

  #checkPassed(state: ResourceState, run: Execute): void {
    const before = state.startedWith;
    state.readyBy = undefined;
    if (before !== undefined && !isEnforced(run, before))
      state.startedWith = { ...before, passedCheck: checkTarget(run) ?? '', passedTimeoutMs: checkTimeoutMs(run) };
    enforceCheck(state);
    if (state.startedWith !== before) this.#context.save(state);
  }

  #nextProcessId({ callId, run }: Current): string {
    this.#processes += 1;
    return agentProcessId(`${callId}.${this.#processes}`, run.resource, run.operation);
  }

  #complete(
    state: ResourceState,
    current: Current,
    raw: Required<Running>['checks'],
    parameters: Running['parameters'],
  ): void {
    const { run } = current;
    const { result, ended: redacted } = this.#withoutSecrets(raw.result, raw.ended, run, parameters);
    if (this.#mustAwaitDescription(run, result)) {
      state.current = { ...current, phase: { type: 'awaitingDescription', result, ended: redacted, parameters } };
      return;
    }
    this.#ended(state, current, afterRun(result, redacted));
  }

  /**
   * Redacts secrets from the exit reason and the output. Agents quote their parameters in both, and both appear in the
   * status and the logs.
   */
  #withoutSecrets(
    result: AgentResult,
    ended: ProcessEnded,
    run: Execute,
    parameters: Readonly<Record<string, string>>,
  ): { readonly result: AgentResult; readonly ended: ProcessEnded } {
    const { exitReason } = result;
    if (exitReason === undefined && ended.stdout === '' && ended.stderr === '') return { result, ended };
    const marked = (this.#descriptions.of(run.agent)?.parameters ?? []).filter(({ isPrivate }) => isPrivate);
    const names = new Set([...secretsIn(run), ...marked.map(({ name }) => name)]);
    const secrets = secretParameters({ ...parameters, 'health-check': checkTarget(run) ?? '' }, (name) =>
      names.has(name),
    );
    const masked = (text: string): string => withoutCredentials(text, secrets);
    return {
      result: exitReason === undefined ? result : { ...result, exitReason: withoutLoggedSecrets(masked(exitReason)) },
      ended: { ...ended, stdout: masked(ended.stdout), stderr: masked(ended.stderr) },
    };
  }

  /**
   * Whether the result must wait for the agent's metadata, which an active resource's digests need. So does the start
   * that follows a probe, for its timeout. The metadata is usually cached by then.
   */
  #mustAwaitDescription(request: Execute, result: AgentResult): boolean {
    const isActive = result.exitCode === exitCode.ok || result.exitCode === exitCode.promoted;
    const hasDigests = request.intervalMs === 0 && request.operation !== 'stop';
    return ((isActive && hasDigests) || isProbe(request)) && this.#descriptions.isBeingRead(request.agent);
  }

  #descriptionRead(agent: string): void {
    const problem = this.#descriptions.problem(agent);
    if (problem !== undefined) this.#context.reject(`cannot read the metadata of ${agent}: ${problem}`);
    for (const state of this.#context.resources.values()) {
      const { current } = state;
      if (current?.phase.type !== 'awaitingDescription' || formatAgentName(current.run.agent) !== agent) continue;
      this.#ended(state, current, afterRun(current.phase.result, current.phase.ended));
    }
  }

  deviceAnswered(requestId: string, isOk: boolean, reason: string): void {
    const state = this.#context.where(({ phase }) => phase.type === 'askingDevice' && phase.requestId === requestId);
    if (state?.current === undefined) return;
    const { current } = state;
    if (current.run.operation === 'start') state.isDeviceStarted = isOk;
    const { startedAt, begunAt = this.#context.now } = current;
    this.#ended(state, current, {
      ...withoutRun(current.isCancelled ? cancelled : resultOfAnswer(isOk, reason)),
      ...(startedAt === undefined ? {} : { startedAt }),
      execMs: this.#context.now - begunAt,
    });
  }
}

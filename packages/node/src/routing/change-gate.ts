/**
 * Passes every change of the CIB through admission control before the controller sees it. A change that touches agent
 * parameters first waits, for a bounded time, for the metadata of those agents, and for our own agents to validate them.
 *
 * Two changes that are each valid can be invalid together. A configuration change therefore applies only to the epoch
 * that it was checked against. If another change is ordered first, it is checked and sent again.
 */
import {
  type Admission,
  admitAttributes,
  admitChange,
  agentsToDescribe,
  parametersToValidate,
} from '@systole/admission/admit-change';
import type { ParameterChange } from '@systole/admission/lint/own-agents';
import { type AgentMetadata, metadataTimeoutMs } from '@systole/admission/lint/parameters';
import { limited, refusalOf } from '@systole/admission/refusal';
import type { Finding } from '@systole/api';
import {
  type AgentName,
  applyChange,
  type Cib,
  type Configuration,
  type Conflict,
  originOf,
  touchesConfiguration,
} from '@systole/cib';
import type { Answer } from '@systole/crm';
import { elapsed, type Instant, later, type ProcessEnded, type Result, type StartProcess } from '@systole/kernel';
import { Descriptions } from '@systole/lrm';
import { leavingNode } from '@systole/procedures/record';
import { type AgentPlaces, formatAgentName, locateAgent } from '@systole/ra';
import type { ChangeRequest, NodeRequest } from '../context/contract.ts';
import type { NodePorts } from '../context/node-start.ts';
import type { NodeContext } from './node-context.ts';
import { ParameterVerdicts } from './parameter-verdicts.ts';

/** How long metadata is cached. A script of many changes runs each agent once, and an updated agent is noticed soon. */
const metadataCacheMs = 30_000;

/** Maximum number of agents that print their metadata or validate parameters concurrently. */
const metadataProcessesMax = 4;

/** Maximum number of changes that wait for metadata; further ones proceed without it. */
const waitingMax = 100;

/** Maximum number of changes that wait for their turn; further ones are refused. */
const queuedMax = 1000;

/** How long a change may be checked and sent again. Clients wait for 30 s. */
const attemptsTimeoutMs = 25_000;

interface GateParts {
  readonly cib: () => Cib;
  readonly configurationAt: (epoch: number) => Result<Configuration, string>;
  readonly earlierConfigurations: () => Iterable<Configuration>;
  readonly messageBytesMax: number;
  readonly places: AgentPlaces;
  readonly network: { readonly listedNodes: readonly string[] };
  /** Why a member must not leave the cluster that this CIB describes. */
  readonly departureProblem: (node: string, cib: Cib) => string | undefined;
  readonly ports: Pick<NodePorts, 'wallClock' | 'firstExisting' | 'isBesidePacemaker' | 'agentNames'>;
}

interface Waiting {
  readonly request: ChangeRequest;
  readonly deadline: Instant;
  /** The agents whose metadata it waits for. */
  agents: readonly AgentName[];
  /** The parameters whose validation it waits for. */
  parameters: readonly ParameterChange[];
  readonly needsTurn: boolean;
  /** Set while the controller has the change. */
  isSent?: boolean;
}

export class ChangeGate {
  readonly #parts: GateParts;
  readonly #context: NodeContext;
  readonly #metadata: Descriptions;
  readonly #verdicts: ParameterVerdicts;
  #processes = 0;
  #isCacheExpiring = false;
  /** By request id, in order of arrival. */
  readonly #waiting = new Map<string, Waiting>();
  /** The last configuration change that was sent. Another one for the same epoch could not succeed as well. */
  #turn: { readonly requestId: string; readonly epoch: number } | undefined;
  /** Whether a waiting change may have become ready, other than by the end of the turn. */
  #isDirty = false;
  /** Warnings of admitted changes that the controller has not answered yet, by request id. */
  readonly #warnings = new Map<string, readonly Finding[]>();

  constructor(parts: GateParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
    this.#verdicts = new ParameterVerdicts(parts.places, parts.ports.firstExisting);
    const files = { places: parts.places, firstExisting: parts.ports.firstExisting };
    this.#metadata = new Descriptions(files, {
      prefix: 'admission/describe/',
      classes: ['ocf', 'stonith'],
    });
  }

  change(requestId: string, request: ChangeRequest): void {
    if (request.isUnchecked === true) return this.#forward(requestId, request);
    if (this.#waiting.size >= queuedMax) {
      const message = `too many pending changes (${queuedMax}); try again later`;
      return this.#answer(requestId, { ok: false, code: 'unavailable', message });
    }
    this.#guarded(requestId, () => {
      const before = this.#parts.cib();
      const after = applyChange(before, request.change);
      const needed = after.ok && this.#waiting.size < waitingMax ? agentsToDescribe(before, after.value) : [];
      const agents = [...new Map(needed.map((agent) => [formatAgentName(agent), agent])).values()];
      const parameters = after.ok && agents.length > 0 ? parametersToValidate(before, after.value) : [];
      const deadline = later(this.#context.now(), attemptsTimeoutMs);
      const waiting: Waiting = {
        request,
        agents,
        parameters,
        deadline,
        needsTurn: touchesConfiguration(request.change),
      };
      this.#waiting.set(requestId, waiting);
      this.#context.startTimer(timerOf(requestId), metadataTimeoutMs, () => {
        waiting.agents = [];
        waiting.parameters = [];
        this.#isDirty = true;
        this.#context.startTimer(
          timerOf(requestId),
          attemptsTimeoutMs - metadataTimeoutMs,
          () => (this.#isDirty = true),
        );
      });
    });
    this.#isDirty = true;
  }

  setAttributes(requestId: string, request: Extract<NodeRequest, { type: 'setAttributes' }>): void {
    const { cib, messageBytesMax } = this.#parts;
    this.#guarded(requestId, () => {
      // The attribute `shutdown` makes the DC stop a member.
      const isShutdown = (request.values['shutdown'] ?? '0') !== '0';
      const advice = `; to stop it anyway, run systole cluster stop on ${request.node}`;
      if (isShutdown && this.#refusesDeparture(requestId, request.node, cib(), advice)) return;
      this.#conclude(requestId, request, admitAttributes(cib(), request, messageBytesMax));
    });
  }

  #refusesDeparture(requestId: string, node: string, cib: Cib, advice = ''): boolean {
    const problem = this.#parts.departureProblem(node, cib);
    if (problem !== undefined) this.#answer(requestId, { ok: false, code: 'refused', message: `${problem}${advice}` });
    return problem !== undefined;
  }

  processEnded(input: ProcessEnded): void {
    this.#processes -= 1;
    this.#metadata.ended(input);
    this.#verdicts.ended(input);
    this.#expireCacheLater();
    this.#isDirty = true;
  }

  /** Returns what to tell the client, with the warnings, or undefined if the change will be sent again. */
  answered(requestId: string, answer: Answer): Answer | undefined {
    const waiting = this.#waiting.get(requestId);
    const warnings = this.#warnings.get(requestId);
    this.#warnings.delete(requestId);
    if (this.#turn?.requestId === requestId) this.#turn = undefined;
    if (waiting !== undefined) {
      this.#isDirty = true;
      if (waiting.isSent === true && waiting.request.ifEpoch === undefined && isOvertaken(answer)) {
        waiting.isSent = false;
        return undefined;
      }
      this.#waiting.delete(requestId);
      this.#context.stopTimer(timerOf(requestId));
    }
    return warnings === undefined || !answer.ok
      ? answer
      : { ok: true, value: { ...(answer.value as object), warnings } };
  }

  /** Decides every change that is ready. Called after each step. */
  proceed(): void {
    // The turn ends at the delivery, because the answer may wait for slow disks.
    if (this.#turn !== undefined && this.#turn.epoch !== this.#parts.cib().version.epoch) this.#turn = undefined;
    else if (!this.#isDirty) return;
    this.#isDirty = false;
    let isFirst = true;
    for (const [requestId, waiting] of this.#waiting) {
      const { request, deadline, needsTurn, isSent } = waiting;
      // Clients use an empty change as a barrier, so it must not overtake a change that may still be sent.
      const isBlocked = request.change.edits.length === 0 ? !isFirst : needsTurn && this.#turn !== undefined;
      if (isSent !== true) {
        if (elapsed(this.#context.now(), deadline) <= 0) this.#answer(requestId, tooBusy);
        else if (this.#hasFacts(waiting) && !isBlocked) this.#decide(requestId, waiting);
      }
      if (this.#waiting.has(requestId) && (waiting.isSent !== true || needsTurn)) isFirst = false;
    }
  }

  /** Starts the agents whose answers a change still needs. Returns whether there are none. */
  #hasFacts(waiting: Waiting): boolean {
    const loading = waiting.agents.filter((agent) => this.#load(agent));
    const isOutstanding = (change: ParameterChange): boolean => {
      for (const validation of this.#verdicts.missingFor(change))
        if (this.#processes < metadataProcessesMax) this.#start(this.#verdicts.wanted(validation));
      return this.#verdicts.missingFor(change).length > 0;
    };
    waiting.parameters = waiting.parameters.filter(
      (change) => this.#processes >= metadataProcessesMax || isOutstanding(change),
    );
    return loading.length + waiting.parameters.length === 0;
  }

  #start(process: StartProcess | undefined): void {
    if (process === undefined) return;
    this.#processes += 1;
    this.#context.startProcess('admission', process);
  }

  /** Starts reading the agent's metadata if necessary. Returns whether it is still outstanding. */
  #load(agent: AgentName): boolean {
    if (this.#metadata.isBeingRead(agent)) return true;
    if (!this.#metadata.isWanted(agent)) return false;
    if (this.#processes < metadataProcessesMax) this.#start(this.#metadata.wanted(agent));
    return true;
  }

  #decide(requestId: string, waiting: Waiting): void {
    const { cib, messageBytesMax, ports } = this.#parts;
    const { request } = waiting;
    this.#guarded(requestId, () => {
      const before = cib();
      const after = applyChange(before, request.change);
      if (!after.ok) {
        const message = `the configuration has changed in the meantime: ${after.error[0]?.path ?? '?'} is not what the change expects`;
        return this.#answer(requestId, { ok: false, code: 'conflict', message, details: { conflicts: after.error } });
      }
      if (waiting.needsTurn) this.#turn = { requestId, epoch: before.version.epoch };
      waiting.isSent = true;
      const admission = admitChange(before, after.value, {
        now: ports.wallClock(),
        messageBytesMax,
        isBesidePacemaker: ports.isBesidePacemaker?.() ?? false,
        listedNodes: this.#parts.network.listedNodes,
        isFromTool: request.isFromTool === true,
        source: { origin: originOf(request), earlier: this.#parts.earlierConfigurations },
        agents: (agent) => this.#metadataOf(agent),
        validate: (validation) => this.#verdicts.of(validation),
        ...(request.change.base.epoch < before.version.epoch ? { intended: () => this.#intended(request) } : {}),
        ...(request.override === undefined ? {} : { override: request.override }),
      });
      const leaving = admission.errors.length === 0 ? leavingNode(after.value) : undefined;
      const isDeparture = leaving !== undefined && leaving !== leavingNode(before);
      if (isDeparture && this.#refusesDeparture(requestId, leaving, after.value)) return;
      const condition = waiting.needsTurn ? { ifEpoch: request.ifEpoch ?? before.version.epoch } : {};
      this.#conclude(requestId, { ...request, ...condition }, admission);
    });
  }

  /** The result of a change on the configuration that it was based on, if that is still in the history. */
  #intended({ change }: ChangeRequest): Configuration | undefined {
    const base = this.#parts.configurationAt(change.base.epoch);
    const result = base.ok ? applyChange({ ...this.#parts.cib(), configuration: base.value }, change) : undefined;
    return result?.ok === true ? result.value.configuration : undefined;
  }

  #expireCacheLater(): void {
    if (this.#isCacheExpiring) return;
    this.#isCacheExpiring = true;
    this.#context.startTimer('admission.cache', metadataCacheMs, () => {
      this.#isCacheExpiring = false;
      if (this.#waiting.size > 0) this.#expireCacheLater();
      else for (const cache of [this.#metadata, this.#verdicts]) cache.forget();
    });
  }

  #metadataOf(agent: AgentName): AgentMetadata {
    const description = this.#metadata.of(agent);
    if (description !== undefined) return { type: 'described', description };
    const { places, ports } = this.#parts;
    if (locateAgent(agent, places, ports.firstExisting) === undefined)
      return { type: 'absent', installed: ports.agentNames ?? (() => []) };
    const reason = this.#metadata.problem(formatAgentName(agent)) ?? `no answer within ${metadataTimeoutMs / 1000}s`;
    return { type: 'failed', reason };
  }

  #conclude(requestId: string, request: GatedRequest, admission: Admission): void {
    const refusal = refusalOf(admission);
    if (refusal !== undefined) {
      const user = request.type === 'change' ? { user: request.user } : {};
      const author = user.user === undefined ? '' : ` by ${user.user}`;
      const text = `refused a change${author}: ${admission.errors[0]?.text ?? ''}`;
      this.#context.report('node', 'warn', 'change.refused', text, user);
      return this.#answer(requestId, { ok: false, ...refusal });
    }
    if (admission.warnings.length > 0) this.#warnings.set(requestId, limited(admission.warnings));
    this.#forward(requestId, request);
  }

  #forward(requestId: string, request: GatedRequest): void {
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId, request } });
  }

  #answer(requestId: string, answer: Answer): void {
    this.#context.emit({ type: 'answer', requestId, answer });
  }

  /** An exception in a step stops the daemon. A client's input must never cause that, so the change is refused instead. */
  #guarded(requestId: string, check: () => void): void {
    try {
      check();
    } catch (error) {
      const message = `the change could not be checked, and nothing was changed: ${String(error)}`;
      this.#context.report('node', 'error', 'change.refused', message, {});
      this.#answer(requestId, { ok: false, code: 'invalid', message });
    }
  }
}

type GatedRequest = Extract<NodeRequest, { type: 'change' | 'setAttributes' }>;

const timerOf = (requestId: string): string => `admission.${requestId}`;

const tooBusy: Answer = {
  ok: false,
  code: 'conflict',
  message: `other changes kept this one waiting for ${attemptsTimeoutMs / 1000} s, and nothing was changed; try again`,
};

/** Whether a change was rejected only because another one was ordered first. */
const isOvertaken = (answer: Answer): boolean =>
  !answer.ok &&
  answer.code === 'conflict' &&
  (answer.details?.['conflicts'] as readonly Conflict[] | undefined)?.[0]?.path === 'version.epoch';

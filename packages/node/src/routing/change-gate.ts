/**
 * Passes every change of the CIB through admission control before the controller sees it. A change that touches agent
 * parameters first waits, for a bounded time, for the metadata of those agents.
 */
import {
  type Admission,
  admitAttributes,
  admitChange,
  agentsToDescribe,
} from '@systole/diagnostics/admission/admit-change';
import { limited, refusalOf } from '@systole/diagnostics/admission/refusal';
import { type AgentMetadata, metadataTimeoutMs } from '@systole/diagnostics/lint/parameters';
import type { Finding } from '@systole/api';
import { type AgentName, applyChange, type Cib } from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { ProcessEnded } from '@systole/kernel';
import { Descriptions } from '@systole/lrm';
import { type AgentPlaces, formatAgentName, locateAgent } from '@systole/ra';
import type { ChangeRequest, NodeEffect, NodeRequest } from '../context/contract.ts';
import type { NodePorts } from '../context/node-start.ts';
import type { NodeContext } from './node-context.ts';

/** How long metadata is cached. A script of many changes runs each agent once, and an updated agent is noticed soon. */
const metadataCacheMs = 30_000;

/** Maximum number of agents that print their metadata concurrently. */
const metadataProcessesMax = 4;

/** Maximum number of changes that wait for metadata; further ones proceed without it. */
const waitingMax = 100;

interface GateParts {
  readonly cib: () => Cib;
  readonly messageBytesMax: number;
  readonly places: AgentPlaces;
  readonly ports: Pick<NodePorts, 'wallClock' | 'firstExisting' | 'isBesidePacemaker' | 'agentNames'>;
}

interface Waiting {
  readonly request: ChangeRequest;
  readonly agents: readonly AgentName[];
}

export class ChangeGate {
  readonly #parts: GateParts;
  readonly #context: NodeContext;
  readonly #metadata: Descriptions;
  #processes = 0;
  #isCacheExpiring = false;
  /** By request id, in order of arrival. */
  readonly #waiting = new Map<string, Waiting>();
  /** Warnings of admitted changes that the controller has not answered yet, by request id. */
  readonly #warnings = new Map<string, readonly Finding[]>();

  constructor(parts: GateParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
    this.#metadata = new Descriptions(parts.places, parts.ports.firstExisting, {
      prefix: 'admission/describe/',
      classes: ['ocf', 'stonith'],
    });
  }

  change(requestId: string, request: ChangeRequest): void {
    if (request.isUnchecked === true) return this.#forward(requestId, request);
    this.#guarded(requestId, () => {
      const before = this.#parts.cib();
      const after = applyChange(before, request.change);
      const needed = after.ok && this.#waiting.size < waitingMax ? agentsToDescribe(before, after.value) : [];
      const agents = [...new Map(needed.map((agent) => [formatAgentName(agent), agent])).values()];
      this.#waiting.set(requestId, { request, agents });
      this.#context.startTimer(timerOf(requestId), metadataTimeoutMs, () => {
        this.#decide(requestId, request);
        this.#proceed();
      });
    });
    this.#proceed();
  }

  setAttributes(requestId: string, request: Extract<NodeRequest, { type: 'setAttributes' }>): void {
    const { cib, messageBytesMax } = this.#parts;
    this.#guarded(requestId, () =>
      this.#conclude(requestId, request, admitAttributes(cib(), request, messageBytesMax)),
    );
  }

  processEnded(input: ProcessEnded): void {
    this.#processes -= 1;
    this.#metadata.ended(input);
    this.#expireCacheLater();
    this.#proceed();
  }

  /** Adds the warnings of an admitted change to the controller's answer. */
  withWarnings(effect: AnswerEffect): AnswerEffect {
    const { requestId, answer } = effect;
    const warnings = this.#warnings.get(requestId);
    this.#warnings.delete(requestId);
    if (warnings === undefined || !answer.ok) return effect;
    return { ...effect, answer: { ok: true, value: { ...(answer.value as object), warnings } } };
  }

  /** Decides every change that has its metadata. */
  #proceed(): void {
    let isFirst = true;
    for (const [requestId, { request, agents }] of this.#waiting) {
      // Clients use an empty change as a barrier, so it must not overtake an earlier change.
      const isBlocked = request.change.edits.length === 0 && !isFirst;
      if (isBlocked || agents.filter((agent) => this.#load(agent)).length > 0) isFirst = false;
      else this.#decide(requestId, request);
    }
  }

  /** Starts reading the agent's metadata if necessary. Returns whether it is still outstanding. */
  #load(agent: AgentName): boolean {
    if (this.#metadata.isBeingRead(agent)) return true;
    if (!this.#metadata.isWanted(agent)) return false;
    const process = this.#processes < metadataProcessesMax ? this.#metadata.wanted(agent) : undefined;
    if (process !== undefined) {
      this.#processes += 1;
      this.#context.startProcess('admission', process);
    }
    return true;
  }

  #decide(requestId: string, request: ChangeRequest): void {
    const { cib, messageBytesMax, ports } = this.#parts;
    this.#waiting.delete(requestId);
    this.#context.stopTimer(timerOf(requestId));
    this.#guarded(requestId, () => {
      const before = cib();
      const after = applyChange(before, request.change);
      if (!after.ok) {
        const message = `the configuration has changed in the meantime: ${after.error[0]?.path ?? '?'} is not what the change expects`;
        return this.#answer(requestId, { ok: false, code: 'conflict', message, details: { conflicts: after.error } });
      }
      const admission = admitChange(before, after.value, {
        now: ports.wallClock(),
        messageBytesMax,
        isBesidePacemaker: ports.isBesidePacemaker?.() ?? false,
        agents: (agent) => this.#metadataOf(agent),
        ...(request.override === undefined ? {} : { override: request.override }),
      });
      this.#conclude(requestId, request, admission);
    });
  }

  #expireCacheLater(): void {
    if (this.#isCacheExpiring) return;
    this.#isCacheExpiring = true;
    this.#context.startTimer('admission.cache', metadataCacheMs, () => {
      this.#isCacheExpiring = false;
      if (this.#waiting.size > 0) this.#expireCacheLater();
      else this.#metadata.forget();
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

type AnswerEffect = Extract<NodeEffect, { type: 'answer' }>;
type GatedRequest = Extract<NodeRequest, { type: 'change' | 'setAttributes' }>;

const timerOf = (requestId: string): string => `admission.${requestId}`;

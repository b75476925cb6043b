/** Routes each client request to the part that handles it, or handles it here. */
import type { Cib } from '@systole/cib';
import type { Answer } from '@systole/crm';
import { unreachable } from '@systole/kernel';
import { memoryAfterForce, memoryAfterProceed } from '@systole/quorum';
import type { NodeInput, NodeRequest } from '../context/contract.ts';
import type { NetworkInput } from '../network/network.ts';
import type { ChangeGate } from './change-gate.ts';
import type { FencerRouter } from './fencer-router.ts';
import { ClusterQueries, clusterQueryTimeoutMs, type QueryStep } from './cluster-query.ts';
import type { MessagingPort } from '../context/node-start.ts';
import type { NodeContext } from './node-context.ts';
import type { QuorumGracePeriod } from './quorum-grace-period.ts';

interface RequestRouterParts {
  readonly self: string;
  readonly engine: MessagingPort;
  readonly crm: { readonly cib: Cib };
  readonly gate: ChangeGate;
  readonly fencerRouter: FencerRouter;
  readonly quorumGrace: QuorumGracePeriod;
  /** The node ids in the last view. */
  readonly members: () => readonly number[];
  readonly nameOf: (id: number) => string;
}

type SettingsRequest = Extract<NetworkInput, { type: 'request' }>;

export class RequestRouter {
  readonly #parts: RequestRouterParts;
  readonly #context: NodeContext;
  readonly #clusterQueries: ClusterQueries;
  /** Changes of the settings that wait for a barrier, by the barrier's request id. */
  readonly #barriers = new Map<string, { readonly input: SettingsRequest; readonly members: string }>();

  constructor(parts: RequestRouterParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
    this.#clusterQueries = new ClusterQueries(parts.self);
  }

  take(requestId: string, request: NodeRequest): void {
    const { enqueue } = this.#context;
    const { fencerRouter, quorumGrace, members, nameOf } = this.#parts;
    const { isQuorate } = quorumGrace;
    switch (request.type) {
      case 'askDevice':
      case 'findDevices':
      case 'trustDevice':
        fencerRouter.expect(requestId);
        enqueue({ for: 'stonith', input: { ...request, requestId } });
        break;
      case 'testAlerts': {
        const { alert } = request;
        enqueue({ for: 'alerts', input: { type: 'test', requestId, ...(alert === undefined ? {} : { alert }) } });
        break;
      }
      case 'gather':
        this.#gathered(this.#clusterQueries.ask(requestId, request.question, members().map(nameOf)));
        break;
      case 'cleanFencingHistory': {
        const target = request.target === undefined ? {} : { target: request.target };
        enqueue({ for: 'stonith', input: { type: 'cleanHistory', ...target } });
        this.#done(requestId);
        break;
      }
      case 'quorumProceed':
      case 'quorumForce': {
        const { memory } = this.#parts.engine.status(this.#context.now());
        const after =
          request.type === 'quorumProceed' ? memoryAfterProceed(memory) : memoryAfterForce(memory, members());
        enqueue({ for: 'crm', input: { type: request.type === 'quorumForce' ? 'acceptLoss' : 'proceed' } });
        enqueue({ for: 'messaging', input: { type: 'quorumMemory', memory: after } });
        this.#done(requestId);
        break;
      }
      case 'changeNetwork': {
        const { change, isDryRun = false } = request;
        const { kind, node } = this.#parts.crm.cib.status.procedure ?? {};
        const isReplaced = change.type === 'addNode' && kind === 'replace' && node === change.name;
        if ((isReplaced || change.type === 'removeNode') && !isDryRun && isQuorate)
          enqueue({ for: 'stonith', input: { type: 'machineRetired', target: change.name } });
        this.#changeSettings({ type: 'request', requestId, change, isQuorate, isDryRun });
        break;
      }
      case 'rotateKey': {
        const { without } = request;
        enqueue({ for: 'keys', input: { type: 'rotate', requestId, without, isQuorate } });
        break;
      }
      case 'change':
        this.#parts.gate.change(requestId, request);
        break;
      case 'setAttributes':
        this.#parts.gate.setAttributes(requestId, request);
        break;
      case 'cleanUp':
      case 'markFailed':
      case 'fence':
      case 'confirmDown':
      case 'readmit':
        enqueue({ for: 'crm', input: { type: 'request', requestId, request } });
        break;
      default:
        unreachable(request);
    }
  }

  /**
   * A quorum device may give its vote to the absent nodes next, unless it has noted that only the members have the newest
   * state. It notes that for a change to the CIB, so an empty one goes first.
   */
  #changeSettings(input: SettingsRequest): void {
    const { engine, crm, members } = this.#parts;
    const { enqueue, now } = this.#context;
    const { deviceVotes, voters } = engine.status(now()).memory.base;
    const mayBeOutvoted = deviceVotes > 0 && voters.some(({ node }) => !members().includes(node));
    if (!mayBeOutvoted || !input.isQuorate || input.isDryRun === true) return enqueue({ for: 'network', input });
    const requestId = `barrier/${input.requestId}`;
    this.#barriers.set(requestId, { input, members: members().join() });
    const request = { type: 'change', change: { base: crm.cib.version, edits: [] }, user: 'root' } as const;
    enqueue({ for: 'crm', input: { type: 'request', requestId, request } });
  }

  /** Continues the change that waited for this answer. Returns false if the answer is for a client instead. */
  barrierEnded(requestId: string, answer: Answer): boolean {
    const waiting = this.#barriers.get(requestId);
    if (waiting === undefined) return false;
    this.#barriers.delete(requestId);
    const { isQuorate } = this.#parts.quorumGrace;
    const input = { ...waiting.input, isQuorate };
    if (!answer.ok) this.#context.emit({ type: 'answer', requestId: input.requestId, answer });
    // After a change of the membership, the note may name a node that would miss the settings.
    else if (waiting.members !== this.#parts.members().join()) this.#changeSettings(input);
    else this.#context.enqueue({ for: 'network', input });
    return true;
  }

  /** Handles a member's cluster query or reply. */
  delivered(from: string, message: unknown): void {
    this.#gathered(this.#clusterQueries.delivered(from, message));
  }

  /** Handles this machine's reply to a cluster query. */
  collected({ id, askedBy, body }: Extract<NodeInput, { type: 'collected' }>): void {
    this.#gathered(this.#clusterQueries.collected(id, askedBy, body));
  }

  #gathered({ messages, collect, answer, timer }: QueryStep): void {
    const { submit, emit, startTimer } = this.#context;
    for (const envelope of messages) submit({ envelope, service: 'agreed' });
    if (collect !== undefined) emit(collect);
    if (answer !== undefined) emit({ type: 'answer', ...answer });
    if (timer !== undefined)
      startTimer(timer, clusterQueryTimeoutMs, () => this.#gathered(this.#clusterQueries.expired(timer)));
  }

  #done(requestId: string): void {
    this.#context.emit({ type: 'answer', requestId, answer: { ok: true, value: {} } });
  }
}

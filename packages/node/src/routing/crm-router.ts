/**
 * Routes the controller's effects: commands for this node to the local resource manager, fencing requests to the
 * fencer, messages to messaging, and CIB changes to every part that depends on them.
 */
import { type Cib, mayLeaveServices } from '@systole/cib';
import { type Controller, type CrmEffect, nodesGoneDown, removedNodes } from '@systole/crm';
import { type Epoch, nodeIdOf, unreachable } from '@systole/kernel';
import { leaseHolders } from '../leases/lease-rules.ts';
import type { FencerRouter } from './fencer-router.ts';
import { sameGuards } from './fencer-settings.ts';
import type { MessagingRouter } from './messaging-router.ts';
import type { MessagingSettings } from './messaging-settings.ts';
import type { NodeContext } from './node-context.ts';
import type { Persistence } from './persistence.ts';
import type { ProbeRouter } from './probe-router.ts';

interface CrmRouterParts {
  readonly crm: Controller;
  readonly fencerRouter: FencerRouter;
  readonly messaging: MessagingRouter;
  readonly settings: MessagingSettings;
  readonly persistence: Persistence;
  readonly probes: Pick<ProbeRouter, 'cleanUp'>;
  readonly wallClock: () => Epoch;
}

export class CrmRouter {
  readonly #parts: CrmRouterParts;
  readonly #context: NodeContext;
  #hasCaughtUp = false;
  #hasResources = false;
  #leaseHolders = '';
  /** The ids of the removed nodes that may still run resources. The CIB is saved whenever they change. */
  #removedNodes = '';

  constructor(parts: CrmRouterParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
  }

  take(effect: CrmEffect): void {
    const { enqueue, emit, submit, startTimer, stopTimer, stop } = this.#context;
    switch (effect.type) {
      case 'send': {
        const { message, service, messageId } = effect;
        const view = this.#parts.crm.state.viewNumber ?? 0;
        submit({ envelope: { to: 'crm', message }, service, crmId: messageId }, view);
        break;
      }
      case 'execute':
      case 'cancel':
      case 'markFailed':
      case 'expectArrival':
        enqueue({ for: 'lrm', input: effect });
        break;
      case 'forget':
        enqueue({ for: 'lrm', input: { ...effect, looksAfterwards: true } });
        break;
      case 'fence':
      case 'confirmDown':
      case 'memberJoined':
      case 'watchPower':
        enqueue({ for: 'stonith', input: effect });
        break;
      case 'relay': {
        const { order } = effect;
        const whole = order.type === 'forget' ? { ...order, looksAfterwards: true } : order;
        enqueue({ for: 'links', input: { ...effect, order: whole } });
        break;
      }
      case 'acknowledge':
      case 'releaseRemotes':
        enqueue({ for: 'links', input: effect });
        break;
      case 'cleanedUp':
        this.#parts.probes.cleanUp(effect.resource);
        break;
      case 'readmit':
        enqueue({ for: 'messaging', input: { type: 'readmit', node: nodeIdOf(effect.node) } });
        break;
      case 'expectReturn':
        enqueue({ for: 'messaging', input: { ...effect, node: nodeIdOf(effect.node) } });
        break;
      case 'cibChanged':
        this.#cibChanged(effect);
        break;
      case 'integrated':
        this.#parts.persistence.agreed(effect.number);
        enqueue({ for: 'stonith', input: { type: 'cibAgreed' } });
        break;
      case 'confirmed':
        this.#parts.persistence.confirmed();
        if (!this.#hasCaughtUp) enqueue({ for: 'messaging', input: { type: 'caughtUp' } });
        this.#hasCaughtUp = true;
        this.#reportResources();
        break;
      case 'schedule':
      case 'keepInput':
      case 'answer':
      case 'resetSelf':
        emit(effect);
        break;
      case 'leave':
        if (effect.isClean) enqueue({ for: 'messaging', input: { type: 'leave', reason: effect.reason } });
        else stop(1, effect.reason);
        break;
      case 'alert':
        enqueue({
          for: 'alerts',
          input: { type: 'happened', event: effect.event, at: this.#parts.wallClock() },
        });
        break;
      case 'alerted':
        enqueue({ for: 'alerts', input: effect });
        break;
      case 'report':
        emit({ ...effect, subsystem: 'crm' });
        break;
      case 'startTimer':
        startTimer(effect.id, effect.delayMs, () =>
          enqueue({ for: 'crm', input: { type: 'timerExpired', id: effect.id } }),
        );
        break;
      case 'stopTimer':
        stopTimer(effect.id);
        break;
      default:
        unreachable(effect);
    }
  }

  #cibChanged({ before, after, isConfiguration, isWhole }: Extract<CrmEffect, { type: 'cibChanged' }>): void {
    const { fencerRouter, messaging, persistence, settings } = this.#parts;
    this.#context.emit({ type: 'cibChanged', cib: after, isConfiguration });
    this.#context.enqueue({ for: 'links', input: { type: 'lookAround' } });
    this.#context.enqueue({ for: 'locks' });
    this.#reportLeases(after);
    for (const name of nodesGoneDown(before, after)) {
      this.#context.enqueue({ for: 'messaging', input: { type: 'nodeDown', node: nodeIdOf(name) } });
    }
    for (const node of disconnectedRemotes(before, after))
      this.#context.enqueue({ for: 'stonith', input: { type: 'remoteLost', node } });
    const removed = removedNodes(after)
      .map(({ id }) => id)
      .join();
    if (!isWhole && removed !== this.#removedNodes) persistence.save();
    this.#removedNodes = removed;
    if (!isConfiguration) {
      if (messaging.view !== undefined && !sameGuards(before, after)) messaging.updateFencer();
      // Record a member that joins while services may be left running: it may still leave them running after this node
      // has stopped.
      if (hasNewMember(before, after) && mayLeaveServices(after.configuration)) persistence.save();
      return;
    }
    const hasChanged = fencerRouter.configurationChanged(before, after, { isWhole });
    if (hasChanged && messaging.view !== undefined) messaging.updateFencer();
    settings.knowNodes(after);
    this.#reportResources();
  }

  /** A node that holds a lease kills its service when it is excluded. */
  #reportLeases(cib: Cib): void {
    const nodes = leaseHolders(cib).map((name) => nodeIdOf(name));
    if (nodes.join() !== this.#leaseHolders)
      this.#context.enqueue({ for: 'messaging', input: { type: 'preferred', nodes } });
    this.#leaseHolders = nodes.join();
  }

  #reportResources(): void {
    const present = this.#parts.crm.cib.configuration.resources.length > 0;
    if (present !== this.#hasResources)
      this.#context.enqueue({ for: 'messaging', input: { type: 'resources', present } });
    this.#hasResources = present;
  }
}

/** Node states keep their position, and are replaced only if they change. */
const disconnectedRemotes = ({ status: before }: Cib, { status: after }: Cib): readonly string[] =>
  after.nodes
    .filter((state, index) => state !== before.nodes[index] && state.isRemote === true && state.inCluster !== 'true')
    .map(({ id, name = id }) => name);

const hasNewMember = ({ status: before }: Cib, { status: after }: Cib): boolean =>
  before.nodes !== after.nodes &&
  after.nodes.some(
    ({ id, inCluster }) =>
      inCluster === 'true' && !before.nodes.some((earlier) => earlier.id === id && earlier.inCluster === 'true'),
  );

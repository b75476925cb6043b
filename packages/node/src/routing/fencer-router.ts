/**
 * Keeps the fencer informed of configuration and membership, and routes its effects: peer messages to messaging, and
 * results to the part or client that asked.
 */
import { type Cib, clusterOption, emptyCib } from '@systole/cib';
import { clusterAuthor } from '@systole/crm';
import { declaredDown, defined, type Epoch, isOnlyByWatchdog, unreachable } from '@systole/kernel';
import type { FencingEvent, FencingRecords, StonithEffect } from '@systole/stonith';
import { fenceDevices, fencerNodes, fencerOptions, sameFencing, wantsOwnWatchdogTime } from './fencer-settings.ts';
import type { NodeContext } from './node-context.ts';

interface FencerRouterOptions {
  readonly self: string;
  /** Whether two-node mode applies, or might, because there is no quorum decision yet. */
  readonly isTwoNode: boolean;
  readonly wallClock: () => Epoch;
  /** The time zone for dates in rules. */
  readonly timeZone: string;
  /** The timeout of this node's watchdog, or 0 if unknown. */
  readonly watchdogMs: number;
  /** How long a lost node may keep feeding its watchdog. */
  readonly outdatedQuorumMs: number;
}

/** The nodes whose heartbeats are arriving, and those of them that do not receive this node's. */
export interface Contact {
  readonly heard: readonly string[];
  readonly deaf: readonly string[];
}

/** The systemd unit does not restart a daemon that exits with this code. */
const fencedExitCode = 100;

const rulesTimer = 'fencer.rules';

/** Maximum interval between evaluations of date rules, in case the wall clock is changed. */
const rulesRecheckMaxMs = 15 * 60_000;

export class FencerRouter {
  #options: FencerRouterOptions;
  readonly #context: NodeContext;
  /** The ids of requests that came from clients instead of other parts of the node. */
  readonly #requests = new Set<string>();
  #history: readonly FencingEvent[] = [];
  #records: FencingRecords = { powerOns: [], devices: [] };
  /** The CIB whose configuration the fencer last received. */
  #cib: Cib = emptyCib;

  readonly #procedure: () => Cib['status']['procedure'];

  constructor(options: FencerRouterOptions, context: NodeContext, procedure: () => Cib['status']['procedure']) {
    this.#procedure = procedure;
    this.#options = options;
    this.#context = context;
  }

  get history(): readonly FencingEvent[] {
    return this.#history;
  }

  get isTwoNode(): boolean {
    return this.#options.isTwoNode;
  }

  /** The wait for a lost member's watchdog; 0 if watchdog fencing is disabled, or if there is no other member. */
  get watchdogFencingMs(): number {
    const members = this.#cib.configuration.nodes.filter(({ type = 'member' }) => type === 'member');
    return members.length < 2 ? 0 : fencerOptions(this.#cib, this.#options).watchdogTimeoutMs;
  }

  /** Follows the quorum decision, because two-node mode starts and ends as the cluster shrinks and grows. */
  twoNodeModeChanged(isTwoNode: boolean): void {
    if (isTwoNode === this.#options.isTwoNode) return;
    this.#options = { ...this.#options, isTwoNode };
    const options = fencerOptions(this.#cib, this.#options);
    this.#context.enqueue({ for: 'stonith', input: { type: 'optionsChanged', options } });
  }

  /** Registers a client's device request, so that the reply is routed back to the client. */
  expect(requestId: string): void {
    this.#requests.add(requestId);
  }

  /** Updates the fencer's configuration. Returns whether anything relevant had changed. */
  configurationChanged(before: Cib, after: Cib, { isWhole }: { readonly isWhole: boolean }): boolean {
    if (!isWhole && sameFencing(before, after)) return false;
    const { enqueue, report } = this.#context;
    this.#cib = after;
    enqueue({ for: 'stonith', input: { type: 'optionsChanged', options: fencerOptions(after, this.#options) } });
    if (wantsOwnWatchdogTime(after) && !wantsOwnWatchdogTime(before) && this.#options.watchdogMs === 0) {
      const text =
        "a negative fencing-watchdog-timeout means twice the watchdog's timeout, but watchdog_timeout is not set in this node's configuration file: watchdog fencing is disabled";
      report('stonith', 'warn', 'watchdog.unknown', text, {});
    }
    this.#updateDevices();
    enqueue({ for: 'stonith', input: { type: 'topologyChanged', levels: after.configuration.fencingLevels } });
    return true;
  }

  #updateDevices(): void {
    const { self, wallClock, timeZone } = this.#options;
    const at = wallClock();
    const { devices, changeAt } = fenceDevices(this.#cib, self, { at, timeZone });
    this.#context.enqueue({ for: 'stonith', input: { type: 'devicesChanged', devices } });
    if (changeAt === undefined) this.#context.stopTimer(rulesTimer);
    else
      // Date rules may give the devices different settings by then.
      this.#context.startTimer(rulesTimer, Math.min(Math.max(changeAt - at, 1), rulesRecheckMaxMs), () =>
        this.#updateDevices(),
      );
  }

  membersChanged(members: readonly string[], isQuorate: boolean, contact: Contact, cib: Cib): void {
    const { wallClock, timeZone, outdatedQuorumMs } = this.#options;
    // The wait for a reset is extended by the same amount (`fencerOptions`).
    const nodes = fencerNodes(cib, { at: wallClock(), timeZone }).map((node) =>
      node.watchdogMs === undefined || node.watchdogMs === 0
        ? node
        : { ...node, watchdogMs: node.watchdogMs + outdatedQuorumMs },
    );
    this.#context.enqueue({ for: 'stonith', input: { type: 'membersChanged', members, isQuorate, ...contact, nodes } });
  }

  take(effect: StonithEffect): void {
    const { enqueue, emit, submit, startTimer, stopTimer, startProcess, report } = this.#context;
    switch (effect.type) {
      case 'startProcess':
        startProcess('stonith', effect);
        break;
      case 'killProcess':
        emit(effect);
        break;
      case 'resetSelf': {
        const { kind, node } = this.#procedure() ?? {};
        const isTest = effect.isByWatchdog === true && kind === 'prove' && node === this.#options.self;
        emit({ type: 'resetSelf', reason: effect.reason, ...(isTest && { isTest }) });
        break;
      }
      case 'startTimer':
        startTimer(effect.id, effect.delayMs, () =>
          enqueue({ for: 'stonith', input: { type: 'timerExpired', id: effect.id } }),
        );
        break;
      case 'stopTimer':
        stopTimer(effect.id);
        break;
      case 'sendPeer': {
        const { to, message } = effect;
        submit({ envelope: { to: 'stonith', message, ...(to === undefined ? {} : { node: to }) }, service: 'agreed' });
        break;
      }
      case 'fenceAccepted':
        break;
      case 'stopSelf':
        this.#context.stop(
          fencedExitCode,
          `this node has been fenced (${effect.reason}), and fencing-reaction is stop`,
        );
        break;
      case 'fenceEnded':
      case 'poweredOff':
        enqueue({ for: 'crm', input: effect });
        break;
      case 'fencedForPeer': {
        const { id: requestId, target, action, devices, executor, reason } = effect.event;
        const result = { outcome: 'ok', devices, reason, ...defined({ executor }) } as const;
        const { incarnation } = effect;
        enqueue({ for: 'crm', input: { type: 'fenceEnded', requestId, target, action, incarnation, ...result } });
        break;
      }
      case 'fenceSelf':
        this.#fenceSelf();
        break;
      case 'report':
        report('stonith', effect.level, effect.event, effect.text, effect.fields);
        break;
      case 'fencingHeard': {
        const { event } = effect;
        const { setbacks = [] } = event;
        const isCancelled = event.outcome === 'refused';
        const isBad = event.state === 'failed' && !isCancelled;
        const level = isBad ? 'error' : setbacks.length > 0 ? 'warn' : 'info';
        const before = setbacks.length === 0 ? '' : `; failed attempts before: ${setbacks.join('; ')}`;
        const isAssumed = event.state === 'ok' && isOnlyByWatchdog(event.devices);
        const action = isAssumed ? '' : ` (${event.action})`;
        const end = isAssumed ? declaredDown : isCancelled ? event.reason : event.state;
        const requester = event.client === 'te' ? 'the cluster' : event.client;
        const text = `fencing of ${event.target}${action} requested by ${requester} on ${event.originator}: ${end}${before}`;
        report('stonith', level, isCancelled ? 'fencing.refused' : `fencing.${event.state}`, text, { ...event });
        break;
      }
      case 'deviceAnswered':
        if (this.#requests.has(effect.requestId)) this.#answer(effect);
        else enqueue({ for: 'lrm', input: effect });
        break;
      case 'devicesFound':
      case 'deviceTrusted':
        this.#answer(effect);
        break;
      case 'historyChanged':
        this.#history = effect.history;
        emit({ type: 'saveFencing', history: this.#history, records: this.#records });
        break;
      case 'recordsChanged':
        this.#records = effect.records;
        emit({ type: 'saveFencing', history: this.#history, records: this.#records });
        break;
      case 'rejected':
        report('stonith', 'error', 'input.rejected', effect.reason, {});
        break;
      default:
        unreachable(effect);
    }
  }

  /** The request goes through the controller, which refuses it without quorum. No client waits for the answer. */
  #fenceSelf(): void {
    const { configuration } = this.#cib;
    if (!clusterOption(configuration, 'fencing-enabled') || clusterOption(configuration, 'maintenance-mode')) return;
    const action = clusterOption(configuration, 'fencing-action') === 'reboot' ? 'reboot' : 'off';
    const request = { type: 'fence', target: this.#options.self, action, user: clusterAuthor } as const;
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId: 'fencer/self', request } });
  }

  #answer({ type: _type, requestId, ...value }: Extract<StonithEffect, { requestId: string }>): void {
    if (this.#requests.delete(requestId)) {
      this.#context.emit({ type: 'answer', requestId, answer: { ok: true, value } });
    }
  }
}

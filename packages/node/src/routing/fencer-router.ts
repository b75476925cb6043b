/**
 * Tells the fencer of configuration and membership, and routes what it wants: its messages to peers go into the agreed order, and
 * what it finds out to the part or the client that asked.
 */
import { type Cib, emptyCib } from '@systole/cib';
import { type Epoch, unreachable } from '@systole/kernel';
import type { FencingEvent, StonithEffect } from '@systole/stonith';
import { fenceDevices, fencerNodes, fencerOptions, sameFencing, wantsOwnWatchdogTime } from './fencer-settings.ts';
import type { NodeContext } from './node-context.ts';

interface FencerRouterOptions {
  readonly self: string;
  readonly isTwoNode: boolean;
  readonly wallClock: () => Epoch;
  /** For dates in rules. */
  readonly timeZone: string;
  /** After so long this node's watchdog resets it; 0: that is not known. */
  readonly watchdogMs: number;
  /** So long a node that is lost may go on to feed it. */
  readonly outdatedQuorumMs: number;
}

/** The systemd unit does not restart a daemon that exits with this code. */
const fencedExitCode = 100;

const rulesTimer = 'fencer.rules';

/** Rules are looked at again no later than this: the wall clock may have been set meanwhile. */
const rulesLookMaxMs = 15 * 60_000;

export class FencerRouter {
  readonly #options: FencerRouterOptions;
  readonly #context: NodeContext;
  /** Requests of clients, not of our own parts. */
  readonly #requests = new Set<string>();
  #history: readonly FencingEvent[] = [];
  /** With the configuration that the fencer knows. */
  #cib: Cib = emptyCib;

  constructor(options: FencerRouterOptions, context: NodeContext) {
    this.#options = options;
    this.#context = context;
  }

  get history(): readonly FencingEvent[] {
    return this.#history;
  }

  /** A client asks about devices: its answer is recognised by this id. */
  expect(requestId: string): void {
    this.#requests.add(requestId);
  }

  /** True if the fencer was told of something new. */
  configurationChanged(before: Cib, after: Cib, { isWhole }: { readonly isWhole: boolean }): boolean {
    if (!isWhole && sameFencing(before, after)) return false;
    const { enqueue, report } = this.#context;
    this.#cib = after;
    enqueue({ for: 'stonith', input: { type: 'optionsChanged', options: fencerOptions(after, this.#options) } });
    if (wantsOwnWatchdogTime(after) && !wantsOwnWatchdogTime(before) && this.#options.watchdogMs === 0) {
      const text =
        'fencing-watchdog-timeout below 0 means twice the time of the watchdog, which the file of this node does not tell (watchdog_timeout): no node counts as reset by its watchdog';
      report('stonith', 'warn', 'watchdog.unknown', text, {});
    }
    this.#tellDevices();
    enqueue({ for: 'stonith', input: { type: 'topologyChanged', levels: after.configuration.fencingLevels } });
    return true;
  }

  #tellDevices(): void {
    const { self, wallClock, timeZone } = this.#options;
    const at = wallClock();
    const { devices, changeAt } = fenceDevices(this.#cib, self, { at, timeZone });
    this.#context.enqueue({ for: 'stonith', input: { type: 'devicesChanged', devices } });
    if (changeAt === undefined) this.#context.stopTimer(rulesTimer);
    else
      // What dates in rules say of the devices may have changed by then.
      this.#context.startTimer(rulesTimer, Math.min(Math.max(changeAt - at, 1), rulesLookMaxMs), () =>
        this.#tellDevices(),
      );
  }

  membersChanged(members: readonly string[], isQuorate: boolean, heard: readonly string[], cib: Cib): void {
    const { wallClock, timeZone, outdatedQuorumMs } = this.#options;
    // The time that is waited for a reset is longer by as much (`fencerOptions`).
    const nodes = fencerNodes(cib, { at: wallClock(), timeZone }).map((node) =>
      node.watchdogMs === undefined || node.watchdogMs === 0
        ? node
        : { ...node, watchdogMs: node.watchdogMs + outdatedQuorumMs },
    );
    this.#context.enqueue({ for: 'stonith', input: { type: 'membersChanged', members, isQuorate, heard, nodes } });
  }

  take(effect: StonithEffect): void {
    const { enqueue, emit, submit, startTimer, stopTimer, startProcess, report } = this.#context;
    switch (effect.type) {
      case 'startProcess':
        startProcess('stonith', effect);
        break;
      case 'killProcess':
      case 'resetSelf':
        emit(effect);
        break;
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
      case 'fencingHeard': {
        const { event } = effect;
        const { setbacks = [] } = event;
        const isCalledOff = event.outcome === 'refused';
        const isBad = event.state === 'failed' && !isCalledOff;
        const level = isBad ? 'error' : setbacks.length > 0 ? 'warn' : 'info';
        const before = setbacks.length === 0 ? '' : `; failed attempts before: ${setbacks.join('; ')}`;
        const end = isCalledOff ? event.reason : event.state;
        const text = `fencing of ${event.target} (${event.action}) asked by ${event.client} on ${event.originator}: ${end}${before}`;
        report('stonith', level, `fencing.${event.state}`, text, { ...event });
        break;
      }
      case 'deviceAnswered':
        if (this.#requests.has(effect.requestId)) this.#answer(effect);
        else enqueue({ for: 'lrm', input: effect });
        break;
      case 'devicesFound':
        this.#answer(effect);
        break;
      case 'historyChanged':
        this.#history = effect.history;
        this.#context.emit({ type: 'saveFencing', history: effect.history });
        break;
      case 'rejected':
        report('stonith', 'error', 'input.rejected', effect.reason, {});
        break;
      default:
        unreachable(effect);
    }
  }

  #answer({ type: _type, requestId, ...value }: Extract<StonithEffect, { requestId: string }>): void {
    if (this.#requests.delete(requestId)) {
      this.#context.emit({ type: 'answer', requestId, answer: { ok: true, value } });
    }
  }
}

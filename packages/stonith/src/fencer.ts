/**
 * A node's fencer. The node that receives a request becomes the originator: it asks all members, including itself, for
 * their devices, chooses one, has the offering node run it, and announces the result. Any member can originate, execute
 * and answer, so losing the DC during a fencing is not a special case.
 *
 * This file routes inputs. Local requests go to `fencing/requests.ts`, and requests to use local devices to
 * `devices/provider.ts`.
 *
 * The semantics follow Pacemaker's fencer; `docs/reference/compatibility.md` lists the differences.
 */
import type { FencingLevel } from '@systole/cib';
import { type Instant, type Subsystem, unreachable } from '@systole/kernel';
import { FencerContext } from './contract/fencer-context.ts';
import { checkMessage } from './contract/check-message.ts';
import type {
  FencerNode,
  MemberJoined,
  MembersChanged,
  StonithEffect,
  StonithInput,
  StonithOptions,
} from './contract/contract.ts';
import type { FencingEvent } from './contract/fencing-event.ts';
import { listLengthMax, type OfferedDevice, watchdogDevice } from './contract/message.ts';
import type { FencingAssessment, FencingRecords } from './contract/records.ts';
import { OrphanedAgents } from './devices/orphaned-agents.ts';
import { Provider } from './devices/provider.ts';
import { CancellationTracker } from './fencing/cancellation.ts';
import { PowerWatch } from './fencing/power-watch.ts';
import { Requests } from './fencing/requests.ts';
import { levelIndexMax } from './devices/topology.ts';

export class Fencer implements Subsystem<StonithInput, StonithEffect> {
  readonly #cancellations = new CancellationTracker();
  readonly #context: FencerContext;
  readonly #requests: Requests;
  readonly #provider: Provider;
  readonly #powerWatch: PowerWatch;
  readonly #orphanedAgents = new OrphanedAgents();
  /** The incarnation of each member that has been sent this node's records. */
  readonly #greeted = new Map<string, number>();

  constructor(options: StonithOptions) {
    this.#context = new FencerContext(options, this.#cancellations);
    const requests = new Requests(this.#context, () => this.#provider);
    this.#requests = requests;
    this.#powerWatch = new PowerWatch(this.#context, () => this.#provider);
    this.#provider = new Provider(this.#context, {
      answered: (operation, devices) => this.#offered(operation, options.node, devices),
      powerAnswered: (answer) => this.#powerWatch.answered(answer),
      performed: (operation, step, outcome, reason) =>
        requests.performed(operation, options.node, step, { outcome, reason }),
    });
  }

  step(input: StonithInput, now: Instant): readonly StonithEffect[] {
    const effects = this.#context.begin(now);
    switch (input.type) {
      case 'devicesChanged':
        for (const description of this.#provider.catalog.replace(input.devices)) this.#context.emit(description);
        this.#provider.trust.configurationChanged();
        break;
      case 'topologyChanged':
        this.#context.levels = input.levels;
        this.#provider.trust.configurationChanged();
        for (const level of input.levels) this.#checkLevel(level);
        break;
      case 'membersChanged':
        this.#membersChanged(input);
        break;
      case 'cibAgreed':
        this.#cancellations.cibAgreed();
        break;
      case 'memberJoined':
        this.#memberJoined(input);
        break;
      case 'remoteLost':
        this.#cancellations.remoteLost(input.node);
        break;
      case 'optionsChanged':
        this.#context.fencer = input.options;
        this.#context.trackSilence();
        break;
      case 'fence':
        this.#requests.request(input);
        break;
      case 'confirmDown':
        this.#requests.confirmDown(input);
        break;
      case 'watchPower':
        this.#powerWatch.watch(input.targets);
        break;
      case 'askDevice':
        this.#provider.ask(input);
        break;
      case 'findDevices':
        this.#provider.find(input);
        break;
      case 'restoreHistory':
        this.#restoreHistory(input.events);
        if (input.records !== undefined) this.#mergeRecords(input.records);
        break;
      case 'trustDevice': {
        const wasDistrusted = this.#provider.trust.reinstate(input.target, input.device);
        this.#context.emit({ type: 'deviceTrusted', requestId: input.requestId, wasDistrusted });
        break;
      }
      case 'machineRetired':
        this.#provider.trust.machineRetired(input.target);
        break;
      case 'restoreAgents':
        this.#orphanedAgents.restore(input.processes);
        break;
      case 'cleanHistory': {
        const { target } = input;
        this.#cleanHistory(target);
        this.#context.send(undefined, { kind: 'historyCleaned', ...(target === undefined ? {} : { target }) });
        break;
      }
      case 'peerMessage':
        this.#peerMessage(input.from, input.message);
        break;
      case 'processEnded':
        this.#provider.processEnded(input);
        break;
      case 'timerExpired': {
        const { id } = input;
        const isKnown =
          this.#context.timerExpired(id) ||
          this.#provider.timerExpired(id) ||
          this.#powerWatch.timerExpired(id) ||
          this.#requests.timerExpired(id);
        if (!isKnown) this.#context.reject(`unknown timer ${id}`);
        break;
      }
      default:
        unreachable(input);
    }
    this.#provider.dropLate();
    this.#requests.resumePostponed();
    this.#provider.powerOns.review();
    if (this.#context.hasUnsavedRecords) this.#context.emit({ type: 'recordsChanged', records: this.#records() });
    this.#context.hasUnsavedRecords = false;
    return effects;
  }

  /** Which fencing has been proven, which devices are not used, and which machines are waiting for power. */
  assessment(): FencingAssessment {
    const { trust, powerOns } = this.#provider;
    const open = powerOns.all().filter(({ state }) => state === 'due' || state === 'failed');
    return { proofs: trust.proofs(), unusable: trust.unusable(), powerOns: open };
  }

  #records(): FencingRecords {
    return { powerOns: this.#provider.powerOns.all(), devices: this.#provider.trust.all().slice(0, listLengthMax) };
  }

  #mergeRecords({ powerOns, devices }: FencingRecords): void {
    this.#provider.powerOns.merge(powerOns);
    this.#provider.trust.merge(devices);
  }

  /** The fencing history, newest first. */
  history(): readonly FencingEvent[] {
    return this.#context.history.list();
  }

  /** Whether this node is the target of a fencing that may still be in progress. */
  get isTarget(): boolean {
    return this.#context.isTarget;
  }

  #peerMessage(from: string, input: unknown): void {
    const checked = checkMessage(input);
    if (!checked.ok) {
      this.#context.reject(`from ${from}: ${checked.error}`);
      return;
    }
    const message = checked.value;
    if (from === this.#context.self) {
      // This node's own broadcasts are delivered back to it in total order.
      if (message.kind === 'announcement') this.#requests.placed(message.event.id);
      return;
    }
    switch (message.kind) {
      case 'query':
        this.#provider.query(from, message);
        break;
      case 'queryAnswer':
        this.#offered(message.operation, from, message.devices);
        break;
      case 'powerQuery':
        this.#provider.power.ask(from, message);
        break;
      case 'powerAnswer':
        this.#powerWatch.answered(message);
        break;
      case 'poweredOff':
        this.#context.emit({ type: 'poweredOff', target: message.target, devices: message.devices });
        break;
      case 'perform':
        this.#provider.perform(from, message);
        break;
      case 'performed':
        this.#requests.performed(message.operation, from, message.step, message);
        break;
      case 'announcement':
        this.#requests.heard(message.event);
        if (message.event.outcome === 'refused') this.#provider.cancel([message.event.id], message.event.reason);
        break;
      case 'history':
        this.#historyExchange(from, message.events, message.wantsAnswer);
        break;
      case 'records':
        this.#provider.trust.noteBoot(from, message.boot);
        this.#mergeRecords(message);
        break;
      case 'historyCleaned':
        this.#cleanHistory(message.target);
        break;
      case 'resetYourself':
        this.#context.selfFence(message.reason, from);
        break;
      default:
        unreachable(message);
    }
  }

  #offered(operation: string, peer: string, devices: readonly OfferedDevice[]): void {
    this.#requests.answered(operation, peer, devices);
    this.#powerWatch.offered(operation, peer, devices);
  }

  #membersChanged({ members, isQuorate, heard = [], deaf = [], nodes }: MembersChanged): void {
    const { members: before, self } = this.#context;
    this.#context.members = members;
    this.#context.isQuorate = isQuorate;
    this.#context.heard = heard;
    this.#context.deaf = deaf;
    // Levels select nodes by name or by attribute.
    const usesAttributes = this.#context.levels.some(({ target }) => target.type === 'attribute');
    const namesOf = (list: readonly FencerNode[]): string => list.map(({ name }) => name).join();
    if (nodes !== undefined && (usesAttributes || namesOf(nodes) !== namesOf(this.#context.nodes)))
      this.#provider.trust.configurationChanged();
    if (nodes !== undefined) this.#context.nodes = nodes;
    this.#context.trackSilence();
    this.#context.confirmations.heardAgain((name) => this.#context.isAlive(name));
    this.#context.confirmations.quorumChanged(isQuorate, this.#context.now);
    this.#provider.membersChanged();
    const joined = members.filter((name) => !before.includes(name) && name !== self);
    const left = before.filter((name) => !members.includes(name));
    for (const name of left) this.#greeted.delete(name);
    this.#provider.trust.membersChanged(joined, left);
    for (const name of joined) this.#provider.powerOns.nodeJoined(name);
    this.#cancellations.membersChanged(members, joined, this.#context.now);
    this.#requests.membersChanged(members, joined);
    this.#powerWatch.membersChanged();
    // Both sides send their history when they meet, so neither needs to request it.
    for (const peer of joined)
      this.#context.send(peer, { kind: 'history', wantsAnswer: false, events: this.history() });
  }

  #memberJoined({ node, incarnation, isConflictFree }: MemberJoined): void {
    const { self, members } = this.#context;
    if (node !== self && members.includes(node) && this.#greeted.get(node) !== incarnation) {
      this.#greeted.set(node, incarnation);
      this.#context.sendRecords(node, this.#records());
    }
    if (this.#context.isRemote(node)) this.#provider.powerOns.nodeJoined(node);
    const cancelled = this.#cancellations.joined(node, incarnation, isConflictFree);
    if (isConflictFree)
      for (const id of this.#orphanedAgents.takeForTarget(node))
        this.#context.emit({ type: 'killProcess', id, signal: 'SIGKILL' });
    if (cancelled.length === 0) return;
    const reason = `cancelled: ${node} has rejoined and is healthy`;
    this.#provider.cancel(this.#requests.cancel(cancelled, reason), reason);
  }

  /**
   * Restores the saved history, except pending operations of other originators. Those nodes know the outcome, if there
   * is one.
   */
  #restoreHistory(events: readonly FencingEvent[]): void {
    const { history, self } = this.#context;
    const known = events.filter(({ state, originator }) => state !== 'pending' || originator === self);
    if (history.merge(known, self, () => false).length > 0) this.#context.historyChanged();
  }

  #historyExchange(from: string, events: readonly FencingEvent[], wantsAnswer: boolean): void {
    const { history, self } = this.#context;
    const added = history.merge(events, self, (id) => this.#requests.isOurs(id));
    for (const event of added) this.#context.heardOf(event);
    if (added.length > 0) this.#context.historyChanged();
    if (wantsAnswer) this.#context.send(from, { kind: 'history', wantsAnswer: false, events: this.history() });
  }

  #cleanHistory(target: string | undefined): void {
    this.#context.history.clean(target);
    this.#context.historyChanged();
  }

  #checkLevel({ id, index, devices }: FencingLevel): void {
    if (index < 1 || index > levelIndexMax) {
      const range = `the index must be 1 to ${levelIndexMax}`;
      this.#context.reject(`fencing level ${id} has index ${index} and is ignored: ${range}`);
    }
    for (const device of devices) {
      if (device !== watchdogDevice && this.#provider.catalog.get(device) === undefined) {
        this.#context.reject(`fencing level ${id} refers to ${device}, which is not a fence device`);
      }
    }
  }
}

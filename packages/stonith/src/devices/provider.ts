/**
 * The executing side of fencing. On behalf of the local fencer or a peer, it reports which local devices can fence a
 * target, runs fencing actions on them, and runs their monitor, list and status actions.
 */
import { type ProcessEnded, sameName } from '@systole/kernel';
import type { FencerContext } from '../contract/fencer-context.ts';
import { Catalog } from './catalog.ts';
import type { AskDevice, FindDevices } from '../contract/contract.ts';
import {
  actionLimit,
  delayBounds,
  type DeviceState,
  isUnfencing,
  listedTargets,
  needsReader,
  ownTimeoutMs,
  tries,
} from './device.ts';
import { canSplitReboot, reportsPower, usesCycle } from './device-effect.ts';
import { type JobRequest, type JobResult, Jobs } from './jobs.ts';
import { fencingJob } from './orphaned-agents.ts';
import { mustComeBack, type OfferedDevice, type Perform, type PowerAnswer, type Query } from '../contract/message.ts';
import { DeviceTrust } from './device-trust.ts';
import { PowerOns } from './power-ons.ts';
import { PowerQueries } from './power-queries.ts';
import { ProxyReports, type TargetBefore } from './proxy-reports.ts';
import { statusCodes, type TargetQueryResult, TargetQueries } from './target-queries.ts';

const findTimeoutMs = 20_000;

/** Receives the answers to requests from this node's own operations. */
export interface OwnOperations {
  answered(operation: string, devices: readonly OfferedDevice[]): void;
  performed(operation: string, step: number, outcome: Outcome, reason: string): void;
  powerAnswered(answer: PowerAnswer): void;
}

type Outcome = 'ok' | 'failed' | 'timedOut';

interface Performing {
  readonly from: string;
  readonly message: Perform;
  readonly before: TargetBefore;
  /** Whether the target was lost when its disk message was requested. */
  readonly isUnannounced: boolean;
  hasRejoined?: true;
}

export class Provider {
  readonly catalog: Catalog;
  readonly power: PowerQueries;
  readonly powerOns: PowerOns;
  readonly trust: DeviceTrust;
  readonly #context: FencerContext;
  readonly #own: OwnOperations;
  readonly #jobs: Jobs;
  readonly #targetQueries: TargetQueries;
  readonly #proxyReports: ProxyReports;
  /** Fencing actions in progress and their requesters, by job id. */
  readonly #performing = new Map<string, Performing>();
  readonly #asked = new Map<string, AskDevice>();

  constructor(context: FencerContext, own: OwnOperations) {
    const { node, places, firstExisting } = context.options;
    this.#context = context;
    this.#own = own;
    this.catalog = new Catalog(node, places, firstExisting);
    this.#jobs = new Jobs((effect) => context.emit(effect));
    this.#targetQueries = new TargetQueries(this.catalog, this.#jobs, (device, target) =>
      this.power.hasOffReading(device, target),
    );
    this.power = new PowerQueries(context, this.catalog, this.#jobs, (answer) => own.powerAnswered(answer));
    this.powerOns = new PowerOns(context, this.catalog, this.#jobs);
    this.trust = new DeviceTrust(context, this.catalog);
    this.#proxyReports = new ProxyReports(context, this.trust);
  }

  query(from: string, message: Query): void {
    const { operation, target, action, timeoutMs } = message;
    const isSelf = sameName(target, this.#context.self);
    if (isSelf && action !== 'on' && !message.allowsSelf) {
      this.#answer(from, operation, []);
      return;
    }
    // The id encodes the requester and the operation, so no other state is needed to answer.
    const id = JSON.stringify([from, operation]);
    this.#queriesEnded(this.#targetQueries.start({ id, target, action, timeoutMs }, this.#context.now));
  }

  find({ requestId, target }: FindDevices): void {
    const request = { id: `find/${requestId}`, target, action: 'off', timeoutMs: findTimeoutMs } as const;
    this.#queriesEnded(this.#targetQueries.start(request, this.#context.now));
  }

  #queriesEnded(results: readonly TargetQueryResult[]): void {
    for (const { id, target, action, devices: capable } of results) {
      const devices = capable.filter((device) => this.#objection(device, target, action) === undefined);
      if (id.startsWith('find/')) {
        this.#context.emit({ type: 'devicesFound', requestId: id.slice('find/'.length), target, devices });
        continue;
      }
      const [from = '', operation = ''] = JSON.parse(id) as readonly string[];
      const offers = devices
        .map((device) => this.catalog.get(device))
        .filter((device): device is DeviceState => device !== undefined)
        .map((device) => this.catalog.offer(device, target));
      this.#answer(from, operation, offers);
    }
  }

  /** Unfencing is always allowed, because no resource could start without it. */
  #objection(id: string, target: string, action: Perform['action']): string | undefined {
    const device = this.catalog.get(id);
    if (action === 'on' && device !== undefined && isUnfencing(device.config, this.catalog.description(device)))
      return undefined;
    return this.trust.unusableFor(target).find((one) => one.device === id)?.reason;
  }

  #answer(from: string, operation: string, devices: readonly OfferedDevice[]): void {
    if (from === this.#context.self) this.#own.answered(operation, devices);
    else this.#context.send(from, { kind: 'queryAnswer', operation, devices });
  }

  perform(from: string, message: Perform): void {
    const { operation, step, target, device: id } = message;
    const device = this.catalog.get(id);
    const action = device === undefined ? message.action : this.catalog.effective(device, message.action);
    const commands = device === undefined ? undefined : this.#commandsFor(device, message);
    if (device === undefined || commands === undefined || !device.config.isAllowedHere) {
      this.#performed(from, message, 'failed', `${this.#context.self} does not have the device ${id}`);
      return;
    }
    const doubt = this.#objection(id, target, action) ?? this.#doubt(message);
    if (doubt !== undefined) {
      this.#performed(from, message, 'failed', doubt);
      return;
    }
    if (action !== 'on' && this.#context.cancellations.isCancelled(operation)) {
      this.#performed(from, message, 'failed', `cancelled: ${target} has rejoined`);
      return;
    }
    const rest = `${from}/${operation}/${step}`;
    const job = action === 'on' ? `on/${rest}` : fencingJob(target, rest);
    const incarnation = this.#context.nodes.find(({ name }) => sameName(name, target))?.incarnation ?? 0;
    const before = { incarnation, ...this.trust.snapshot(target) };
    const isUnannounced = needsReader(device.config) && !this.#context.isMember(target);
    this.#performing.set(job, { from, message, before, isUnannounced });
    this.#freeDevice(id);
    if (this.power.takeOffReading(device, message)) {
      if (this.#powersOnLater(device, message)) this.powerOns.offBegins(message);
      this.#jobEnded({ id: job, device: id, outcome: 'ok', exitCode: 0, stdout: '', reason: '' });
      return;
    }
    this.#jobs.start(
      {
        id: job,
        device: id,
        limit: actionLimit(device.config),
        ...commands,
        timeoutMs: ownTimeoutMs(device.config, action) ?? message.timeoutMs,
        delayMs: this.#delayMs(device, message),
        tries: tries(device.config, action),
        goodCodes: [0],
        isHeld: () => this.#context.cancellations.isAwaited(operation, this.#context.now),
        priority: 'urgent',
      },
      this.#context.now,
    );
  }

  /** Undefined if the agent is not installed. */
  #commandsFor(
    device: DeviceState,
    message: Perform,
  ): Pick<JobRequest, 'command' | 'onBegin' | 'fallback'> | undefined {
    const { action, target } = message;
    const command = this.catalog.command(device, this.catalog.effective(device, action), target);
    const off = this.catalog.command(device, 'off', target);
    if (command === undefined || off === undefined) return undefined;
    if (!this.#powersOnLater(device, message)) return { command };
    const split = { command: off, onBegin: (): void => this.powerOns.offBegins(message) };
    // Many devices refuse to cycle a machine that is already off.
    const cyclesFirst = action === 'reboot' && usesCycle(device.config, this.catalog.description(device));
    return cyclesFirst ? { command, fallback: split } : split;
  }

  /** Whether the step may run only the `off` of a reboot, and leave the `on` to `power-ons.ts`. */
  #powersOnLater(device: DeviceState, { operation, action, target }: Perform): boolean {
    const { history, self } = this.#context;
    if (action === 'reboot')
      return !sameName(target, self) && canSplitReboot(device.config, this.catalog.description(device));
    const isPartOfReboot = action === 'off' && history.get(operation)?.action === 'reboot';
    return isPartOfReboot && mustComeBack(this.catalog.offer(device, target));
  }

  /**
   * The reason why a disk message would prove nothing, whatever the target's slot says. A daemon that exits while the
   * disk is hung cannot revoke its watchdog note.
   */
  #doubt({ device: id, action, target }: Perform): string | undefined {
    const device = this.catalog.get(id);
    if (device === undefined || action === 'on' || !needsReader(device.config)) return undefined;
    if (this.#context.isRemote(target))
      return `${target} is a remote node and does not watch fencing disks; it needs another fence device`;
    if (!this.#context.isUnguarded(target)) return undefined;
    return `${target} may have been shut down gracefully with resources left running, and no longer reads disk messages`;
  }

  /**
   * A random delay between the base and the maximum, so that two nodes fencing each other do not act simultaneously.
   */
  #delayMs(device: DeviceState, message: Perform): number {
    if (message.action === 'on' || message.delayMs < 0) return 0;
    const { baseMs, maxMs } = delayBounds(device.config, message.target);
    const own = maxMs > baseMs ? baseMs + this.#context.options.random.integer(maxMs - baseMs + 1) : baseMs;
    return own + message.delayMs;
  }

  /**
   * Cancels the local jobs of these operations. Storage fencing that has started is not cancelled, because its effect
   * outlasts the agent. A disk message outlasts it too, and is withdrawn; otherwise the target would reset when it next
   * reads its disks.
   */
  cancel(operations: readonly string[], reason: string): void {
    for (const [job, { from, message }] of this.#performing) {
      if (!operations.includes(message.operation) || message.action === 'on') continue;
      const device = this.catalog.get(message.device);
      const isFinal = device !== undefined && isUnfencing(device.config, this.catalog.description(device));
      const hasBegun = this.#jobs.hasBegun(job);
      if (!this.#jobs.cancel(job, isFinal, this.#context.now)) continue;
      this.#performing.delete(job);
      this.powerOns.offEnded(message, false);
      if (hasBegun && device?.config.agent.type === 'fence_disk') this.#takeBack(job, device, message);
      this.#performed(from, message, 'failed', reason);
    }
  }

  /**
   * Clears a disk message immediately, ignoring the device's action limit, and retries while the disks do not respond.
   */
  #takeBack(job: string, device: DeviceState, { target, timeoutMs }: Perform): void {
    const command = this.catalog.command(device, 'on', target);
    if (command === undefined) return;
    const often = { limit: Infinity, tries: Infinity, delayMs: 0, goodCodes: [0] };
    this.#jobs.start(
      { id: `takeBack/${job}`, device: device.config.id, command, timeoutMs, ...often },
      this.#context.now,
    );
  }

  #performed(from: string, message: Perform, outcome: Outcome, reason: string): void {
    const { operation, step } = message;
    if (from === this.#context.self) {
      this.#own.performed(operation, step, outcome, reason);
      return;
    }
    this.#context.send(from, { kind: 'performed', operation, step, outcome, reason });
  }

  membersChanged(): void {
    for (const performing of this.#performing.values())
      if (this.#context.isMember(performing.message.target)) performing.hasRejoined = true;
    this.power.membersChanged();
    this.#proxyReports.membersChanged();
  }

  ask(input: AskDevice): void {
    const { requestId, device: id, action, target, timeoutMs } = input;
    const device = this.catalog.get(id);
    const command = device === undefined ? undefined : this.catalog.command(device, action, target);
    if (device === undefined || command === undefined) {
      const what =
        device === undefined ? `no device ${id} is configured` : `the agent of ${id} is not installed on this node`;
      this.#context.emit({ type: 'deviceAnswered', requestId, device: id, isOk: false, reason: what });
      return;
    }
    if (input.isBackground === true && (this.powerOns.isUsing(id) || this.catalog.isBeingDescribed(device))) {
      this.#interrupted(input);
      return;
    }
    const description = this.catalog.description(device);
    const hasPowerState = description !== undefined && reportsPower(device.config, description);
    if (input.isBackground === true && action === 'status' && !hasPowerState) {
      const reason = 'the device cannot report a power state';
      this.#context.emit({ type: 'deviceAnswered', requestId, device: id, isOk: false, isUnsupported: true, reason });
      return;
    }
    const job = `ask/${requestId}`;
    if (input.isBackground !== true) this.#freeDevice(id);
    this.#asked.set(job, input);
    this.#jobs.start(
      {
        id: job,
        device: id,
        limit: actionLimit(device.config),
        command,
        timeoutMs: ownTimeoutMs(device.config, action) ?? timeoutMs,
        delayMs: 0,
        // A monitor could interrupt the pause before every retry, and hide the failure.
        tries: input.isBackground === true ? 1 : tries(device.config, action),
        // Agents that implement monitor as the status of one plug exit with 2 if it is off.
        goodCodes: action === 'list' ? [0] : statusCodes,
        ...(input.isBackground === true ? {} : { priority: 'urgent' }),
      },
      this.#context.now,
    );
  }

  /** Cancels the queries that fencing or a monitor must not queue behind, because they might hang. */
  #freeDevice(device: string): void {
    for (const [job, asked] of [...this.#asked].toReversed()) {
      if (asked.device !== device || asked.isBackground !== true) continue;
      this.#asked.delete(job);
      this.#jobs.abandon(job, this.#context.now);
      this.#interrupted(asked);
    }
    this.power.yieldDevice(device);
  }

  #interrupted({ requestId, device }: AskDevice): void {
    const reason = 'the device was needed for something else';
    this.#context.emit({ type: 'deviceAnswered', requestId, device, isOk: false, isInterrupted: true, reason });
  }

  processEnded(input: ProcessEnded): void {
    const described = this.catalog.described(input);
    if (described !== undefined) {
      this.trust.configurationChanged();
      if (described.problem !== undefined) this.#context.reject(described.problem);
      this.#queriesEnded(this.#targetQueries.described(this.#context.now));
      return;
    }
    const result = this.#jobs.processEnded(input, this.#context.now);
    if (result !== undefined) this.#jobEnded(result);
  }

  /** Returns false if the timer does not belong to this provider. */
  timerExpired(id: string): boolean {
    const { now } = this.#context;
    return this.#jobs.timerExpired(id, now) || this.#proxyReports.timerExpired(id) || this.powerOns.timerExpired(id);
  }

  /** Fails the jobs that expired in the queue. Must be called at the end of each step. */
  dropLate(): void {
    for (const late of this.#jobs.takeLate()) this.#jobEnded(late);
  }

  #jobEnded(result: JobResult): void {
    const completed = this.#targetQueries.jobEnded(result, this.#context.now);
    if (completed !== undefined) {
      this.#queriesEnded(completed);
      return;
    }
    if (this.powerOns.jobEnded(result)) return;
    const device = this.catalog.get(result.device);
    if (device !== undefined) device.isVerified = result.outcome === 'ok';
    if (this.power.jobEnded(result)) return;
    const performing = this.#performing.get(result.id);
    if (performing !== undefined) {
      this.#performing.delete(result.id);
      const { from, message, before, isUnannounced, hasRejoined = false } = performing;
      this.powerOns.offEnded(message, result.outcome === 'ok');
      const doubt = result.outcome === 'ok' ? this.#doubt(message) : undefined; // the target may have shut down in the meantime
      if (doubt === undefined) this.#performed(from, message, result.outcome, result.reason);
      else this.#performed(from, message, 'failed', doubt);
      // A target that has returned may outlive its disk message. The originator checks that, but may have been lost.
      const isOutlived = isUnannounced && (hasRejoined || this.#context.isAlive(message.target));
      if (result.outcome === 'ok' && doubt === undefined && !isOutlived && from !== this.#context.self)
        this.#proxyReports.done(from, message, result.reason, before);
    }
    const asked = this.#asked.get(result.id);
    if (asked === undefined) return;
    this.#asked.delete(result.id);
    const isOk = result.outcome === 'ok';
    this.#context.emit({
      type: 'deviceAnswered',
      requestId: asked.requestId,
      device: asked.device,
      isOk,
      ...(isOk && asked.action === 'status' ? { isOn: result.exitCode === 0 } : {}),
      ...(isOk && asked.action === 'list' ? { targets: listedTargets(result.stdout) } : {}),
      reason: result.reason,
    });
  }
}

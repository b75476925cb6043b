/**
 * The executor of a remote node: a local resource manager on a machine that is not a member, controlled by one member
 * at a time. It makes no decisions about services. If it loses contact with the cluster, they keep running unless its
 * configuration file says otherwise (`onLost`).
 *
 * Reports are numbered and retained until a member acknowledges them, so a new holder receives whatever the previous
 * one missed.
 */
import {
  elapsed,
  type Instant,
  type KillProcess,
  later,
  type ProcessEnded,
  type ProcessGone,
  type Report,
  type StartProcess,
  TimerTable,
  unreachable,
} from '@systole/kernel';
import {
  failureOutputOf,
  type Hint,
  LocalResourceManager,
  type LrmEffect,
  type LrmInput,
  type LrmOptions,
  type SavedResource,
  type SecretsRead,
  type WatchResource,
} from '@systole/lrm';
import {
  busyTimeoutMs,
  checkFromMember,
  type FromMember,
  type FromRemote,
  type NumberedReport,
  pingEveryMs,
  remoteProtocol,
  silenceMs,
  type OperationReport,
} from './protocol.ts';
import { HolderPolicy, type AcceptedTerm } from './holder-policy.ts';

export interface RemoteRecord {
  readonly incarnation: number;
  readonly obeyed?: AcceptedTerm;
}

export type RemoteInput =
  | { readonly type: 'connected'; readonly link: number }
  | { readonly type: 'received'; readonly link: number; readonly message: unknown }
  | { readonly type: 'disconnected'; readonly link: number }
  /** The `saveObeyed` effect has completed or failed. */
  | { readonly type: 'obeyedSaved'; readonly isOk: boolean }
  /** An agent has called a Pacemaker-compatible program. The reply is the effect `said`. */
  | { readonly type: 'ask'; readonly id: string; readonly call: unknown }
  | { readonly type: 'tick' }
  | ProcessEnded
  | ProcessGone
  | SecretsRead
  | Hint;

export type RemoteEffect =
  | { readonly type: 'send'; readonly link: number; readonly message: FromRemote }
  | { readonly type: 'close'; readonly link: number; readonly reason: string }
  /** Saves the new holder and term. Reply with `obeyedSaved`. */
  | { readonly type: 'saveObeyed'; readonly record: RemoteRecord }
  | { readonly type: 'said'; readonly id: string; readonly answer: unknown }
  | { readonly type: 'saveResource'; readonly resource: string; readonly saved?: SavedResource }
  | StartProcess
  | KillProcess
  | { readonly type: 'readSecrets'; readonly id: string; readonly resource: string; readonly names: readonly string[] }
  | WatchResource
  | { readonly type: 'resetSelf'; readonly reason: string }
  | Report;

export interface RemoteStart {
  readonly node: string;
  readonly lrm: Omit<LrmOptions, 'node' | 'nodeId' | 'refusalOf'>;
  /** The record saved by the previous run. */
  readonly record: RemoteRecord | undefined;
  readonly resources: readonly SavedResource[];
  readonly survivors: readonly string[];
  readonly hasRebooted: boolean;
  /** What to do with the services after `lostAfterMs` without contact with any member. */
  readonly onLost: 'keep' | 'stop' | 'reset';
  readonly lostAfterMs: number;
  /** Shows the executor's effects to the simulator's laws. */
  readonly observe?: (effect: LrmEffect) => void;
  readonly now: Instant;
}

/** Maximum number of unacknowledged reports. Results of recurring monitors are dropped first. */
export const unacknowledgedMax = 10_000;

export class RemoteNode {
  readonly #start: RemoteStart;
  readonly #lrm: LocalResourceManager;
  readonly #holderPolicy: HolderPolicy;
  readonly #incarnation: number;
  readonly #timers = new TimerTable<() => void>();
  readonly #unacknowledged = new Map<number, OperationReport>();
  #number = 0;
  #now: Instant;
  #effects: RemoteEffect[] = [];
  /** Whether the local resource manager has restored its state. */
  #isReady = false;
  /** The link to the holder, once it has been sent `welcome`. */
  #holder: number | undefined;
  /** The accepted holder that is waiting for its term to be saved and for the local resource manager to be ready. */
  #next: { readonly link: number; isSaved: boolean } | undefined;
  #lastHeardAt: Instant;
  #isLost = false;
  readonly #asked = new Set<string>();

  constructor(start: RemoteStart) {
    this.#start = start;
    this.#now = start.now;
    this.#lastHeardAt = start.now;
    this.#holderPolicy = new HolderPolicy(start.record?.obeyed);
    this.#incarnation = Math.max((start.record?.incarnation ?? 0) + 1, start.lrm.wallClock());
    this.#lrm = new LocalResourceManager({ ...start.lrm, node: start.node, nodeId: start.node });
    this.#timers.start('beat', later(start.now, pingEveryMs), () => this.#beat());
  }

  /** Runs the first step. */
  begin(now: Instant): readonly RemoteEffect[] {
    const { resources: saved, survivors, hasRebooted } = this.#start;
    return this.#step(now, () => this.#stepLrm({ type: 'restore', saved, survivors, hasRebooted }));
  }

  wakeAt(): Instant {
    return this.#timers.next() ?? (Number.MAX_SAFE_INTEGER as Instant);
  }

  /** The name of the connected holder, if any. */
  get holder(): string | undefined {
    return this.#holder === undefined ? undefined : this.#holderPolicy.obeyed?.by;
  }

  get isIdle(): boolean {
    return this.#lrm.isIdle();
  }

  step(input: RemoteInput, now: Instant): readonly RemoteEffect[] {
    return this.#step(now, () => this.#handle(input));
  }

  #step(now: Instant, act: () => void): readonly RemoteEffect[] {
    this.#effects = [];
    this.#now = now;
    act();
    return this.#effects;
  }

  #handle(input: RemoteInput): void {
    switch (input.type) {
      case 'tick':
        for (
          let expired = this.#timers.takeDue(this.#now);
          expired !== undefined;
          expired = this.#timers.takeDue(this.#now)
        )
          expired();
        break;
      case 'connected': {
        const { link } = input;
        this.#timers.start(`greeting/${link}`, later(this.#now, busyTimeoutMs), () =>
          this.#close(link, 'no greeting received'),
        );
        break;
      }
      case 'disconnected':
        this.#linkClosed(input.link);
        break;
      case 'received':
        this.#received(input.link, input.message);
        break;
      case 'obeyedSaved':
        if (this.#next === undefined) break;
        if (input.isOk) {
          this.#next.isSaved = true;
          this.#welcome();
        } else this.#close(this.#next.link, 'cannot save the new holder to disk');
        break;
      case 'ask':
        if (this.#holder === undefined) this.#effects.push({ type: 'said', id: input.id, answer: undefined });
        else {
          this.#asked.add(input.id);
          this.#send(this.#holder, { type: 'ask', id: input.id, call: input.call });
        }
        break;
      case 'processEnded':
      case 'processGone':
      case 'secretsRead':
      case 'hint':
        this.#stepLrm(input);
        break;
      default:
        unreachable(input);
    }
  }

  // ---- links ----

  #received(link: number, raw: unknown): void {
    const checked = checkFromMember(raw);
    if (!checked.ok) {
      this.#report('warn', 'link.refused', `invalid message from a member: ${checked.error}`);
      this.#close(link, checked.error);
      return;
    }
    const message = checked.value;
    if (message.type === 'hello' || message.type === 'look') {
      this.#timers.stop(`greeting/${link}`);
      if (message.node !== this.#start.node) this.#close(link, `this is ${this.#start.node}, not ${message.node}`);
      else if (message.type === 'look') this.#refuse(link);
      else this.#hello(link, message);
      return;
    }
    if (link !== this.#holder) return; // the sender has been refused, or is about to be
    this.#holderPolicy.heard(this.#now);
    this.#lastHeardAt = this.#now;
    switch (message.type) {
      case 'order':
        this.#stepLrm(message.order);
        break;
      case 'ack':
        for (const number of this.#unacknowledged.keys())
          if (number <= message.number) this.#unacknowledged.delete(number);
        break;
      case 'said':
        if (this.#asked.delete(message.id))
          this.#effects.push({ type: 'said', id: message.id, answer: message.answer });
        break;
      case 'bye':
        this.#close(link, message.reason);
        break;
      case 'ping':
        break;
      default:
        unreachable(message);
    }
  }

  #hello(link: number, hello: Extract<FromMember, { type: 'hello' }>): void {
    const verdict = this.#holderPolicy.judge(hello, this.#now);
    if (verdict === 'refused') {
      this.#refuse(link);
      this.#report(
        'info',
        'link.refused',
        `refused ${hello.by}: ${this.#start.node} is held by ${this.#holderPolicy.obeyed?.by}`,
      );
      return;
    }
    for (const before of [this.#holder, this.#next?.link])
      if (before !== undefined && before !== link) this.#close(before, `${hello.by} has taken over`);
    const { by, term } = hello;
    const obeyed = { by, term };
    this.#holderPolicy.obey(obeyed, this.#now);
    this.#lastHeardAt = this.#now;
    if (verdict === 'new') this.#stepLrm({ type: 'cancelQueued' });
    this.#next = { link, isSaved: false };
    this.#effects.push({ type: 'saveObeyed', record: { incarnation: this.#incarnation, obeyed } });
  }

  #welcome(): void {
    if (this.#next?.isSaved !== true || !this.#isReady) return;
    const { link } = this.#next;
    this.#next = undefined;
    this.#holder = link;
    this.#isLost = false;
    const untold = [...this.#unacknowledged].map(([number, message]): NumberedReport => ({ number, message }));
    this.#send(link, {
      type: 'welcome',
      protocol: remoteProtocol,
      incarnation: this.#incarnation,
      number: this.#number,
      history: [...this.#lrm.history()],
      attributes: {},
      underWay: [...this.#lrm.underWay],
      untold,
    });
    this.#report('info', 'link.taken', `accepting commands from ${this.#holderPolicy.obeyed?.by}`);
  }

  /** Replies with the current holder to a probe or a refused member, and closes the link shortly afterwards. */
  #refuse(link: number): void {
    this.#timers.start(`greeting/${link}`, later(this.#now, busyTimeoutMs), () =>
      this.#close(link, 'the request has been answered'),
    );
    this.#send(link, this.#held());
  }

  #held(): FromRemote {
    const { by = '', term = '0.0' } = this.#holderPolicy.obeyed ?? {};
    return { type: 'held', by, term, heardMs: this.#holderPolicy.heardMs(this.#now) ?? -1 };
  }

  #send(link: number, message: FromRemote): void {
    this.#effects.push({ type: 'send', link, message });
  }

  #close(link: number, reason: string): void {
    this.#effects.push({ type: 'close', link, reason });
    this.#linkClosed(link);
  }

  #linkClosed(link: number): void {
    this.#timers.stop(`greeting/${link}`);
    if (this.#next?.link === link) this.#next = undefined;
    if (this.#holder !== link) return;
    this.#holder = undefined;
    for (const id of this.#asked) this.#effects.push({ type: 'said', id, answer: undefined });
    this.#asked.clear();
  }

  #beat(): void {
    this.#timers.start('beat', later(this.#now, pingEveryMs), () => this.#beat());
    if (this.#holder !== undefined) {
      if ((this.#holderPolicy.heardMs(this.#now) ?? 0) >= silenceMs)
        this.#close(this.#holder, 'it has stopped responding');
      else this.#send(this.#holder, { type: 'ping' });
    }
    const { onLost, lostAfterMs } = this.#start;
    if (this.#isLost || onLost === 'keep' || this.#holder !== undefined) return;
    if (elapsed(this.#lastHeardAt, this.#now) < lostAfterMs || this.#holderPolicy.obeyed === undefined) return;
    this.#isLost = true;
    const reason = `no contact with any member for ${lostAfterMs / 1000} s, and on_lost is ${onLost}`;
    this.#report('error', 'node.lost', reason);
    if (onLost === 'stop') this.#stepLrm({ type: 'stopAll' });
    else this.#effects.push({ type: 'resetSelf', reason });
  }

  // ---- operations ----

  #stepLrm(input: LrmInput): void {
    for (const effect of this.#lrm.step(input, this.#now)) {
      this.#start.observe?.(effect);
      this.#execute(effect);
    }
  }

  #execute(effect: LrmEffect): void {
    switch (effect.type) {
      case 'startProcess':
      case 'killProcess':
      case 'readSecrets':
      case 'watchResource':
        this.#effects.push(effect);
        break;
      case 'startTimer': {
        const { id } = effect;
        this.#timers.start(id, later(this.#now, effect.delayMs), () => this.#stepLrm({ type: 'timerExpired', id }));
        break;
      }
      case 'stopTimer':
        this.#timers.stop(effect.id);
        break;
      case 'saveHistory': {
        const { resource, saved } = effect;
        this.#effects.push({ type: 'saveResource', resource, ...(saved === undefined ? {} : { saved }) });
        break;
      }
      case 'operationEnded': {
        const { operationId, resource, agent, record, alsoChanged, removed, hasSucceeded, expectedExitCode } = effect;
        const result = { operationId, resource, agent, record, alsoChanged, removed, hasSucceeded, expectedExitCode };
        this.#sendReport({ type: 'result', ...result, ...failureOutputOf(effect) });
        break;
      }
      case 'operationCancelled': {
        const { operationId, resource, removed } = effect;
        if (operationId !== undefined || removed.length > 0)
          this.#sendReport({ type: 'cancelled', operationId: operationId ?? '', resource, removed });
        break;
      }
      case 'historyForgotten': {
        const { operationId, resource, records } = effect;
        if (operationId !== undefined)
          this.#sendReport({ type: 'forgotten', operationId, resource, ...(records === undefined ? {} : { records }) });
        break;
      }
      case 'ready':
        this.#isReady = true;
        this.#welcome();
        break;
      case 'askDevice':
        this.#stepLrm({
          type: 'deviceAnswered',
          requestId: effect.requestId,
          isOk: false,
          reason: 'a remote node cannot fence other nodes',
        });
        break;
      case 'askConnection': {
        const result = { status: 4, exitCode: 3, exitReason: 'a remote node cannot connect to other remote nodes' };
        this.#stepLrm({ type: 'connectionAnswered', requestId: effect.requestId, result });
        break;
      }
      case 'operationPending':
        break;
      case 'confirmingFailure':
        this.#report('info', 'resource.suspect', effect.text);
        break;
      case 'rejected':
        this.#report('error', 'input.rejected', effect.reason);
        break;
      default:
        unreachable(effect);
    }
  }

  #sendReport(message: OperationReport): void {
    this.#number += 1;
    this.#unacknowledged.set(this.#number, message);
    if (this.#unacknowledged.size > unacknowledgedMax) {
      const entries = [...this.#unacknowledged];
      const [oldest] =
        entries.find(([, one]) => one.type === 'result' && one.record.intervalMs > 0) ?? entries[0] ?? [];
      if (oldest !== undefined) this.#unacknowledged.delete(oldest);
    }
    if (this.#holder !== undefined) this.#send(this.#holder, { type: 'told', number: this.#number, message });
  }

  #report(level: Report['level'], event: string, text: string): void {
    this.#effects.push({ type: 'report', level, event, text, fields: {} });
  }
}

/**
 * Runs a node on this machine: what happens here becomes its inputs, what it wants is carried out.
 *
 * Inputs are collected while callbacks run and taken together once a turn of the event loop. Messaging has a thread of
 * its own (`messaging-thread.ts`), which keeps the order of saving and sending; what is done here is everything else.
 *
 * After a pause the main thread may not have read yet what messaging said meanwhile. So what must not be done without quorum
 * asks messaging's own word in shared memory, at the moment of doing it (`isQuorumHeldNow`).
 */
import { setTimeout as setTimeoutAsync } from 'node:timers/promises';
import { type Configuration, withQuorum } from '@systole/cib';
import type { Answer } from '@systole/crm';
import { type Instant, unreachable } from '@systole/kernel';
import type { KeyRing } from '@systole/messaging';
import { type FencingEvent, targetOf } from '@systole/stonith';
import type { CibRecord, ClusterNode, NodeEffect, NodeInput, NodeRequest, ClusterQuery } from '@systole/node';
import { Alarm, type HostClock } from '@systole/linux/system/clock';
import { freeMemory } from '@systole/linux/system/free-memory';
import type { EventLog } from './storage/event-log.ts';
import { writeCib } from './storage/cib-text.ts';
import { fencingFormat } from './storage/format.ts';
import type { MemberNote } from './storage/member-note.ts';
import type { RecordStore } from './storage/record-store.ts';
import type { MessagingClient } from './messaging/messaging-client.ts';
import type { NetworkFile } from './messaging/network-changes.ts';
import type { RemoteDialer } from './remote/remote-dialer.ts';
import { policyProblemAttribute, policyProblemOf } from '@systole/status/policy-problems';
import { Policy } from './policy/policy.ts';
import type { NotKept, PolicySetup } from './policy/policy-protocol.ts';
import { needsWarmUp } from './policy/warm-up.ts';
import type { KernelLocks } from './locks/kernel-locks.ts';
import { AgentHost, type AgentHostParts, type AgentNews, changesResource } from './resources/agent-host.ts';

/** After the last change of the configuration; a node that has just started has other things to do first. */
const warmAfterMs = 2000;

/** After the last change of the CIB, also of what runs where. */
const restAfterMs = 8000;

/** Two saves of the CIB on a disk whose flushes take 5 s, and a margin. */
const lastSavesMs = 30_000;

/** How often it is looked whether the last alerts have left. */
const lookMs = 50;

/** How the node ended: see its effect `stop`. */
type DaemonEnd = Omit<Extract<NodeEffect, { type: 'stop' }>, 'type'>;

interface DaemonParts extends AgentHostParts {
  readonly node: ClusterNode;
  readonly clock: HostClock;
  readonly events: EventLog;
  readonly store: RecordStore;
  readonly note: MemberNote;
  readonly messaging: MessagingClient;
  /** What the node's file says about the network. */
  readonly networkFile: NetworkFile;
  /** Writes the key file. @throws if it is not on disk. */
  readonly saveKeys: (ring: KeyRing) => Promise<void>;
  /** Links to remote nodes. */
  readonly dialer: RemoteDialer;
  readonly resetSelf: (reason: string) => void;
  /** What this machine remembers, packed for the member that asks. */
  readonly collect: (question: ClusterQuery) => Promise<string>;
  readonly policy: PolicySetup;
  /** Undefined: this machine can share no locks. */
  readonly kernelLocks: KernelLocks | undefined;
}

/** Figures of the host itself, for metrics. */
interface HostCounters {
  turns: number;
  longestTurnMs: number;
  savesFailed: number;
  processesStarted: number;
  transitionsPlanned: number;
}

export class Daemon {
  readonly #parts: DaemonParts;
  readonly #alarm: Alarm;
  readonly #policy: Policy;
  readonly #agents: AgentHost;
  #inbox: NodeInput[] = [];
  #isScheduled = false;
  #nextRequest = 1;
  readonly #requests = new Map<string, (answer: Answer) => void>();
  /** Alert agents that are at work. */
  readonly #alerts = new Set<string>();
  readonly #turnListeners = new Set<() => void>();
  #stopped: ((end: DaemonEnd) => void) | undefined;
  readonly counters: HostCounters = {
    turns: 0,
    longestTurnMs: 0,
    savesFailed: 0,
    processesStarted: 0,
    transitionsPlanned: 0,
  };

  /** Answers agents on remote nodes that this member holds. Set once the interface is served. */
  answerRemote: (node: string, call: unknown) => Promise<unknown> = () => Promise.resolve(undefined);

  /** What the last attempt to save what must survive failed with; undefined: it went well. */
  saveProblem: string | undefined;

  constructor(parts: DaemonParts) {
    this.#parts = parts;
    this.#alarm = new Alarm(() => this.#schedule());
    this.#policy = new Policy({
      answered: ({ scheduleId, outcome }) => {
        this.give({ type: 'scheduled', scheduleId, outcome });
        this.#publishPolicyProblem(outcome.type === 'failed' ? outcome.message.split('\n')[0] : undefined);
      },
      notKept: (notKept) => this.#inputNotKept(notKept),
      setup: parts.policy,
    });
    const heard = (news: AgentNews): void => {
      if (news.type === 'processEnded') this.#alerts.delete(news.id);
      this.give(news);
    };
    this.#agents = new AgentHost(parts, heard, this.counters);
  }

  get node(): ClusterNode {
    return this.#parts.node;
  }

  get events(): EventLog {
    return this.#parts.events;
  }

  now(): Instant {
    return this.#parts.clock.now();
  }

  wall(): number {
    return this.#parts.clock.wall();
  }

  /** Begins; fulfilled when the node has stopped, with the exit code that the program should have. */
  run(): Promise<DaemonEnd> {
    const done = new Promise<DaemonEnd>((resolve) => {
      this.#stopped = resolve;
    });
    this.#schedule();
    this.#parts.messaging.begin();
    this.#parts.kernelLocks?.begin();
    return done.finally(() => {
      this.#alarm.clear();
      clearTimeout(this.#warmer);
      clearTimeout(this.#resting);
    });
  }

  /**
   * Once the node has stopped, alerts that are on their way have this long: their agents could not print any more without the
   * daemon, and would end at that.
   */
  async finishAlerts(patienceMs: number): Promise<void> {
    const deadline = this.now() + patienceMs;
    while (this.#alerts.size > 0 && this.now() < deadline) await setTimeoutAsync(lookMs);
    for (const id of this.#alerts) {
      this.#parts.log.warn({ event: 'alert.failed', process: id }, `${id} was still at work when this node stopped`);
    }
  }

  /** Once the node has stopped, the next start should find complete records. `journal`: its last lines are being written. */
  async finishSaves(journal: Promise<void>): Promise<void> {
    const { messaging, store, log } = this.#parts;
    const saved = Promise.all([messaging.flushRecord(), store.idle(), journal]).then(() => true);
    if (await Promise.race([saved, setTimeoutAsync(lastSavesMs, false)])) return;
    const text = `the state disk has not finished the last writes within ${lastSavesMs / 1000} s; this process exits when it does`;
    log.error({ event: 'disk.hung' }, text);
  }

  async close(): Promise<void> {
    this.#agents.close();
    this.#parts.dialer.close();
    this.#parts.kernelLocks?.close();
    await this.#parts.messaging.close();
    await this.#policy.close();
  }

  /** The node cannot go on; it stops without leaving, and its peers recover what it ran. */
  fail(reason: string): void {
    this.#stopped?.({ exitCode: 70, reason, needsWatchdog: true });
  }

  /** Takes an input with the next turn. */
  give(input: NodeInput): void {
    this.#inbox.push(input);
    this.#schedule();
  }

  request(request: NodeRequest): Promise<Answer> {
    const requestId = `request_${this.#nextRequest++}`;
    const answered = new Promise<Answer>((resolve) => this.#requests.set(requestId, resolve));
    this.give({ type: 'request', requestId, request });
    return answered;
  }

  /** Called after every turn, when everything that the node decided has been set in motion. Returns how to stop that. */
  afterTurn(listener: () => void): () => void {
    this.#turnListeners.add(listener);
    return () => this.#turnListeners.delete(listener);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    this.#isScheduled = false;
    const { node, clock } = this.#parts;
    const begin = clock.now();
    const inbox = this.#inbox;
    this.#inbox = [];
    const effects: NodeEffect[] = [];
    try {
      for (const input of inbox) effects.push(...node.step(input, clock.now()));
      for (let round = 0; round < 8 && node.wakeAt() <= clock.now(); round++) {
        effects.push(...node.step({ type: 'tick' }, clock.now()));
      }
    } catch (error) {
      // A broken invariant: a node that is wrong loses data, one that stops is recovered by its peers.
      this.#parts.log.fatal({ event: 'node.broken', err: error }, 'a rule that must hold does not; this node stops');
      this.fail(String(error));
      return;
    }
    for (const effect of effects) this.#do(effect);
    const end = clock.now();
    this.counters.turns += 1;
    this.counters.longestTurnMs = Math.max(this.counters.longestTurnMs, end - begin);
    for (const listener of this.#turnListeners) listener();
    this.#alarm.set(node.wakeAt() - clock.now());
  }

  #do(effect: NodeEffect): void {
    switch (effect.type) {
      case 'transmit':
      case 'rejoinGroup':
      case 'saveMembership':
        throw new Error(`${effect.type} is for messaging's own thread`);
      case 'saveCib':
        void this.#saved(effect.token, this.#saveCib(effect.record));
        break;
      case 'changeFile': {
        const { id, step, change } = effect;
        void this.#parts.networkFile
          .change(step, change)
          .then((outcome) => this.give({ type: 'fileChanged', id, step, ...outcome }));
        break;
      }
      case 'saveKeys':
        void this.#saved(effect.token, this.#parts.saveKeys(effect.ring));
        this.#parts.dialer.useKeys(effect.ring.keys);
        break;
      case 'saveFencing':
        void this.#saveFencing(effect.history);
        break;
      case 'startProcess':
        if (effect.owner === 'alerts') this.#alerts.add(effect.id);
        this.#agents.start(effect, mayOutliveUs(effect));
        break;
      case 'killProcess':
      case 'watchResource':
      case 'saveResource':
      case 'readSecrets':
        this.#agents.do(effect);
        break;
      case 'stopLocks':
      case 'startLocks':
      case 'releaseLocks':
      case 'saveLocks':
      case 'answerFileLock':
      case 'saveFileLocks':
        this.#parts.kernelLocks?.do(effect);
        break;
      case 'schedule':
        this.counters.transitionsPlanned += 1;
        this.#policy.ask({ type: 'ask', scheduleId: effect.scheduleId, cib: effect.cib, at: effect.at });
        break;
      case 'keepInput':
        this.#policy.keep(effect);
        break;
      case 'answer':
        this.#requests.get(effect.requestId)?.(effect.answer);
        this.#requests.delete(effect.requestId);
        break;
      case 'report': {
        const { type: _type, level, event, text, fields, subsystem } = effect;
        // `node` on a log line is the node that writes it; the one that is spoken of is `about`.
        const { node: about, ...facts } = fields;
        this.#parts.log[level]({ subsystem, event, ...(about === undefined ? {} : { about }), ...facts }, text);
        if (level !== 'debug') {
          this.#parts.events.add({ at: this.#parts.clock.wall(), level, subsystem, event, text, fields });
        }
        break;
      }
      case 'cibChanged':
        this.#resting.refresh();
        if (effect.isConfiguration) this.#warmSoon();
        if (effect.isConfiguration) this.#parts.note.saw(effect.cib.version);
        break; // clients ask the node for it
      case 'collect':
        void this.#collect(effect);
        break;
      case 'dialRemote':
      case 'sendRemote':
      case 'closeRemote':
        this.#parts.dialer.do(effect);
        break;
      case 'remoteAsks': {
        const { node, id, call } = effect;
        void this.answerRemote(node, call).then((answer) => this.give({ type: 'said', node, id, answer }));
        break;
      }
      case 'resetSelf':
        this.#parts.resetSelf(effect.reason);
        break;
      case 'stop':
        this.#stopped?.(effect);
        break;
      default:
        unreachable(effect);
    }
  }

  /** A part of a report that cannot be had is told as empty: the member that asked should not wait for it. */
  async #collect({ id, askedBy, question }: Extract<NodeEffect, { type: 'collect' }>): Promise<void> {
    let body = '';
    try {
      body = await this.#parts.collect(question);
    } catch (error) {
      this.#parts.log.error({ event: 'journal.failed', err: error }, 'could not read what this node remembers');
    }
    this.give({ type: 'collected', id, askedBy, body });
  }

  /** Warms up the policy engine once the configuration has stopped changing. */
  #warmSoon(): void {
    clearTimeout(this.#warmer);
    this.#warmer = setTimeout(() => {
      if (needsWarmUp(this.#warmedFor, this.node.cib.configuration)) this.#warm();
    }, warmAfterMs);
  }

  #warm(): void {
    const { node, clock } = this.#parts;
    this.#warmedFor = node.cib.configuration;
    this.#policy.warm(withQuorum(node.cib, true), clock.wall());
  }

  #warmer: NodeJS.Timeout | undefined;
  #warmedFor: Configuration | undefined;

  /** A start of the daemon or of many resources has needed more than what follows will. */
  #rest(): void {
    if (freeMemory()) this.#warm();
  }

  readonly #resting = setTimeout(() => this.#rest(), restAfterMs);

  async #saveCib(record: CibRecord): Promise<void> {
    const text = writeCib(record);
    // Before the first thing that this node could forget.
    await (record.lineage > 0 ? this.#parts.note.write() : undefined);
    await this.#parts.store.save('cib', text);
  }

  /** Without it the next run learns of earlier fencing from its peers only. */
  async #saveFencing(history: readonly FencingEvent[]): Promise<void> {
    try {
      await this.#parts.store.save('fencing', JSON.stringify({ format: fencingFormat, history }));
    } catch (error) {
      this.counters.savesFailed += 1;
      this.#parts.log.error({ event: 'record.failed', err: error }, 'could not keep the history of fencing');
    }
  }

  async #saved(token: number, done: Promise<void>): Promise<void> {
    try {
      await done;
      this.saveProblem = undefined;
      this.give({ type: 'saved', token, isOk: true });
    } catch (error) {
      this.counters.savesFailed += 1;
      const problem = error instanceof Error ? error.message : String(error);
      this.saveProblem = problem;
      this.give({ type: 'saved', token, isOk: false, problem });
    }
  }

  /** History will not be able to show what was decided from; the transition goes on. */
  #publishPolicyProblem(problem: string | undefined): void {
    const { cib, self } = this.node;
    if (problem === policyProblemOf(cib, self)) return;
    // If this fails, the next decision tries again.
    const values = { [policyProblemAttribute]: problem ?? null };
    void this.request({ type: 'setAttributes', node: self, values, isPrivate: true });
  }

  #inputNotKept({ transitionId, problem }: NotKept): void {
    this.counters.savesFailed += 1;
    const fields = { event: 'input.lost', transition: transitionId };
    this.#parts.log.error(fields, `could not keep what ${transitionId} was decided from: ${problem}`);
  }
}

/** What the next run of the daemon has to know of if this one dies: agents of resources, and those that take a node down. */
const mayOutliveUs = ({ id, owner }: Extract<NodeEffect, { type: 'startProcess' }>): boolean =>
  owner === 'lrm' ? changesResource(id) : targetOf(id) !== undefined;

/**
 * Hosts a node on this machine: turns events into its inputs and executes its effects.
 *
 * Inputs are collected while callbacks run and are processed together once per turn of the event loop. Messaging has
 * its own thread (`messaging-thread.ts`), which handles its saves and sends; this class handles everything else.
 *
 * After a pause, the main thread may not have read messaging's latest updates. Actions that require quorum therefore
 * check it in shared memory at the moment they are taken (`isQuorumHeldNow`).
 */
import { setTimeout as setTimeoutAsync } from 'node:timers/promises';
import { type Cib, type Configuration, factUpdate, type NodeFact, nodeFacts, stated, withQuorum } from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { Predicted, Prediction } from '@systole/diagnostics/decision/prediction';
import type { QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import { type Instant, unreachable } from '@systole/kernel';
import type { KeyRing } from '@systole/messaging';
import { targetOf } from '@systole/stonith';
import {
  type AddressEffect,
  type CibRecord,
  type ClusterNode,
  type ClusterQuery,
  type ConnectionEffect,
  fencingFormat,
  type NodeEffect,
  type NodeInput,
  type NodeRequest,
  type ProbeEffect,
  writeCib,
} from '@systole/node';
import { Alarm, type HostClock } from '@systole/linux/system/clock';
import { freeMemory } from '@systole/linux/system/free-memory';
import { type LeaseGuardParts, LeaseGuards } from './leases/lease-guards.ts';
import { type EventLog, withoutOutput } from './storage/event-log.ts';
import type { MemberNoteFile } from './storage/member-note-file.ts';
import type { RecordStore } from './storage/record-store.ts';
import type { MessagingClient } from './messaging/messaging-client.ts';
import type { NetworkFile } from './messaging/network-changes.ts';
import type { RemoteDialer } from './remote/remote-dialer.ts';
import { UnfinishedSearch } from '@systole/status/policy-problems';
import type { Answers } from './answers/answers.ts';
import { Policy } from './policy/policy.ts';
import type { InputNotStored, PolicySetup } from './policy/policy-protocol.ts';
import { needsWarmUp } from './policy/warm-up.ts';
import type { KernelLocks } from './locks/kernel-locks.ts';
import { AgentHost, type AgentHostParts, type AgentEvent, changesResource } from './resources/agent-host.ts';

/** Delay between the last configuration change and warming up the policy engine, so that startup work comes first. */
const warmAfterMs = 2000;

/** How long the CIB, including its status, must be unchanged before memory is released. */
const releaseMemoryAfterMs = 8000;

/** Timeout for the final writes at shutdown: two saves of the CIB on a disk whose flushes take 5 s, plus a margin. */
const lastSavesMs = 30_000;

/** Polling interval while waiting for the last alerts. */
const pollMs = 50;

/** How the node stopped. See the effect `stop`. */
type DaemonEnd = Omit<Extract<NodeEffect, { type: 'stop' }>, 'type'>;

interface DaemonParts extends AgentHostParts {
  readonly node: ClusterNode;
  readonly clock: HostClock;
  readonly events: EventLog;
  readonly store: RecordStore;
  readonly note: MemberNoteFile;
  readonly messaging: MessagingClient;
  /** The network settings in the configuration file. */
  readonly networkFile: NetworkFile;
  /** Writes the key file. @throws if that fails. */
  readonly saveKeys: (ring: KeyRing) => Promise<void>;
  /** Opens the links to remote nodes. */
  readonly dialer: RemoteDialer;
  readonly resetSelf: (reason: string, isOverdue: boolean) => void;
  /** Leaves the reset to the watchdog device. */
  readonly testWatchdog: (reason: string) => void;
  /** Collects and packs this machine's reply to a cluster query. */
  readonly collect: (question: ClusterQuery) => Promise<string>;
  readonly policy: PolicySetup;
  readonly answers: Pick<Answers, 'ask'>;
  /** Undefined if the DLM is unavailable on this machine. */
  readonly kernelLocks: KernelLocks | undefined;
  readonly leases: Pick<LeaseGuardParts, 'directory' | 'program'>;
  readonly clientProber: { readonly do: (effect: ProbeEffect) => void };
  readonly connections: { readonly do: (effect: ConnectionEffect) => void };
  /** Absent if the kernel does not report changes of addresses. */
  /** Absent without packet sockets. The node is then given no addresses to guard. */
  readonly addressProber?: { readonly do: (effect: AddressEffect) => void } | undefined;
}

/** The host's own counters, for metrics. */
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
  readonly runCommand: AgentHost['run'] = (command, timeoutMs) => this.#agents.run(command, timeoutMs);
  readonly #leases: LeaseGuards;
  #inbox: NodeInput[] = [];
  #isScheduled = false;
  #nextRequest = 1;
  readonly #requests = new Map<string, (answer: Answer) => void>();
  /** The ids of running alert processes. */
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

  /** Handles calls from agents on the remote nodes that this member holds. Set once the API is being served. */
  answerRemote: (node: string, call: unknown) => Promise<unknown> = () => Promise.resolve(undefined);

  /** The error of the last durable save, or undefined if it succeeded. */
  saveProblem: string | undefined;

  constructor(parts: DaemonParts) {
    this.#parts = parts;
    this.#alarm = new Alarm(() => this.#schedule());
    const search = new UnfinishedSearch();
    this.#policy = new Policy({
      answered: ({ scheduleId, outcome }) => {
        this.give({ type: 'scheduled', scheduleId, outcome });
        const isFailed = outcome.type === 'failed';
        this.#publishPolicyState(nodeFacts.policyProblem, isFailed ? outcome.message.split('\n')[0] : undefined);
        const unfinished = isFailed ? [] : (outcome.transition.unfinished ?? []);
        this.#publishPolicyState(nodeFacts.unfinishedSearch, search.note(unfinished, parts.clock.now()));
      },
      notStored: (notStored) => this.#inputNotStored(notStored),
      setup: parts.policy,
    });
    const onAgentEvent = (event: AgentEvent): void => {
      if (event.type === 'processEnded') this.#alerts.delete(event.id);
      this.give(event);
    };
    this.#agents = new AgentHost(parts, onAgentEvent, this.counters);
    this.#leases = new LeaseGuards({
      ...parts.leases,
      renewIn: (descriptor) => parts.messaging.renewLeasesIn(descriptor),
      detach: (pid) => {
        this.#agents.cgroup.agentStarted(`guard/${pid}`, pid);
        return () => this.#agents.cgroup.agentEnded(`guard/${pid}`);
      },
      give: (input) => this.give(input),
      record: (level, event, text, fields) =>
        this.#do({ type: 'report', subsystem: 'node', level, event, text, fields }),
    });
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

  /** Starts the node. Resolves with the exit code once it has stopped. */
  run(): Promise<DaemonEnd> {
    const done = new Promise<DaemonEnd>((resolve) => {
      this.#stopped = (end) => {
        this.#leases.close(end.exitCode === 0 && !end.needsWatchdog);
        resolve(end);
      };
    });
    this.#schedule();
    this.#leases.begin();
    this.#parts.messaging.begin();
    this.#parts.kernelLocks?.begin();
    return done.finally(() => {
      this.#alarm.clear();
      clearTimeout(this.#warmer);
      clearTimeout(this.#idleTimer);
    });
  }

  /**
   * Waits for running alert processes after the node has stopped. Once the daemon exits, they would die on their next
   * write to a closed pipe.
   */
  async finishAlerts(timeoutMs: number): Promise<void> {
    const deadline = this.now() + timeoutMs;
    while (this.#alerts.size > 0 && this.now() < deadline) await setTimeoutAsync(pollMs);
    for (const id of this.#alerts) {
      this.#parts.log.warn({ event: 'alert.failed', process: id }, `${id} was still running when this node stopped`);
    }
  }

  /**
   * Waits for the final writes after the node has stopped, so that the next start finds complete records. `journal`
   * resolves when the journal is closed.
   */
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

  /** Stops the node after a fatal error, without leaving the cluster. Its peers recover its resources. */
  fail(reason: string): void {
    this.#stopped?.({ exitCode: 70, reason, needsWatchdog: true });
  }

  /** Queues an input for the next turn. */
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

  /** Uses the policy thread, which is already running, for a quick prediction, and the query process for any other. */
  async predict<Query extends Prediction>(
    query: Query,
    cib: Cib,
    present: Present,
  ): Promise<QuestionOutcome<Predicted<Query>>> {
    const value = await this.#policy.predict(query, cib, present);
    return value === undefined ? await this.#parts.answers.ask(query, cib, present, '') : { ok: true, value };
  }

  /** Calls `listener` after every turn, once all effects have been started. Returns a function that unsubscribes. */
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
      // An invariant is violated. A node that continues in a wrong state can lose data, while one that stops is
      // recovered by its peers.
      this.#parts.log.fatal(
        { event: 'node.broken', err: error },
        'internal error: an invariant is violated; stopping this node',
      );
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
        throw new Error(`${effect.type} must be handled by the messaging thread`);
      case 'saveCib':
        void this.#saved(effect.token, this.#saveCib(effect.record));
        break;
      case 'changeFile': {
        const { id, step } = effect;
        void this.#parts.networkFile
          .change(effect)
          .then((outcome) => this.give({ type: 'fileChanged', id, step, ...outcome }));
        break;
      }
      case 'saveKeys':
        void this.#saved(effect.token, this.#parts.saveKeys(effect.ring));
        this.#parts.dialer.useKeys(effect.ring.keys);
        break;
      case 'saveFencing':
        void this.#saveFencing(effect);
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
      case 'watchAddresses':
      case 'addressAction':
      case 'checkService':
      case 'pingGateway':
        this.#parts.addressProber?.do(effect);
        break;
      case 'watchConnections':
      case 'tickleConnections':
        this.#parts.connections.do(effect);
        break;
      case 'readSockets':
      case 'probeService':
        this.#parts.clientProber.do(effect);
        break;
      case 'guardLeases':
        this.#leases.replace(effect);
        break;
      case 'schedule':
        this.counters.transitionsPlanned += 1;
        this.#policy.ask({ type: 'ask', scheduleId: effect.scheduleId, cib: effect.cib, at: effect.at });
        break;
      case 'predict':
        void this.predict(effect.query, effect.cib, effect.present).then((outcome) =>
          this.give({ type: 'predicted', cib: outcome.ok ? outcome.value : undefined }),
        );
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
        // In a log line, `node` is the node that writes it, so the node that the event concerns becomes `about`.
        const { node: about, ...facts } = fields['node'] === this.node.self ? fields : withoutOutput(fields);
        this.#parts.log[level]({ subsystem, event, ...(about === undefined ? {} : { about }), ...facts }, text);
        if (level !== 'debug') {
          this.#parts.events.add({ at: this.#parts.clock.wall(), level, subsystem, event, text, fields });
        }
        break;
      }
      case 'cibChanged':
        this.#idleTimer.refresh();
        if (effect.isConfiguration) this.#warmSoon();
        break; // clients read the CIB from the node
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
        if (effect.isTest === true) this.#parts.testWatchdog(effect.reason);
        else this.#parts.resetSelf(effect.reason, effect.isOverdue === true);
        break;
      case 'stop':
        this.#stopped?.(effect);
        break;
      default:
        unreachable(effect);
    }
  }

  /** Answers a cluster query. On failure the reply is empty, so that the member that asked does not have to wait. */
  async #collect({ id, askedBy, question }: Extract<NodeEffect, { type: 'collect' }>): Promise<void> {
    let body = '';
    try {
      body = await this.#parts.collect(question);
    } catch (error) {
      this.#parts.log.error(
        { event: 'journal.failed', err: error },
        "could not collect this node's reply to a cluster query",
      );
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

  /** Releases the memory that was needed only for starting the daemon or many resources. */
  #releaseMemory(): void {
    if (freeMemory()) this.#warm();
  }

  readonly #idleTimer = setTimeout(() => this.#releaseMemory(), releaseMemoryAfterMs);

  async #saveCib(record: CibRecord): Promise<void> {
    const text = writeCib(record);
    await this.#parts.note.track(record, () => this.#parts.store.save('cib', text));
  }

  /** Saves the fencing history. If that fails, the next run learns of earlier fencing only from its peers. */
  async #saveFencing({ history, records }: Extract<NodeEffect, { type: 'saveFencing' }>): Promise<void> {
    try {
      await this.#parts.store.save('fencing', JSON.stringify({ format: fencingFormat, history, records }));
    } catch (error) {
      this.counters.savesFailed += 1;
      this.#parts.log.error({ event: 'record.failed', err: error }, 'could not save the fencing history');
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

  /** Publishes a problem of the policy engine, or its end, in a private attribute for `status`. */
  #publishPolicyState(fact: NodeFact<string>, problem: string | undefined): void {
    const { cib, self } = this.node;
    const update = factUpdate(cib, self, stated(fact, problem));
    // If this fails, the next decision tries again.
    if (update !== undefined) void this.request(update);
  }

  #inputNotStored({ transitionId, problem }: InputNotStored): void {
    this.counters.savesFailed += 1;
    const fields = { event: 'input.lost', transition: transitionId };
    this.#parts.log.error(fields, `could not save the policy engine input of ${transitionId}: ${problem}`);
  }
}

/**
 * Whether the next run must know about this process if the daemon dies: agents that change a resource, and agents that
 * fence a node.
 */
const mayOutliveUs = ({ id, owner }: Extract<NodeEffect, { type: 'startProcess' }>): boolean =>
  owner === 'lrm' ? changesResource(id) : targetOf(id) !== undefined;

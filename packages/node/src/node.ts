/**
 * One cluster member: messaging, the cluster resource manager, the local resource manager and the fencer, wired
 * together. Effects that one part addresses to another are routed here; the rest become effects of the node.
 *
 * A step passes one input to its part. Each effect meant for another part is queued as that part's input, in order,
 * until only effects for the host remain. A command that arrives in a datagram therefore starts its process in the same
 * step.
 *
 * Messaging runs first. After a pause of the whole node, quorum is updated before any other input is handled, so that
 * nothing acts on stale state.
 */
import { Alerts } from '@systole/alerts/alerts';
import type { AlertResult, AlertsOptions } from '@systole/alerts/context';
import { type WaitingAction } from '@systole/api';
import {
  type Cib,
  configuredNames,
  earlierConfigurations,
  emptyCib,
  type Reachability,
  recoveryClass,
} from '@systole/cib';
import { Controller, mayReceive, mayRun, remoteTerm } from '@systole/crm';
import { isRecovery } from '@systole/diagnostics/decision/remaining-actions';
import { LockManager } from '@systole/dlm/lock-manager';
import {
  elapsed,
  type Instant,
  invariant,
  later,
  NodeIds,
  type ProcessEnded,
  type QueueUsage,
  TimerTable,
  unreachable,
} from '@systole/kernel';
import { LocalResourceManager } from '@systole/lrm';
import {
  type EngineStatus,
  KeyRotation,
  type KeyStatus,
  messageBytesCeiling,
  pendingBytes,
  pendingEntries,
  savedGeneration,
  windowBytes,
  windowEntries,
} from '@systole/messaging';
import { selfHealingGroup } from '@systole/pe';
import { RemoteLinks } from '@systole/remote/remote-links';
import { Fencer, type FencingAssessment, type FencingEvent, historyLengthMax, targetOf } from '@systole/stonith';
import type { NodeEffect, NodeInput, ProcessOwner } from './context/contract.ts';
import type { NodeConfiguration, NodeStart, MessagingPort, SavedLocks } from './context/node-start.ts';
import type { LeaseFacts } from './leases/lease-rules.ts';
import { localMessaging } from './messaging/local-messaging.ts';
import { allNames, messagingSetup } from './messaging/messaging-setup.ts';
import { Network, type NetworkSettings } from './network/network.ts';
import { CleanDepartures } from './quorum/clean-departures.ts';
import { departureProblem, haveQuorum, isLastVote } from './quorum/departure.ts';
import { AddressRouter, addressRouterId } from './routing/address-router.ts';
import { routeAlertsEffect } from './routing/alerts-router.ts';
import { BrokenLinks, brokenLinksId } from './routing/broken-links.ts';
import { ChangeGate } from './routing/change-gate.ts';
import { ConnectionRouter } from './routing/connection-router.ts';
import { CrmRouter } from './routing/crm-router.ts';
import { FencerRouter } from './routing/fencer-router.ts';
import { LeaseRouter, leaseRouterId } from './routing/lease-router.ts';
import { routeLinksEffect } from './routing/links-router.ts';
import { type LockspaceReport, LocksRouter } from './routing/locks-router.ts';
import { routeLrmEffect } from './routing/lrm-router.ts';
import { MessagingRouter } from './routing/messaging-router.ts';
import { MessagingSettings } from './routing/messaging-settings.ts';
import type { NodeContext, RoutedInput } from './routing/node-context.ts';
import { OperationFinisher } from './routing/operation-finisher.ts';
import { Persistence } from './routing/persistence.ts';
import { ProbeRouter, probeRouterId } from './routing/probe-router.ts';
import { ProcedureSupervisor, supervisorId } from './routing/procedure-supervisor.ts';
import { QuorumGracePeriod } from './routing/quorum-grace-period.ts';
import { RequestRouter } from './routing/request-router.ts';
import { CopiesConversion, copiesConversionId } from './routing/copies-conversion.ts';
import { StandbyRollback, standbyRollbackId } from './routing/standby-rollback.ts';
import { StartedConfigurations } from './routing/started-configurations.ts';
import { restored } from './storage/durable-cib.ts';
import { identicalClone, isFailureShared } from './routing/shared-failure.ts';

const nothingSaved = { cib: emptyCib, records: [] } as const;

/** A longer gap between two steps counts as a pause of this node, and messaging is ticked before anything else. */
const pauseMs = 150;

export class ClusterNode {
  readonly startedConfigurations = new StartedConfigurations();
  readonly #start: NodeStart;
  /** Whether messaging runs in this thread, in which case it learns of a pause from the next step. */
  readonly #isLocal: boolean;
  // The state machines.
  readonly #engine: MessagingPort;
  readonly #crm: Controller;
  readonly #lrm: LocalResourceManager;
  readonly #fencer: Fencer;
  readonly #keys: KeyRotation;
  readonly #network: Network;
  /** Set by the host once it can compute a status, so that an alert explains an outage as the status does. */
  incidentOf: AlertsOptions['incidentOf'];
  readonly #alerts: Alerts;
  readonly #links: RemoteLinks;
  // The routers that connect them.
  readonly #messagingRouter: MessagingRouter;
  readonly #crmRouter: CrmRouter;
  readonly #fencerRouter: FencerRouter;
  readonly #locks: LocksRouter;
  readonly #addresses: AddressRouter;
  readonly #connections: ConnectionRouter;
  readonly #probes: ProbeRouter;
  readonly #leases: LeaseRouter;
  readonly #brokenLinks: BrokenLinks;
  readonly #standbyRollback: StandbyRollback;
  readonly #copiesConversion: CopiesConversion;
  readonly #gate: ChangeGate;
  readonly #operations: OperationFinisher;
  readonly #supervisor: ProcedureSupervisor;
  readonly #requests: RequestRouter;
  readonly #settings: MessagingSettings;
  readonly #persistence: Persistence;
  readonly #quorumGrace: QuorumGracePeriod;
  readonly #cleanDepartures: CleanDepartures;
  readonly #timers = new TimerTable<() => void>();
  /** The owner of each running process, by process id. */
  readonly #processes: Map<string, ProcessOwner>;
  #lastStep: Instant;
  #hasStopped = false;
  #work: RoutedInput[] = [];
  #effects: NodeEffect[] = [];
  readonly #context: NodeContext = {
    now: () => this.#lastStep,
    enqueue: (work) => void this.#work.push(work),
    emit: (effect) => {
      if (effect.type === 'answer') this.#answered(effect);
      else this.#effects.push(effect);
    },
    submit: (submission, view) => this.#messagingRouter.submit(submission, view),
    startTimer: (id, delayMs, expired) => this.#timers.start(id, later(this.#lastStep, delayMs), expired),
    stopTimer: (id) => this.#timers.stop(id),
    startProcess: (owner, process) => {
      this.#processes.set(process.id, owner);
      this.#effects.push({ ...process, owner });
    },
    stop: (exitCode, reason, isKnown = false) => this.#stop(exitCode, reason, isKnown),
    report: (subsystem, level, event, text, fields) =>
      void this.#effects.push({ type: 'report', subsystem, level, event, text, fields }),
  };

  constructor(start: NodeStart) {
    const { configuration, ports, saved, now } = start;
    const { self, places, probesAtOnce, messaging, rotation } = configuration;
    const { random, wallClock, timeZone = 'UTC', firstExisting } = ports;
    this.#start = start;
    this.#isLocal = ports.messaging === undefined;
    this.#lastStep = now;
    const fenceAgents = saved.survivors.filter((id) => targetOf(id) !== undefined);
    const ofResources = saved.survivors.filter((id) => !fenceAgents.includes(id));
    this.#processes = new Map([
      ...ofResources.map((id) => [id, 'lrm'] as const),
      ...fenceAgents.map((id) => [id, 'stonith'] as const),
    ]);
    const cib = restored(saved.cib);
    const names = allNames(configuration, cib?.state.cib ?? emptyCib);
    const ids = NodeIds.of(names);
    invariant(ids.ok, ids.ok ? '' : ids.error);
    const setup = messagingSetup(configuration, names);
    invariant(setup.ok, setup.ok ? '' : setup.error);

    this.#engine = ports.messaging ?? localMessaging(setup.value, ports, saved.membership, now);
    this.#crm = new Controller({
      self,
      incarnation: this.#engine.status(now).incarnation,
      expectedNodes: configuration.nodes,
      initialGraceMs: configuration.initialGraceMs,
      initialSelfHealing: configuration.initialSelfHealing,
      random,
      wallClock,
      timeZone,
      isQuorumHeldNow: () => this.#engine.isQuorumHeldNow(),
      ...(configuration.watchdogMs === undefined ? {} : { watchdogMs: configuration.watchdogMs }),
      isWatchdogMissing: configuration.isWatchdogMissing === true,
      haveQuorum: (members) =>
        haveQuorum(members, { settings: this.quorumSettings, status: this.messagingStatus(this.#lastStep) }),
      isCopiedMachine: saved.isFromElsewhere === true,
      ...(cib === undefined && saved.hasLostCib !== true
        ? {}
        : {
            saved: {
              ...(cib ?? { state: nothingSaved, lineage: 0 }),
              hasLost: saved.hasLostCib === true,
              lastCommit: saved.cib?.lastCommit,
            },
          }),
      now,
    });
    this.#lrm = new LocalResourceManager({
      node: self,
      nodeId: self,
      places,
      probesAtOnce,
      firstExisting,
      fileVersion: ports.fileVersion,
      refusalOf: (operation, resource) =>
        this.#crm.refusalOf(operation, resource) ?? this.#addresses.refusalOf(operation, resource),
      isSelfHealing: (resource) => selfHealingGroup(this.cib.configuration, resource) !== undefined,
      hasIdenticalInstances: (resource) => identicalClone(this.cib, resource) !== undefined,
      isFailureShared: (instance) => isFailureShared(this.cib, self, instance, wallClock()),
      wallClock,
    });
    this.#fencer = new Fencer({
      node: self,
      random,
      wallClock,
      places,
      firstExisting,
      boot: saved.boot,
      hasPassedWatchdogTest: saved.hasPassedWatchdogTest,
    });
    this.#network = new Network({
      self,
      nodes: names,
      settings: messaging,
      quorum: configuration.quorum,
      shared: configuration.shared,
      revision: saved.settingsRevision,
      nameOf: (id) => this.#name(id),
      status: () => this.#engine.status(this.#lastStep),
      contestedTerm: () => this.#crm.rankOfChange.term,
      fencing: () => this.fencingHistory,
      cib: () => this.#crm.cib,
    });
    this.#alerts = new Alerts({
      self,
      incarnation: this.#engine.status(now).incarnation,
      clusterName: messaging.clusterName,
      timeZone,
      places,
      wallClock,
      cib: () => this.#crm.cib,
      incidentOf: (resource) => this.incidentOf?.(resource),
      resourceNames: () => configuredNames(this.cib.configuration),
      isDc: () => this.#crm.state.dc === self,
      hasQuorum: () => this.#crm.state.quorum === 'held',
      isLeaving: () => this.#crm.state.isLeaving,
    });
    this.#links = new RemoteLinks(
      {
        self,
        cib: () => this.#crm.cib,
        termOf: (node) => remoteTerm(this.#crm.cib, node),
        mayHold: () => this.#crm.state.quorum === 'held' || this.#crm.ignoresQuorum,
      },
      now,
    );
    this.#keys = new KeyRotation({
      self,
      clusterName: messaging.clusterName,
      ring: { keys: messaging.keys, ...(rotation === undefined ? {} : { rotation }) },
      nodes: names,
      random,
    });

    this.#quorumGrace = new QuorumGracePeriod(this.#context);
    this.#cleanDepartures = new CleanDepartures(self);
    this.#persistence = new Persistence(this.#crm, this.#context);
    this.#persistence.joinGeneration(savedGeneration(saved.membership).number);
    const isTwoNode = (configuration.quorum.twoNode ?? false) !== false;
    this.#fencerRouter = new FencerRouter(
      {
        self,
        isTwoNode,
        wallClock,
        timeZone,
        watchdogMs: configuration.watchdogMs ?? 0,
        outdatedQuorumMs: configuration.outdatedQuorumMs ?? 0,
      },
      this.#context,
      () => this.#crm.cib.status.procedure,
    );
    this.#settings = new MessagingSettings(
      {
        configuration,
        ids: ids.value,
        engine: this.#engine,
        keys: this.#keys,
        network: this.#network,
        persistence: this.#persistence,
        cib: () => this.#crm.cib,
        take: (effect) => this.#messagingRouter.take(effect),
        viewNumber: () => this.#messagingRouter.view?.tag.number,
      },
      this.#context,
    );
    const shared = {
      self,
      engine: this.#engine,
      crm: this.#crm,
      fencerRouter: this.#fencerRouter,
      persistence: this.#persistence,
      settings: this.#settings,
      quorumGrace: this.#quorumGrace,
      cleanDepartures: this.#cleanDepartures,
      nameOf: (id: number) => this.#name(id),
    };
    const members = (): readonly number[] => this.#messagingRouter.view?.members.map(({ node }) => node) ?? [];
    const noLocks: SavedLocks = { boot: String(this.#engine.status(now).incarnation), has: [], spaces: {} };
    const { spaces, ...locks } = saved.locks ?? noLocks;
    this.#locks = new LocksRouter(
      {
        manager: new LockManager({ self, address: ports.ownAddress ?? (() => ''), saved: spaces, ...locks }),
        crm: this.#crm,
        members: () => members().map((id) => this.#name(id)),
        observe: (effect) => ports.observe?.({ part: 'locks', effect }),
      },
      this.#context,
    );
    this.#connections = new ConnectionRouter(self, this.#crm, this.#context);
    this.#addresses = new AddressRouter(
      {
        ...shared,
        connections: this.#connections,
        status: () => this.#engine.status(this.#lastStep),
        isTwoNode: () => this.isTwoNodeMode,
      },
      this.#context,
    );
    this.#probes = new ProbeRouter(self, this.#crm, Math.floor(wallClock()), this.#context);
    this.#leases = new LeaseRouter(this.#crm, () => this.#leaseFacts(), this.#context);
    this.#brokenLinks = new BrokenLinks(self, this.#crm, this.#links, this.#context);
    this.#standbyRollback = new StandbyRollback(self, this.#crm, this.#context);
    this.#copiesConversion = new CopiesConversion(self, this.#crm, this.#context);
    const present = () => ({ now: wallClock(), timeZone });
    this.#supervisor = new ProcedureSupervisor(self, this.#crm, present, this.#context);
    this.#gate = new ChangeGate(
      {
        ports,
        places,
        messageBytesMax: messaging.messageBytesMax,
        network: this.#network,
        cib: () => this.#crm.cib,
        configurationAt: (at) => this.#crm.replica.configurationAt(at),
        earlierConfigurations: () => earlierConfigurations(this.#crm.replica.state),
        departureProblem: (node, cib) => {
          const [settings, status] = [this.quorumSettings, this.messagingStatus(this.#context.now())];
          const votes = { cib, members: members().map(shared.nameOf), fencing: this.fencingHistory, settings, status };
          const proposed = this.#network.proposedQuorum;
          return (
            departureProblem(node, votes, present()) ??
            (proposed && departureProblem(node, { ...votes, settings: proposed }, present()))
          );
        },
      },
      this.#context,
    );
    this.#operations = new OperationFinisher(self, this.#crm, wallClock, this.#context);
    this.#requests = new RequestRouter({ ...shared, members, gate: this.#gate }, this.#context);
    this.#messagingRouter = new MessagingRouter(
      {
        ...shared,
        isLocal: this.#isLocal,
        wallClock,
        requests: this.#requests,
        observe: (effect) => ports.observe?.({ part: 'messaging', effect }),
      },
      this.#context,
    );
    this.#crmRouter = new CrmRouter(
      { ...shared, messaging: this.#messagingRouter, probes: this.#probes, wallClock },
      this.#context,
    );

    const { resources, hasRebooted, fencing } = saved;
    if (fencing !== undefined)
      this.#work.push({
        for: 'stonith',
        input: { type: 'restoreHistory', events: fencing, records: saved.fencingRecords },
      });
    this.#work.push({ for: 'stonith', input: { type: 'restoreAgents', processes: fenceAgents } });
    this.#work.push({ for: 'lrm', input: { type: 'restore', saved: resources, survivors: ofResources, hasRebooted } });
    this.#fencerRouter.configurationChanged(emptyCib, this.#crm.cib, { isWhole: true });
  }

  // ---- read-only state ----

  get self(): string {
    return this.#start.configuration.self;
  }

  get cib(): Cib {
    return this.#crm.cib;
  }

  get controller(): Controller {
    return this.#crm;
  }

  get fencingHistory(): readonly FencingEvent[] {
    return this.#fencerRouter.history;
  }

  get fencingAssessment(): FencingAssessment {
    return this.#fencer.assessment();
  }

  /** The result of this node's last delivery to each alert recipient. */
  get alertResults(): readonly AlertResult[] {
    return this.#alerts.results;
  }

  /** The DLM lockspaces and what each is waiting for. */
  verdictOf(service: string): Reachability | undefined {
    return this.#probes.verdictOf(service);
  }

  lockspaces(now: Instant): readonly LockspaceReport[] {
    return this.#locks.report(now);
  }

  /** Whether the DC has nothing to do, and no restart, move or relocation is about to continue. */
  get isClusterIdle(): boolean {
    return this.#crm.state.isSettled && !this.#operations.hasWork;
  }

  /** All that a busy cluster has left to do; undefined unless that is known. */
  get remainingActions(): readonly WaitingAction[] | undefined {
    const remaining = this.#crm.remainingActions;
    return remaining && [...remaining, ...this.#operations.inProgress];
  }

  /** Whether the cluster is busy only with starting services that are down after a failure. */
  get isOnlyRecovering(): boolean {
    return this.remainingActions?.every((action) => isRecovery(this.#crm.cib, action)) === true;
  }

  /** The quorum settings in effect. */
  get quorumSettings(): NodeConfiguration['quorum'] {
    return this.#network.quorum;
  }

  /** Whether the last quorum decision was made in two-node mode. */
  get isTwoNodeMode(): boolean {
    return this.#fencerRouter.isTwoNode;
  }

  /** The size limit of one message, and of the CIB. */
  get messageBytesMax(): number {
    return this.#start.configuration.messaging.messageBytesMax;
  }

  messagingStatus(now: Instant): EngineStatus {
    return this.#engine.status(now);
  }

  /** The ids of this node's cluster keys and the progress of any rotation. Contains no key material. */
  get keyStatus(): KeyStatus {
    return this.#keys.status();
  }

  /** The link and timing settings in effect. */
  get network(): NetworkSettings {
    return this.#network.settings;
  }

  /** The cluster-wide settings that each member has announced. */
  get memberSettings(): Network['announcements'] {
    return this.#network.announcements;
  }

  /** How full each bounded queue is. */
  queueUsage(now: Instant): readonly QueueUsage[] {
    const { logEntries, logBytes, pendingEntries: entries, pendingBytes: bytes } = this.#engine.status(now).order;
    return [
      // Unstable entries: the sequencer stops at the window, but a whole message may be in flight when the window
      // fills.
      { queue: 'messaging log entries', count: logEntries, max: 2 * windowEntries },
      { queue: 'messaging log bytes', count: logBytes, max: windowBytes + messageBytesCeiling },
      { queue: 'messaging submissions', count: entries, max: pendingEntries },
      { queue: 'messaging submitted bytes', count: bytes, max: pendingBytes + messageBytesCeiling },
      ...this.#crm.queueUsage,
      ...this.#lrm.queueUsage,
      ...this.#messagingRouter.queueUsage,
      ...this.#alerts.queueUsage,
      { queue: 'fencing history', count: this.#fencerRouter.history.length, max: historyLengthMax },
    ];
  }

  nodeName(id: number): string | undefined {
    return this.#settings.ids.name(id);
  }

  /**
   * Whether the watchdog may be fed: the node may act, or it has stopped everything that it must stop. A node that
   * loses quorum and cannot stop its services in time is reset.
   */
  get mayFeedWatchdog(): boolean {
    return this.#quorumGrace.mayAct(this.#crm.state.quorum === 'lost') || !this.isWatchdogReliedOn;
  }

  /**
   * Whether services are running here, or about to, that peers might start elsewhere once they assume that the watchdog
   * has reset this machine. Peers start stateless ones without that assumption.
   */
  get isWatchdogReliedOn(): boolean {
    const { cib } = this.#crm;
    return (
      this.#runsAny((id) => recoveryClass(cib.configuration, id) !== 'stateless') &&
      this.#cleanDepartures.isWatchdogReliedOn(cib)
    );
  }

  /** How long the other nodes wait before they assume that the watchdog has reset this machine; 0 if they never do. */
  get watchdogFencingMs(): number {
    return this.#fencerRouter.watchdogFencingMs;
  }

  /** Whether no resource is running or starting here. */
  get isEmpty(): boolean {
    return !this.#runsAny(() => true);
  }

  /** A live migration to this node counts too, unless it started before this machine booted and so cannot arrive. */
  #runsAny(counts: (resource: string) => boolean): boolean {
    const { configuration, saved } = this.#start;
    return (
      this.#lrm.unsettled().some(counts) ||
      this.#lrm.history().some((history) => mayRun(history) && counts(history.id)) ||
      this.#locks.isSharing ||
      ((this.#quorumGrace.hasEverHeld || !saved.hasRebooted) && mayReceive(this.#crm.cib, configuration.self, counts))
    );
  }

  /**
   * Whether this partition has quorum and no other partition can have it too. That is not the case for a lone node with
   * `two_node`.
   */
  get isQuorumExclusive(): boolean {
    const isAlone = (this.#messagingRouter.view?.members.length ?? 0) < 2;
    const { outdatedQuorumMs = 0 } = this.#start.configuration;
    return this.#crm.state.quorum === 'held' && outdatedQuorumMs === 0 && !(this.#fencerRouter.isTwoNode && isAlone);
  }

  /** Whether members have recently requested this node's fencing and may soon assume that it has reset. */
  get isBeingFenced(): boolean {
    return this.#fencer.isTarget;
  }

  #leaseFacts(): LeaseFacts {
    const { self, outdatedQuorumMs = 0 } = this.#start.configuration;
    const members = this.#crm.state.members.map(({ name }) => name);
    const votes = { settings: this.quorumSettings, status: this.messagingStatus(this.#context.now()) };
    return {
      cib: this.cib,
      self,
      hasQuorum: this.#crm.state.quorum === 'held',
      isLastVote: isLastVote(self, members, votes),
      isSupported: !this.isTwoNodeMode && outdatedQuorumMs === 0,
      device: this.quorumSettings.device?.kind,
      killCommandOf: (resource) => this.#lrm.killCommandOf(resource),
    };
  }

  // ---- stepping ----

  /** The latest time at which `step({ type: 'tick' })` must be called. */
  wakeAt(): Instant {
    if (this.#hasStopped) return Number.MAX_SAFE_INTEGER as Instant; // a stopped node must not ask for another tick
    const timer = this.#timers.next();
    const engine = this.#engine.wakeAt();
    return timer === undefined || engine < timer ? engine : timer;
  }

  /** Whether a tick at this time can run without first reading the non-urgent datagrams. */
  isHeartbeatPrepared(now: Instant): boolean {
    return this.#engine.isHeartbeatPrepared(now);
  }

  step(input: NodeInput, now: Instant): readonly NodeEffect[] {
    if (this.#hasStopped) return [];
    this.#effects = [];
    const hasPaused = elapsed(this.#lastStep, now) > pauseMs;
    this.#lastStep = now;
    if (hasPaused && input.type !== 'datagram' && input.type !== 'tick' && this.#isLocal) {
      this.#work.push({ for: 'messaging', input: { type: 'tick' } });
      this.#routeInputs(now);
    }
    this.#take(input, now);
    do {
      this.#routeInputs(now);
      this.#gate.proceed();
      this.#operations.check();
      this.#supervisor.check();
      this.#addresses.check();
      this.#probes.check();
      this.#leases.check();
      this.#brokenLinks.check();
      this.#standbyRollback.check();
      this.#copiesConversion.check();
    } while (this.#work.length > 0);
    return this.#effects;
  }

  #take(input: NodeInput, now: Instant): void {
    switch (input.type) {
      case 'tick':
        this.#work.push({ for: 'messaging', input });
        this.#routeInputs(now);
        for (let expired = this.#timers.takeDue(now); expired !== undefined; expired = this.#timers.takeDue(now)) {
          expired();
          this.#routeInputs(now);
        }
        break;
      case 'datagram':
      case 'linkChanged':
      case 'sendFailed':
      case 'gone':
      case 'clockStepped':
      case 'wallClock':
      case 'backlog':
      case 'readmit':
      case 'deviceVerdict':
        this.#work.push({ for: 'messaging', input });
        break;
      case 'messaging':
        for (const effect of input.effects) this.#messagingRouter.take(effect);
        break;
      case 'saved':
        this.#persistence.saved(input);
        break;
      case 'processEnded':
        this.#processEnded(input);
        break;
      case 'processGone':
      case 'secretsRead':
      case 'hint':
      case 'straySuspected':
        this.#work.push({ for: 'lrm', input });
        break;
      case 'remoteAccepted':
      case 'remoteOpened':
      case 'remoteReceived':
      case 'remoteClosed':
      case 'said':
        this.#work.push({ for: 'links', input });
        break;
      case 'wanted':
      case 'locksStopped':
      case 'fileLock':
        this.#work.push({ for: 'locks', input });
        break;
      case 'connectionsObserved':
        this.#connections.observe(input);
        break;
      case 'addresses':
      case 'addressClaimed':
      case 'addressServed':
      case 'gatewayAnswered':
        this.#addresses.take(input);
        break;
      case 'socketsRead':
      case 'serviceProbed':
      case 'serviceReloaded':
        this.#probes.take(input);
        break;
      case 'guardsInherited':
        this.#leases.inherited();
        break;
      case 'leasesGuarded':
        this.#leases.take(input);
        break;
      case 'arbiters':
        this.#work.push({ for: 'keys', input });
        break;
      case 'fileChanged':
        this.#work.push({ for: 'network', input });
        break;
      case 'collected':
        this.#requests.collected(input);
        break;
      case 'scheduled':
        if (!this.#operations.scheduled(input)) this.#work.push({ for: 'crm', input });
        break;
      case 'predicted':
        this.#supervisor.predicted(input.cib);
        break;
      case 'request':
        this.#requests.take(input.requestId, input.request);
        break;
      case 'shutDown':
        this.#work.push({ for: 'crm', input });
        break;
      default:
        unreachable(input);
    }
  }

  #routeInputs(now: Instant): void {
    for (let work = this.#work.shift(); work !== undefined; work = this.#work.shift()) {
      switch (work.for) {
        case 'messaging':
          this.#messagingRouter.step(work.input, work.view);
          break;
        case 'crm':
          for (const effect of this.#crm.step(work.input, now)) {
            this.#start.ports.observe?.({ part: 'crm', effect });
            this.startedConfigurations.see(effect, this.self, this.cib.configuration);
            if (work.unconfirmedAt !== undefined && effect.type === 'answer' && effect.answer.ok)
              this.#persistence.unconfirmed.hold(effect, work.unconfirmedAt);
            else this.#crmRouter.take(effect);
          }
          if (work.input.type === 'delivered') this.#persistence.delivered(work.input.position);
          break;
        case 'lrm':
          for (const effect of this.#lrm.step(work.input, now)) {
            this.#start.ports.observe?.({ part: 'lrm', effect });
            routeLrmEffect(effect, this.#context);
          }
          break;
        case 'stonith':
          for (const effect of this.#fencer.step(work.input, now)) {
            this.#start.ports.observe?.({ part: 'stonith', effect });
            this.#fencerRouter.take(effect);
          }
          break;
        case 'alerts':
          for (const effect of this.#alerts.step(work.input, now)) routeAlertsEffect(effect, this.#context);
          break;
        case 'links':
          for (const effect of this.#links.step(work.input, now)) routeLinksEffect(effect, this.#context);
          break;
        case 'keys':
          for (const effect of this.#keys.step(work.input)) this.#settings.fromKeys(effect);
          break;
        case 'network':
          for (const effect of this.#network.step(work.input, now)) this.#settings.fromNetwork(effect);
          break;
        case 'locks':
          if (work.input === undefined) this.#locks.factsChanged();
          else this.#locks.step(work.input);
          break;
        case 'connections':
          this.#connections.delivered(work.input.from, work.input.message);
          break;
        default:
          unreachable(work);
      }
    }
  }

  /** Passes an answer to the client, unless a part of this node made the request or wants to repeat it. */
  #answered(effect: Extract<NodeEffect, { type: 'answer' }>): void {
    const { requestId, answer } = effect;
    if (requestId === supervisorId) return;
    if (requestId === addressRouterId) return this.#addresses.answered(answer.ok);
    if (requestId === probeRouterId) return this.#probes.answered();
    if (requestId === brokenLinksId) return this.#brokenLinks.answered();
    if (requestId === standbyRollbackId) return this.#standbyRollback.answered(answer.ok);
    if (requestId === copiesConversionId) return this.#copiesConversion.answered();
    if (requestId === leaseRouterId) return this.#leases.answered();
    if (this.#requests.barrierEnded(requestId, answer) || this.#operations.answered(requestId, answer)) return;
    const final = this.#gate.answered(requestId, answer);
    if (final !== undefined) this.#effects.push({ ...effect, answer: final });
  }

  #processEnded(input: ProcessEnded): void {
    const owner = this.#processes.get(input.id);
    this.#processes.delete(input.id);
    if (owner === 'admission') this.#gate.processEnded(input);
    else if (owner !== undefined) this.#work.push({ for: owner, input });
  }

  // ---- shutdown ----

  #stop(exitCode: number, reason: string, isKnown: boolean): void {
    const leavesServices = !this.isEmpty && this.#cleanDepartures.isWatchdogReliedOn(this.#crm.cib);
    const needsWatchdog = leavesServices && !(isKnown && this.mayFeedWatchdog);
    for (const effect of this.#alerts.step({ type: 'stopping' }, this.#lastStep))
      routeAlertsEffect(effect, this.#context);
    this.#hasStopped = true;
    this.#work = [];
    this.#effects.push({ type: 'stop', exitCode, reason, needsWatchdog });
  }

  #name(id: number): string {
    return this.nodeName(id) ?? `#${id}`;
  }
}

export const createNode = (start: NodeStart): ClusterNode => new ClusterNode(start);

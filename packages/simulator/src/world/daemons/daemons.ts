/**
 * Manages the daemons on all machines: starts them from their disks, wakes them, delivers their inputs, and executes
 * their effects in the simulated world.
 */
import { predict } from '@systole/diagnostics/decision/stranded-services';
import { type FileSettings, numberedLinks } from '@systole/api';
import type { Cib } from '@systole/cib';
import type { Answer, ScheduleOutcome } from '@systole/crm';
import {
  firstCibRecord,
  type KnownAtStart,
  MemberNote,
  type NodeConfiguration,
  type NodeEffect,
  type NodeInput,
  type NodeRequest,
  type NodeStart,
  noteAfterMs,
} from '@systole/node';
import { type Epoch, epoch, seededRandom, type StartProcess } from '@systole/kernel';
import { canWait, type KeyRing, type Seal } from '@systole/messaging';
import { targetOf } from '@systole/stonith';
import { operationIn } from '../services/agents.ts';
import type { Replicas } from '../services/replicas.ts';
import type { Hints } from '../services/hints.ts';
import type { LockKernels } from '../locks/lock-kernels.ts';
import { eventsIn, isAlertMessage } from '../services/alert-messages.ts';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { installed } from '../../configuration/node-configuration.ts';
import { machineName } from '../machines/machine-names.ts';
import { promotionScore } from '../services/promotion-scores.ts';
import { between, draw } from '../../determinism/random-choices.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { type DaemonHost, DaemonRun, type MakeNode } from './daemon-run.ts';
import type { LeaseGuards } from './lease-guards.ts';
import type { RemoteExecutors } from './remote-executors.ts';
import { MembershipSaves } from './membership-saves.ts';
import { frozen } from './frozen.ts';
import { addressOn, ConfigurationFile, fileOf, revisionOf } from '../machines/configuration-file.ts';
import type { Machine } from '../machines/machine.ts';
import type { CorosyncNetwork } from '../network/corosync.ts';
import { type Address, arbiterAddress, type Datagram, hostOf, type Network, numberOf } from '../network/network.ts';
import type { ClientConnections } from '../network/client-connections.ts';
import type { ServiceNetwork } from '../network/service-network.ts';
import type { ServicePorts } from '../network/service-ports.ts';
import type { FenceDisks } from '../fencing/fence-disks.ts';
import type { Client, QuorumDevice } from '../quorum-device/quorum-device.ts';
import { type ResetMode, SelfFencing } from '../fencing/self-fencing.ts';

/** A running daemon. */
export interface Running {
  readonly number: number;
  readonly daemon: DaemonRun;
  readonly file: ConfigurationFile;
  /** Connects or disconnects the quorum device, as these settings require. */
  readonly followQuorum: (quorum: NodeConfiguration['quorum']) => void;
  readonly selfFencing: SelfFencing;
  wakeAt: number;
  /** The latest CIB that it reported. */
  cib: Cib | undefined;
  quorum: 'held' | 'uncertain' | 'lost';
  /** The DC that it last reported. */
  dc: string | undefined;
  scheduled: number;
  isLeaving: boolean;
  /** The resources for which it wants a hint when one of their processes exits. */
  readonly watched: Set<string>;
}

export interface DaemonsParts {
  readonly seed: number;
  readonly seal: Seal;
  readonly events: EventQueue;
  readonly network: Network;
  /** Set if clients use a floating address. */
  readonly serviceNetwork: ServiceNetwork | undefined;
  readonly connections: ClientConnections | undefined;
  readonly ports: ServicePorts;
  readonly makeNode: MakeNode;
  readonly schedule: (cib: Cib, at: Epoch) => ScheduleOutcome;
  readonly configurationOf: (machine: Machine, file: FileSettings) => NodeConfiguration;
  /** Set if the cluster has a quorum device. */
  readonly device: QuorumDevice | undefined;
  readonly hints: Hints;
  readonly leases: LeaseGuards;
  readonly replicas: Replicas;
  readonly remotes: () => RemoteExecutors;
  readonly see: (event: WorldEvent) => void;
  /** Set if Corosync carries the datagrams. */
  readonly corosync: CorosyncNetwork | undefined;
  /** Set if the machines share a cluster file system. */
  readonly locks: LockKernels | undefined;
  /** Set if the machines are fenced through shared disks. */
  readonly fenceDisks: FenceDisks | undefined;
  /** Called when a node, or a watcher of its fencing disks, resets or powers off its own machine. */
  readonly powerDown: (id: number, how: ResetMode, why: string) => void;
}

/**
 * The range of delays before a daemon is restarted: by the init system after a crash, or by an operator after a
 * graceful stop.
 */
const RESTART_MIN_MS = 1000;
const RESTART_MAX_MS = 3000;

export class Daemons {
  readonly #parts: DaemonsParts;
  readonly #notes = new Map<number, MemberNote>();
  readonly #running = new Map<number, Running>();
  /** The addresses on which each machine's last daemon has listened, by link. */
  readonly #addresses = new Map<number, ReadonlyMap<number, Address>>();
  readonly #bootOfLastDaemon = new Map<number, number>();
  readonly #requests = new Map<string, (answer: Answer) => void>();
  /** How long each machine's daemon stays down after a graceful stop. */
  readonly #downMs = new Map<number, number>();
  /** Daemons that are checking their fencing disks before they join. */
  readonly #preparing = new Map<number, SelfFencing>();
  /** Machines whose last daemon stopped gracefully, and has disarmed the watchdog or is doing so. */
  readonly #disarmed = new Map<number, SelfFencing>();
  /** Incremented by `cancelDowntimes`, which cancels the restarts scheduled before it. */
  #calls = 0;
  #started = 0;
  #requestNumber = 0;

  constructor(parts: DaemonsParts) {
    this.#parts = parts;
  }

  of(machine: number): Running | undefined {
    return this.#running.get(machine);
  }

  /** Whether the machine's watchdog is being fed or has been disarmed. */
  keepsWatchdogQuiet(machine: number): boolean {
    const isUnarmed = this.#disarmed.has(machine) || this.#preparing.get(machine)?.hasBooted === true;
    return isUnarmed || this.#running.get(machine)?.selfFencing.feeds() === true;
  }

  /** The machine of a node that has quorum and considers itself the DC. */
  get dc(): number | undefined {
    return this.all.find(([machine, { quorum, dc }]) => quorum === 'held' && dc === machineName(machine))?.[0];
  }

  get all(): readonly (readonly [machine: number, Running])[] {
    return [...this.#running];
  }

  // --- start and stop ---

  begin(machine: Machine): void {
    if (machine.power !== 'on' || this.#running.has(machine.id) || this.#preparing.has(machine.id)) return;
    this.#disarmed.get(machine.id)?.stop();
    const { events, fenceDisks, powerDown } = this.#parts;
    const selfFencing = new SelfFencing({
      machine,
      events,
      disks: fenceDisks,
      hasBooted: this.#hasRebooted(machine),
      resetMachine: (how, why) => powerDown(machine.id, how, why),
      leave: () => this.leave(machine, RESTART_MAX_MS),
    });
    this.#preparing.set(machine.id, selfFencing);
    selfFencing.prepare(() => {
      this.#preparing.delete(machine.id);
      this.#start(machine, selfFencing);
    });
  }

  #start(machine: Machine, selfFencing: SelfFencing): void {
    const { makeNode, see, configurationOf } = this.#parts;
    const number = (this.#started += 1);
    this.#openSockets(machine);
    see({ type: 'daemonStarted', machine: machine.id, daemon: number });
    let early: (() => void)[] | undefined = [];
    const isRunning = (): boolean => this.#running.get(machine.id)?.number === number;
    const membership = new MembershipSaves(machine, this.#parts.events, isRunning);
    const host: DaemonHost = {
      now: () => machine.monotonic(),
      wall: () => machine.wall(),
      wake: (at) => {
        const self = this.#running.get(machine.id);
        if (self?.number === number) this.#wake(machine, self, at);
        else early?.push(() => host.wake(at));
      },
      execute: (effect) => this.#execute(machine, number, effect),
      saveMembership: ({ record }, done) => membership.save(record, done),
      failed: (error) => {
        see({ type: 'threw', machine: machine.id, daemon: number, error });
        this.end(machine, 'threw');
        this.#beginAgain(machine, 2000);
      },
    };
    let daemon: DaemonRun;
    const start = this.#startOf(machine, number);
    const { device } = this.#parts;
    try {
      daemon = new DaemonRun(makeNode, start, host, (seen) => {
        const self = this.#running.get(machine.id);
        if (self?.number === number && seen.part === 'messaging' && seen.effect.type === 'quorum')
          self.quorum = seen.effect.state.state;
        if (self?.number === number && seen.part === 'crm' && seen.effect.type === 'integrated')
          self.dc = seen.effect.dc;
        see({ type: 'seen', machine: machine.id, daemon: number, seen });
      });
    } catch (error) {
      see({ type: 'threw', machine: machine.id, daemon: number, error });
      return;
    }
    const fresh = { wakeAt: Infinity, cib: undefined, dc: undefined } as const;
    this.#disarmed.delete(machine.id);
    selfFencing.begin(daemon, () => this.#running.get(machine.id)?.quorum === 'held');
    const hear: Client['hear'] = (toInputs) =>
      machine.whenAwake(() => (isRunning() || !this.#running.has(machine.id) ? daemon.hear(toInputs) : undefined));
    const followQuorum: Running['followQuorum'] = (quorum) => {
      if (device === undefined || quorum.device === undefined) daemon.disconnectDevice();
      else daemon.connectDevice(({ incarnation }) => device.connect({ machine, start, incarnation, hear }));
    };
    this.#running.set(machine.id, {
      number,
      daemon,
      file: new ConfigurationFile(machine, (file) => configurationOf(machine, file), isRunning),
      followQuorum,
      selfFencing,
      ...fresh,
      quorum: 'lost',
      scheduled: 0,
      isLeaving: false,
      watched: new Set(),
    });
    if (this.#parts.leases.has(machine)) daemon.give({ type: 'guardsInherited' });
    this.#parts.locks?.daemonStarted(machine);
    this.#parts.serviceNetwork?.daemonStarted(machine.id);
    this.#parts.corosync?.begin({
      machine: machine.id,
      number,
      whenAwake: (run) => machine.whenAwake(run),
      give: (input) => daemon.give(input as NodeInput),
    });
    for (const each of early.splice(0)) each();
    early = undefined;
    followQuorum(start.configuration.quorum);
  }

  end(machine: Machine, why: string): void {
    this.#preparing.get(machine.id)?.stop();
    this.#preparing.delete(machine.id);
    this.#over(machine, why)?.stop();
  }

  /** Removes the daemon. Returns its self-fencing, which is still running. */
  #over(machine: Machine, why: string): SelfFencing | undefined {
    const running = this.#running.get(machine.id);
    if (running === undefined) return undefined;
    running.daemon.isOver = true;
    this.#running.delete(machine.id);
    this.#parts.corosync?.end(machine.id);
    this.#parts.remotes().memberEnded(machine, running.number);
    machine.disk.abandon();
    this.#parts.see({ type: 'daemonEnded', machine: machine.id, daemon: running.number, why });
    return running.selfFencing;
  }

  /** Shuts a daemon down gracefully. An operator restarts it `awayMs` after it has exited, however long that takes. */
  leave(machine: Machine, downMs: number): void {
    this.setDowntime(machine.id, downMs);
    const running = this.#running.get(machine.id);
    if (running === undefined) return;
    running.isLeaving = true;
    const leave = (): void => running.daemon.give({ type: 'shutDown', reason: 'operator' });
    if (this.#parts.locks === undefined) leave();
    else this.#parts.locks.prepareShutdown(machine, leave);
  }

  /** Sets how long the machine's daemon stays down after its next graceful stop. */
  setDowntime(machine: number, downMs: number): void {
    this.#downMs.set(machine, downMs);
  }

  /** Makes daemons that stop from now on restart soon. The caller starts those that are already down. */
  cancelDowntimes(): void {
    this.#downMs.clear();
    this.#calls += 1;
  }

  /** Discards the state that does not survive a reboot. */
  poweredOff(machine: Machine): void {
    this.#parts.leases.replace(machine, []);
    this.#parts.locks?.poweredOff(machine);
    this.#parts.corosync?.poweredOff(machine.id);
  }

  #beginAgain(machine: Machine, afterMs: number): void {
    if (afterMs === Infinity) return;
    const calls = this.#calls;
    this.#parts.events.after(afterMs, () => (calls === this.#calls ? this.begin(machine) : undefined));
  }

  #recover({ id, name, disk }: Machine): KnownAtStart {
    const owner = { cluster: 'simulated', node: name, machine: String(id) };
    const note = new MemberNote((disk.read('memberNote') as string | undefined) ?? '', owner);
    this.#notes.set(id, note);
    const { problems, ...known } = disk.state.recover(note.found);
    const isBelieved = !disk.state.wasSaved(known);
    for (const text of isBelieved ? ['it was silently altered'] : [...problems, ...known.losses])
      this.#parts.see({ type: 'damage', machine: id, text, isBelieved });
    return known;
  }

  #saveCib(machine: Machine, { daemon }: Running, { record, token }: Extract<NodeEffect, { type: 'saveCib' }>): void {
    const note = this.#notes.get(machine.id);
    const writeNote = (text: string | undefined): void => {
      if (text !== undefined && !daemon.isOver) machine.disk.replace('memberNote', text, () => undefined);
    };
    writeNote(note?.beforeSave(record));
    machine.disk.save('cib', record, ({ ok }) =>
      machine.whenAwake(() => {
        if (ok) note?.afterSave(record);
        this.#parts.events.after(noteAfterMs, () => machine.whenAwake(() => writeNote(note?.catchUp())));
        daemon.give({ type: 'saved', token, isOk: ok, ...(ok ? {} : { problem: 'ENOSPC' }) });
      }),
    );
  }

  #hasRebooted(machine: Machine): boolean {
    return this.#bootOfLastDaemon.get(machine.id) !== machine.boots;
  }

  #startOf(machine: Machine, number: number): Omit<NodeStart, 'now'> {
    const { seed, seal, configurationOf } = this.#parts;
    const hasRebooted = this.#hasRebooted(machine);
    this.#bootOfLastDaemon.set(machine.id, machine.boots);
    const { membership, cib, hasLostCib = false, isFromElsewhere = false } = this.#recover(machine);
    if (cib === undefined && !hasLostCib) machine.disk.save('cib', firstCibRecord, () => undefined);
    return {
      configuration: withSavedKeys(
        configurationOf(machine, fileOf(machine)),
        machine.disk.read('keys') as KeyRing | undefined,
      ),
      ports: {
        random: seededRandom(draw(seed, 'node', machine.id, number)),
        seal,
        wallClock: () => epoch(machine.wall()),
        submitDelayMs: () => machine.submitDelayMs,
        firstExisting: (paths) => paths.find((path) => installed.has(path)),
      },
      saved: {
        ...(membership === undefined ? {} : { membership }),
        ...(cib === undefined ? {} : { cib }),
        hasLostCib,
        isFromElsewhere,
        resources: machine.savedResources,
        survivors: machine.processes.filter((id) => id.startsWith('lrm/') || targetOf(id) !== undefined),
        hasRebooted,
        boot: `${machine.id}/${machine.boots}`,
        settingsRevision: revisionOf(machine),
        ...(this.#parts.locks === undefined ? {} : { locks: this.#parts.locks.saved(machine) }),
      },
    };
  }

  #wake(machine: Machine, running: Running, at: number): void {
    const { events, seed } = this.#parts;
    const lag = machine.lagMs === 0 ? 0 : between(0, machine.lagMs, seed, 'lag', machine.id, events.now);
    const time = Math.max(events.now, machine.trueTime(at)) + lag;
    if (time >= running.wakeAt) return;
    running.wakeAt = time;
    events.at(time, () => {
      if (running.wakeAt !== time || running.daemon.isOver) return;
      machine.whenAwake(() => {
        if (running.wakeAt !== time || running.daemon.isOver) return;
        running.wakeAt = Infinity;
        running.daemon.turn();
      });
    });
  }

  // --- inputs ---

  arrived(to: Machine, { from, link, via, bytes }: Datagram): void {
    if (to.power !== 'on') return;
    if (from === arbiterAddress) {
      to.whenAwake(() => this.#running.get(to.id)?.daemon.arbiterDatagram(bytes));
      return;
    }
    const daemon = this.#running.get(to.id)?.daemon;
    const datagram = { type: 'datagram', link, via, from: this.#addressOf(from, link), bytes } as const;
    // Not every system can leave non-urgent datagrams in the kernel.
    const canKeep = draw(this.#parts.seed, 'kernel', to.id) % 4 !== 0;
    if (canKeep && canWait(bytes)) daemon?.keep(datagram);
    else daemon?.give(datagram);
  }

  /** Sends a request to a running node. The response may never arrive. */
  ask(machine: number, request: NodeRequest, answered: (answer: Answer) => void): void {
    const running = this.#running.get(machine);
    if (running === undefined) return;
    const requestId = `r${(this.#requestNumber += 1)}`;
    this.#requests.set(requestId, answered);
    running.daemon.give({ type: 'request', requestId, request });
  }

  /** A service has exited, for any reason. The machine's kernel may send a hint. */
  serviceEnded(machine: Machine, instance: string): void {
    const running = this.#running.get(machine.id);
    if (running === undefined || !running.watched.has(instance)) return;
    const afterMs = this.#parts.hints.afterEndMs(machine.id);
    if (afterMs !== undefined) this.#hint(machine, running.number, instance, afterMs);
  }

  #hint(machine: Machine, number: number, resource: string, afterMs: number): void {
    this.#parts.events.after(afterMs, () =>
      machine.whenAwake(() => {
        const running = this.#running.get(machine.id);
        if (running?.number === number) running.daemon.give({ type: 'hint', resource, what: 'its process ended' });
      }),
    );
  }

  // --- effects ---

  #execute(machine: Machine, number: number, effect: Exclude<NodeEffect, { type: 'saveMembership' }>): void {
    const running = this.#running.get(machine.id);
    if (running?.number !== number) return;
    const { daemon } = running;
    const { network, see, powerDown } = this.#parts;
    switch (effect.type) {
      case 'transmit': {
        const { corosync, serviceNetwork } = this.#parts;
        if (serviceNetwork?.has(machine.id, 'dropsOutgoing') === true)
          daemon.give({ type: 'sendFailed', link: effect.link, code: 'EPERM' });
        else if (corosync !== undefined) corosync.send(machine.id, effect);
        else if (effect.to === 'multicast') network.multicast(machine.id, effect.link, effect.bytes);
        else this.#unicast(machine, effect.link, effect.to, effect.bytes);
        break;
      }
      case 'saveCib':
        this.#saveCib(machine, running, effect);
        break;
      case 'saveKeys':
        machine.disk.replace('keys', effect.ring, ({ ok }) =>
          machine.whenAwake(() => {
            daemon.give({ type: 'saved', token: effect.token, isOk: ok });
            if (ok) daemon.useKeys(effect.ring.keys);
          }),
        );
        break;
      case 'changeFile':
        this.#changeFile(machine, running, effect);
        break;
      case 'saveResource':
        machine.saveResource(effect.resource, effect.saved);
        break;
      case 'startProcess':
        this.#startProcess(machine, number, effect);
        break;
      case 'dialRemote':
        this.#parts.remotes().dial(machine, number, effect);
        break;
      case 'sendRemote':
        this.#parts.remotes().send(machine.id, number, effect.link, effect.message);
        break;
      case 'closeRemote':
        this.#parts.remotes().close(machine.id, number, effect.link);
        break;
      case 'remoteAsks':
        this.ask(machine.id, effect.call as NodeRequest, (answer) =>
          daemon.give({ type: 'said', node: effect.node, id: effect.id, answer }),
        );
        break;
      case 'watchResource': {
        running.watched.add(effect.resource);
        const falseMs = this.#parts.hints.falseAfterMs(machine.id);
        if (falseMs !== undefined) this.#hint(machine, number, effect.resource, falseMs);
        break;
      }
      case 'stopLocks':
      case 'startLocks':
      case 'releaseLocks':
      case 'saveLocks':
      case 'answerFileLock':
      case 'saveFileLocks':
        this.#parts.locks?.execute(machine, effect);
        break;
      case 'watchAddresses':
      case 'addressAction':
      case 'checkService':
      case 'pingGateway':
        this.#parts.serviceNetwork?.execute(machine.id, effect);
        break;
      case 'watchConnections':
      case 'tickleConnections':
        this.#parts.connections?.execute(machine.id, effect, (input) => machine.whenAwake(() => daemon.give(input)));
        break;
      case 'readSockets':
      case 'probeService':
        this.#parts.ports.execute(machine.id, effect, (input) => machine.whenAwake(() => daemon.give(input)));
        break;
      case 'guardLeases':
        this.#parts.leases.replace(machine, effect.guards);
        if (effect.leases !== '') daemon.give({ type: 'leasesGuarded', leases: effect.leases });
        break;
      case 'killProcess':
        machine.kill(effect.id, effect.signal);
        break;
      case 'collect':
        daemon.give({ type: 'collected', id: effect.id, askedBy: effect.askedBy, body: '' });
        break;
      case 'readSecrets':
        daemon.give({ type: 'secretsRead', id: effect.id, outcome: { type: 'read', values: {} } });
        break;
      case 'predict':
        this.#predict(machine, running, effect);
        break;
      case 'schedule':
        this.#schedule(machine, running, effect);
        break;
      case 'answer': {
        const waiting = this.#requests.get(effect.requestId);
        this.#requests.delete(effect.requestId);
        waiting?.(effect.answer);
        break;
      }
      case 'cibChanged': {
        const { cib, isConfiguration } = effect;
        running.cib = cib;
        see({ type: 'cib', machine: machine.id, daemon: number, cib, isConfiguration });
        break;
      }
      case 'stop':
        this.#stopped(machine, number, effect);
        break;
      case 'resetSelf':
        powerDown(machine.id, 'reset', `resets itself: ${effect.reason}`);
        break;
      case 'report':
      case 'rejoinGroup':
      case 'keepInput':
      case 'saveFencing':
        break; // the observer sees these; simulated process groups never drop members, and the seed replaces stored inputs
    }
  }

  /** A datagram to an address at which its machine does not listen is lost. */
  #unicast(from: Machine, link: number, to: Address, bytes: Uint8Array): void {
    const machine = numberOf(to);
    const listening = this.#addresses.get(machine)?.get(link);
    if (listening === undefined || listening.host === to.host)
      this.#parts.network.unicast(from.id, link, machine, bytes);
  }

  #addressOf(machine: number, link: number): Address {
    return this.#addresses.get(machine)?.get(link) ?? hostOf(machine, link);
  }

  #openSockets(machine: Machine): void {
    const links = numberedLinks(fileOf(machine)).map(({ id }) => [id, addressOn(machine, id)] as const);
    this.#addresses.set(machine.id, new Map(links));
  }

  #changeFile(
    machine: Machine,
    { daemon, file, followQuorum }: Running,
    effect: Extract<NodeEffect, { type: 'changeFile' }>,
  ): void {
    const { id, step } = effect;
    file.change(effect, (outcome) => {
      this.#openSockets(machine);
      if (step !== 'check' && outcome.quorum !== undefined) followQuorum(outcome.quorum);
      daemon.give({ type: 'fileChanged', id, step, ...outcome });
    });
  }

  #startProcess(machine: Machine, number: number, effect: StartProcess): void {
    const operation = operationIn(effect);
    if (operation !== undefined) {
      const onNode = effect.environment['OCF_RESKEY_CRM_meta_on_node'];
      const where = onNode === undefined ? {} : { onNode };
      this.#parts.see({ type: 'operation', machine: machine.id, daemon: number, ...where, ...operation });
    }
    machine.start(effect, (ended) => {
      if (ended.type === 'processGone') return this.#running.get(machine.id)?.daemon.give(ended);
      if (isAlertMessage(effect) && ended.outcome.type === 'exited' && ended.outcome.code === 0)
        this.#parts.see({ type: 'alertSent', machine: machine.id, daemon: number, events: eventsIn(effect) });
      const score = promotionScore(this.#parts.replicas, machine, effect, ended);
      if (score !== undefined) this.ask(machine.id, score, () => undefined);
      this.#running.get(machine.id)?.daemon.give(ended);
    });
  }

  #stopped(
    machine: Machine,
    number: number,
    { reason, exitCode, needsWatchdog }: Extract<NodeEffect, { type: 'stop' }>,
  ): void {
    const daemon = this.#running.get(machine.id)?.daemon;
    daemon?.releaseWitness();
    const selfFencing = this.#over(machine, `stopped: ${reason}`);
    const restartMs = between(RESTART_MIN_MS, RESTART_MAX_MS, this.#parts.seed, 'restart', number);
    const downMs = exitCode === 0 ? (this.#downMs.get(machine.id) ?? restartMs) : restartMs;
    const exit = (): void => {
      if (downMs === 0 && daemon?.isReleasing === true) this.#parts.events.after(10, exit);
      else this.#beginAgain(machine, downMs);
    };
    if (selfFencing === undefined || exitCode !== 0 || needsWatchdog) {
      selfFencing?.stop();
      exit();
    } else {
      this.#parts.leases.replace(machine, []);
      this.#disarmed.set(machine.id, selfFencing);
      selfFencing.end(exit);
    }
  }

  /** The delay includes the start of the query process. */
  #predict(machine: Machine, { daemon }: Running, effect: Extract<NodeEffect, { type: 'predict' }>): void {
    const { events, seed } = this.#parts;
    const { query, cib, present } = effect;
    events.after(between(2, 400, seed, 'predict', machine.id, present.now), () =>
      machine.whenAwake(() => {
        if (!daemon.isOver) daemon.give({ type: 'predicted', cib: predict(query, cib, present) });
      }),
    );
  }

  #schedule(machine: Machine, running: Running, effect: Extract<NodeEffect, { type: 'schedule' }>): void {
    const { events, seed, schedule } = this.#parts;
    const { scheduleId, at } = effect;
    const cib = frozen(effect.cib);
    const { daemon } = running;
    running.scheduled = scheduleId;
    events.after(between(2, 40, seed, 'schedule', machine.id, scheduleId), () =>
      machine.whenAwake(() => {
        if (daemon.isOver || running.scheduled !== scheduleId) return;
        daemon.give({ type: 'scheduled', scheduleId, outcome: schedule(cib, at) });
      }),
    );
  }
}

/** Uses the keys saved by the last rotation or, if there was none, the cluster's initial key. */
const withSavedKeys = (configuration: NodeConfiguration, ring: KeyRing | undefined): NodeConfiguration =>
  ring === undefined
    ? configuration
    : {
        ...configuration,
        messaging: { ...configuration.messaging, keys: ring.keys },
        ...(ring.rotation === undefined ? {} : { rotation: ring.rotation }),
      };

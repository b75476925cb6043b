/** A service's replicated volume: its disks, its agents, and a client that writes to the service and waits for each acknowledgement. */
import { type Cib, soleCopyOf, volumeRecordKey, volumesOf } from '@systole/cib';
import type { StartProcess } from '@systole/kernel';
import { exitCode } from '@systole/ra';
import { firstVolume } from '../../configuration/volume-configuration.ts';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between } from '../../determinism/random-choices.ts';
import type { VolumeRollback } from '../../plan/fault.ts';
import type { VolumeStart } from '../../plan/settings.ts';
import { volumeIds } from '../../plan/volumes.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { accessCopies } from '../daemons/copies-route.ts';
import type { Daemons } from '../daemons/daemons.ts';
import { ask, type Procedure, runOn, sleep } from '../daemons/procedure.ts';
import type { Machine, Program } from '../machines/machine.ts';
import type { MachineControl } from '../machines/machine-control.ts';
import { machineName } from '../machines/machine-names.ts';
import { definitionIn } from '../services/definitions.ts';
import type { Services } from '../services/services.ts';
import { type BackingDisk, blankDisk, diskWith, intactUpTo } from './backing-disk.ts';
import { Drbd, type Handler } from './drbd.ts';
import { VolumeAgent } from './volume-agent.ts';
import type { VolumeRules } from './volume-rules.ts';

export interface VolumeParts {
  readonly seed: number;
  readonly start: VolumeStart;
  /** The primitive that writes. */
  readonly server: string;
  readonly rules: VolumeRules;
  readonly isTwoNodeMode: boolean;
  readonly events: EventQueue;
  readonly services: Services;
  readonly daemons: Daemons;
  readonly machines: () => MachineControl;
  readonly isOpen: (from: number, to: number) => boolean;
  readonly see: (event: WorldEvent) => void;
}

/** The node that has the service's data at first. */
const sourceMachine = 1;

const TICK_MS = 100;

export class Volumes {
  readonly #parts: VolumeParts;
  readonly #drbd: Drbd;
  readonly #agents = new Map<number, VolumeAgent>();
  /** By the ID of their copy. */
  readonly disks = new Map<string, BackingDisk>();
  readonly #failedDisks = new Set<BackingDisk>();
  /** The disk that each machine has attached last. */
  readonly #lastAttached = new Map<number, BackingDisk>();
  readonly #savedLogs = new Map<number, number[]>();
  /** The last write in the service's own directory on the source node. */
  directory = 0;
  /** The machines on which an empty mount point has taken that directory's place. */
  readonly mountPoints = new Set<number>();
  #isHealed = false;
  #linkDownUntil = 0;
  #lastWrite = 0;
  #draws = 0;

  constructor(parts: VolumeParts) {
    this.#parts = parts;
    const { events, isOpen, see } = parts;
    const isAwake = (id: number): boolean => parts.machines().isOn(id) && !parts.machines().get(id).isPaused;
    this.#drbd = new Drbd({
      now: () => events.now,
      between: (min, max) => this.#between(min, max),
      isAwake,
      isLinkUp: (a, b) => events.now >= this.#linkDownUntil && isAwake(a) && isAwake(b) && isOpen(a, b) && isOpen(b, a),
      callHandler: (id, name, done) => this.#callHandler(parts.machines().get(id), name, done),
      log: (machine, text) => see({ type: 'drbd', machine, text }),
    });
    if (parts.start === 'replicated')
      for (const [index, { id }] of firstVolume.copies.entries()) {
        this.disks.set(id, index + 1 === sourceMachine ? diskWith(0) : blankDisk());
        this.mountPoints.add(index + 1);
      }
    events.after(TICK_MS, () => this.#tick());
  }

  // --- faults ---

  cutLink(forMs: number): void {
    this.#linkDownUntil = Math.max(this.#linkDownUntil, this.#parts.events.now + forMs);
  }

  /** The attached disk stops working, as after the loss of its path. It keeps its content. */
  failDisk(machine: number, forMs: number): void {
    const device = this.#drbd.on(machine);
    if (device?.backing === undefined) return;
    this.#hide(device.backing, forMs);
    this.#drbd.detach(device);
  }

  hangDisk(machine: number, forMs: number): void {
    const [device, { now }] = [this.#drbd.on(machine), this.#parts.events];
    if (device !== undefined) device.stall = { from: now, until: now + forMs };
  }

  /** The machine reboots without its disk, which appears later. */
  bootWithoutDisk(machine: number, forMs: number): void {
    const disk = this.#lastAttached.get(machine);
    if (disk !== undefined) this.#hide(disk, forMs);
    this.#parts.machines().reset(machine, 'its disk was unplugged');
  }

  /** Takes a snapshot of the disk now, and restores it later. The only current copy is spared, because nothing could bring it back. */
  rollBack({ node: machine, afterMs, during, forMs }: VolumeRollback): void {
    const { events, machines, see } = this.#parts;
    const disk = this.#lastAttached.get(machine);
    if (disk === undefined) return;
    const snapshot = { ...disk, hasCrashed: disk.hasCrashed || this.#drbd.on(machine)?.role === 'Primary' };
    events.after(afterMs, () => {
      if (this.#isHealed || !this.#isRedundant(machine)) return;
      if (during === 'power cut') machines().losePower(machine, forMs);
      else this.failDisk(machine, forMs);
      Object.assign(disk, snapshot, { hadWrite: Math.max(disk.hadWrite, intactUpTo(disk)) });
      see({ type: 'drbd', machine, text: `the disk is rolled back from write ${disk.hadWrite} to ${disk.lastWrite}` });
    });
  }

  /** Whether the peer's copy has every write, and no member has recorded the opposite. */
  #isRedundant(machine: number): boolean {
    const { daemons, machines } = this.#parts;
    const other = this.#lastAttached.get(3 - machine);
    const isRecorded = machines().all.some(({ id }) => {
      const cib = daemons.of(id)?.cib;
      return cib !== undefined && soleCopyOf(cib, volumeIds)?.node === machineName(machine);
    });
    const isSole = isRecorded || this.#lastAttached.get(machine)?.isPeerOutdated === true;
    return !isSole && other?.state === 'Consistent' && intactUpTo(other) === this.#lastWrite;
  }

  #hide(disk: BackingDisk, forMs: number): void {
    this.#failedDisks.add(disk);
    this.#parts.events.after(forMs, () => this.#failedDisks.delete(disk));
  }

  poweredOff(machine: number): void {
    this.#drbd.powerOff(machine);
    this.#agents.delete(machine);
  }

  heal(): void {
    this.#isHealed = true;
    this.#linkDownUntil = 0;
    this.#failedDisks.clear();
  }

  // --- queries ---

  /** Until the first synchronization has finished, that is the source node. */
  hasOnlyCopy(machine: number): boolean {
    if (machine > firstVolume.copies.length || this.#isRedundant(machine)) return false;
    return machine === sourceMachine || this.#isRedundant(3 - machine);
  }

  isInUse(disk: BackingDisk | undefined, machine: number): boolean {
    return disk !== undefined && this.#drbd.on(machine)?.backing === disk;
  }

  /** Describes what keeps the service from having all its data, on two current copies if it has a volume. */
  missing(cib: Cib): string | undefined {
    const { configuration } = cib;
    const [volume] = volumesOf(configuration);
    const isConfigured = configuration.resources.some(({ id }) => id === volumeIds.name);
    if (isConfigured && this.#parts.services.where(this.#parts.server).length === 0)
      return `${volumeIds.name} is not running`;
    if (volume === undefined) {
      if (this.mountPoints.size > 0) return 'there is no volume, but a directory has not been put back';
      return this.directory === this.#lastWrite ? undefined : `the directory lacks write ${this.#lastWrite}`;
    }
    for (const [index, { node, id }] of volume.copies.entries()) {
      const { disk, replication, backing } = this.#drbd.on(index + 1) ?? {};
      if (disk !== 'UpToDate' || replication !== 'Established')
        return `the copy on ${node} is ${disk ?? 'down'} (${replication})`;
      if (backing !== this.disks.get(id)) return `${node} uses another disk than the configured one`;
      const intact = backing === undefined ? 0 : intactUpTo(backing);
      if (intact !== this.#lastWrite) return `the copy on ${node} lacks write ${intact + 1}`;
    }
    const holder = soleCopyOf(cib, volume)?.node;
    return holder && `${holder} is still recorded as having the only current copy`;
  }

  // --- the client ---

  #tick(): void {
    const { events, services, machines } = this.#parts;
    events.after(TICK_MS, () => this.#tick());
    this.#drbd.tick();
    for (const { machine, service } of services.where(this.#parts.server))
      if (service.state === 'started' && !machines().get(machine).isPaused) this.#write(machine);
  }

  /** Until the service has a volume, the client uses it only where its data is. */
  #write(machine: number): void {
    const device = this.#drbd.on(machine);
    const isLocal = machine === sourceMachine && !this.mountPoints.has(machine);
    const found = isLocal ? this.directory : device && this.#drbd.read(device);
    if (found === undefined) return;
    const number = (this.#lastWrite += 1);
    if (isLocal) this.directory = number;
    else if (device !== undefined) this.#drbd.write(device, number);
    const rivals = this.#drbd.writers.filter((other) => other !== machine);
    const isAlone = !isLocal && device?.connection !== 'Connected';
    this.#parts.see({ type: 'written', machine, number, found, rivals, isAlone });
  }

  // --- agents ---

  program(machine: Machine, { argv, environment }: StartProcess): Program {
    const agent = this.#agentOn(machine.id);
    const copies = environment['OCF_RESKEY_copies']?.split(' ').map((copy) => copy.split(','));
    agent.copyId = copies?.find(([node]) => node === machine.name)?.[2] ?? '';
    agent.isStrict = environment['OCF_RESKEY_strict'] === 'true';
    const steps = this.#operation(machine.id, { argv, environment });
    return {
      ignoresTerm: false,
      interrupt: () => void steps.return(exitCode.generic),
      run: ({ isOver, exit }) => runOn(machine, steps, isOver, (code) => exit(code, '', agent.reasonFor(code))),
    };
  }

  *#operation(machine: number, process: Pick<StartProcess, 'argv' | 'environment'>): Procedure<number> {
    const [definition, operation = ''] = [definitionIn(process), process.argv[1]];
    const { services, events } = this.#parts;
    const agent = this.#agentOn(machine);
    const set = (state: Parameters<Services['set']>[2], why: string): void =>
      services.set(machine, definition, state, why);
    yield* sleep(events, this.#between(5, 100));
    if (services.on(machine, definition) === undefined && operation !== 'start')
      return operation === 'stop' || operation === 'validate-all' ? exitCode.ok : exitCode.notRunning;
    switch (operation) {
      case 'start':
        if (services.on(machine, definition) !== undefined) return exitCode.ok;
        set('starting', 'start begins');
        yield* agent.start();
        set('started', 'started');
        break;
      case 'promote': {
        set('promoting', 'promote begins');
        const isPromoted = yield* agent.promote(
          process.environment['OCF_RESKEY_CRM_meta_lease_expired_on']?.split(' ') ?? [],
        );
        set(isPromoted ? 'promoted' : 'started', isPromoted ? 'promoted' : 'promote refused');
        return isPromoted ? exitCode.ok : exitCode.generic;
      }
      case 'demote':
        if (this.#drbd.on(machine)?.role === 'Primary') set('demoting', 'demote begins');
        if (!(yield* agent.demote())) return exitCode.generic;
        set('started', 'demoted');
        break;
      case 'stop':
        set('stopping', 'stop begins');
        if (!(yield* agent.stop())) return exitCode.generic;
        set('stopped', 'stopped');
        break;
      case 'monitor':
        return yield* agent.monitor();
      case 'reload-agent':
        yield* agent.converge();
        break;
    }
    return exitCode.ok;
  }

  #callHandler(machine: Machine, name: Handler, done: (isOk: boolean) => void): void {
    const agent = this.#agentOn(machine.id);
    const steps =
      name === 'fence-peer'
        ? agent.fencePeer()
        : name === 'before-resync-source'
          ? agent.beforeResyncSource()
          : agent.beforeResyncTarget();
    runOn(
      machine,
      steps,
      () => this.#agents.get(machine.id) !== agent,
      (isOk) => {
        this.#parts.see({ type: 'drbd', machine: machine.id, text: `${name} ${isOk ? 'succeeded' : 'failed'}` });
        done(isOk);
      },
    );
  }

  #agentOn(machine: number): VolumeAgent {
    const { events, daemons, rules, machines, see } = this.#parts;
    const savedLogs = this.#savedLogs.get(machine) ?? [];
    this.#savedLogs.set(machine, savedLogs);
    const agent: VolumeAgent =
      this.#agents.get(machine) ??
      new VolumeAgent({
        machine,
        node: machineName(machine),
        peer: machineName(3 - machine),
        drbd: this.#drbd,
        rules,
        now: () => events.now,
        sleep: (minMs, maxMs = minMs) => sleep(events, this.#between(minMs, maxMs)),
        cib: () => daemons.of(machine)?.cib,
        ask: (request) => ask(events, daemons, machine, request),
        copies: (replace) =>
          accessCopies(this.#parts, machine, {
            resource: volumeRecordKey(volumeIds.name),
            ...(replace && { replace }),
          }),
        findDisk: (id) => this.#findDisk(machine, id),
        savedLogs,
        startBackground: (steps) =>
          runOn(
            machines().get(machine),
            steps,
            () => this.#agents.get(machine) !== agent,
            () => undefined,
          ),
        reportedInSync: (disk) => see({ type: 'copyInSync', machine, has: intactUpTo(disk), had: disk.hadWrite }),
      });
    this.#agents.set(machine, agent);
    return agent;
  }

  #findDisk(machine: number, id: string): BackingDisk | undefined {
    const disk = this.disks.get(id);
    if (disk === undefined || this.#failedDisks.has(disk)) return undefined;
    this.#lastAttached.set(machine, disk);
    return disk;
  }

  #between(min: number, max: number): number {
    return between(min, max, this.#parts.seed, 'volume', (this.#draws += 1));
  }
}

/** The metadata of the agent. */
export const volumeDescription = `<resource-agent name="volume"><version>1.1</version>
<parameters>${['name', 'directories', 'size', 'minor', 'port', 'secret', 'copies', 'encrypt', 'strict']
  .map(
    (name) =>
      `<parameter name="${name}" reloadable="${Number(name === 'copies')}"><content type="string"/></parameter>`,
  )
  .join('')}</parameters>
<actions>${['start', 'stop', 'monitor', 'promote', 'demote', 'reload-agent', 'meta-data', 'validate-all']
  .map((name) => `<action name="${name}" timeout="20s"/>`)
  .join('')}</actions></resource-agent>`;

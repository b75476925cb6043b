/** `service set --data` and `service replace-disk`: runs the shipped procedures, whose tasks act on the model of the disks. */
import { type Cib, type Configuration, diff, type Volume, volumesOf } from '@systole/cib';
import { cancel } from '@systole/procedures/cancel';
import { drive } from '@systole/procedures/driven-command';
import type { LocalCopy, VolumeTask } from '@systole/procedures/task';
import type { CopyReplacement } from '@systole/services/steps/volume-replacement';
import type { VolumeSetup } from '@systole/services/steps/volume-setup';
import { firstVolume, volumePrimitive, withStatements, withVolume } from '../configuration/volume-configuration.ts';
import type { VolumeCommand } from '../plan/operator-command.ts';
import { type Procedure, runProcedure, sleep } from '../world/daemons/procedure.ts';
import type { Machine } from '../world/machines/machine.ts';
import { blankDisk, diskWith, intactUpTo } from '../world/volumes/backing-disk.ts';
import type { Volumes } from '../world/volumes/volumes.ts';
import { Terminal, type TerminalParts } from './terminal.ts';

const TASK_MS = 1000;
const TIMEOUT_MS = 40_000;
const PIN = 'wiki-data-in-progress';
const files = { suffix: '.original', units: [], parents: [], outside: [] };

const changeTo = (cib: Cib, configuration: Configuration) => diff(cib, { ...cib, configuration });

const withPin = (configuration: Configuration, node: string): Configuration =>
  withStatements(configuration, [`location ${PIN} ${firstVolume.clone} rule $role=Promoted -inf: #uname ne ${node}`]);

function setupOf(cib: Cib): VolumeSetup | undefined {
  const { name, clone, primitive, copies } = firstVolume;
  const [source, peer] = copies;
  if (source === undefined || peer === undefined || volumesOf(cib.configuration).length > 0) return undefined;
  const startup = { name, primitives: [name], stableMs: 1000, timeoutMs: TIMEOUT_MS };
  return {
    ...files,
    volume: firstVolume,
    source,
    peer,
    change: changeTo(cib, withPin(withVolume(cib.configuration), source.node)),
    pin: PIN,
    created: [clone, primitive],
    startup: { ...startup, primitives: [primitive, name] },
    endpoints: { name, addresses: [], ports: [] },
    existing: { startup, isStarted: true },
  };
}

function replacementOf(cib: Cib, node: string, id: string): CopyReplacement | undefined {
  const [before] = volumesOf(cib.configuration);
  const [old, keeper] = [true, false].map((isOld) => before?.copies.find((one) => (one.node === node) === isOld));
  if (before === undefined || old === undefined || keeper === undefined) return undefined;
  const copy = { ...old, id };
  const volume: Volume = { ...before, copies: before.copies.map((one) => (one === old ? copy : one)) };
  return {
    ...files,
    volume,
    copy,
    keeper: keeper.node,
    hasMountPoints: true,
    pin: { id: PIN, change: changeTo(cib, withPin(cib.configuration, keeper.node)) },
    change: changeTo(cib, withStatements(cib.configuration, [volumePrimitive(volume)])),
    timeoutMs: TIMEOUT_MS,
  };
}

const idOf = ({ node, parameters }: LocalCopy): string =>
  parameters['copies']
    ?.split(' ')
    .find((copy) => copy.startsWith(`${node},`))
    ?.split(',')[2] ?? '';

export class VolumeCommands {
  readonly #parts: TerminalParts;
  readonly #volumes: Volumes;
  #failingTask: string | undefined;

  constructor(parts: TerminalParts, volumes: Volumes) {
    this.#parts = parts;
    this.#volumes = volumes;
  }

  command({ node, replaces, killedAfter, cancelledAfterMs, failingTask }: VolumeCommand): void {
    const { machines, events } = this.#parts;
    const terminal = new Terminal(this.#parts, node);
    const cib = terminal.seen?.cib;
    const [kind, command, input] =
      replaces === undefined
        ? ['service-replicate', 'service set wiki', cib && setupOf(cib)]
        : [
            'service-replace-copy',
            'service replace-disk wiki',
            cib && replacementOf(cib, machines.get(replaces).name, `copy${events.now}`),
          ];
    if (input === undefined) return;
    this.#failingTask = failingTask;
    const claim = { kind, node: machines.get(node).name, command };
    runProcedure(terminal.command(command, (run) => drive(run, claim, input), { killedAfter }));
    if (cancelledAfterMs !== undefined)
      events.after(cancelledAfterMs, () => this.#cancel((node % machines.all.length) + 1));
  }

  #cancel(machine: number): void {
    const terminal = new Terminal(this.#parts, machine);
    const procedure = terminal.seen?.cib.status.procedure;
    if (procedure !== undefined) runProcedure(terminal.command('cluster cancel', (run) => cancel(run, procedure)));
  }

  /** A task outlives its daemon, but not its machine. It takes effect halfway, so it may be repeated after that. */
  *task(machine: Machine, task: VolumeTask): Procedure<string | undefined> {
    const { boots } = machine;
    yield* sleep(this.#parts.events, TASK_MS / 2);
    const problem = machine.boots === boots && machine.power === 'on' ? this.#perform(machine, task) : undefined;
    yield* sleep(this.#parts.events, TASK_MS / 2);
    return task.name === this.#failingTask ? 'it failed' : problem;
  }

  #perform({ id: machine }: Machine, task: VolumeTask): string | undefined {
    const volumes = this.#volumes;
    if (task.name === 'volume-survey' || task.name === 'volume-guard-units') return undefined;
    if (task.name === 'volume-set-aside') return void volumes.mountPoints.add(machine);
    if (task.name === 'volume-put-back') return void volumes.mountPoints.delete(machine);
    const id = idOf(task.input);
    const disk = volumes.disks.get(id);
    if (volumes.isInUse(disk, machine)) return 'the disk is in use';
    if (task.name === 'volume-initialize') volumes.disks.set(id, disk ?? blankDisk());
    else if (task.name === 'volume-erase') volumes.disks.delete(id);
    else if (disk === undefined) return 'no disk has the copy';
    else if (task.name === 'volume-import') volumes.disks.set(id, diskWith(volumes.directory));
    else if (disk.state === 'Inconsistent') return 'the copy is incomplete';
    else volumes.directory = intactUpTo(disk);
    return undefined;
  }
}

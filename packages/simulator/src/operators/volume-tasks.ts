/** The tasks of a volume's procedures, which act on the model of the disks. */
import type { LocalCopy, VolumeTask } from '@systole/procedures/task';
import type { EventQueue } from '../determinism/event-queue.ts';
import { type Procedure, sleep } from '../world/daemons/procedure.ts';
import type { Machine } from '../world/machines/machine.ts';
import { blankDisk, diskWith, intactUpTo } from '../world/volumes/backing-disk.ts';
import type { Volumes } from '../world/volumes/volumes.ts';

const TASK_MS = 1000;

const idOf = ({ node, parameters }: LocalCopy): string =>
  parameters['copies']
    ?.split(' ')
    .find((copy) => copy.startsWith(`${node},`))
    ?.split(',')[2] ?? '';

export class VolumeTasks {
  readonly #events: EventQueue;
  readonly #volumes: Volumes;
  /** The name of the task that reports a failure. */
  failingTask: string | undefined;

  constructor(events: EventQueue, volumes: Volumes) {
    this.#events = events;
    this.#volumes = volumes;
  }

  /** A task outlives its daemon, but not its machine. It takes effect halfway, so it may be repeated after that. */
  *task(machine: Machine, task: VolumeTask): Procedure<string | undefined> {
    const { boots } = machine;
    yield* sleep(this.#events, TASK_MS / 2);
    const problem = machine.boots === boots && machine.power === 'on' ? this.#perform(machine, task) : undefined;
    yield* sleep(this.#events, TASK_MS / 2);
    return task.name === this.failingTask ? 'it failed' : problem;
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

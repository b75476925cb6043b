/** One cluster node: its power, its pauses, and the supervision of its daemon that systemd would provide. */
import type { Lab } from '../../lab/cluster.ts';
import { type Background, sleep } from '../../lab/command.ts';
import type { Machine } from '../../lab/namespaces.ts';
import { childrenOf, parentOf, processesOfMachine, sendSignal } from '../../lab/processes.ts';
import type { Disks } from './disks.ts';
import { Serial } from './serial.ts';

const RESTART_DELAY_MS = 500;

export interface DaemonExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The signals that the soak had sent to it. */
  readonly received: ReadonlySet<NodeJS.Signals>;
}

export interface NodeObserver {
  log(text: string): void;
  /** Not called when the machine loses power. */
  daemonExited(exit: DaemonExit): void;
}

export class SoakNode {
  readonly name: string;
  readonly machine: Machine;
  readonly disks: Disks;
  readonly #lab: Lab;
  readonly #observer: NodeObserver;
  readonly #serial = new Serial();
  readonly #paused = new Set<number>();
  readonly #wrappers = new Set<number>();
  #pauses = 0;
  #daemon: (Background & { readonly received: Set<NodeJS.Signals> }) | undefined;

  constructor(name: string, lab: Lab, disks: Disks, observer: NodeObserver) {
    this.name = name;
    this.machine = lab.machine(name);
    this.disks = disks;
    this.#lab = lab;
    this.#observer = observer;
  }

  get daemonPid(): number | undefined {
    const wrapper = this.#daemon?.process;
    if (wrapper === undefined || wrapper.exitCode !== null || wrapper.signalCode !== null) return undefined;
    return childrenOf(wrapper.pid)[0];
  }

  /** Boots the machine if it is off, and starts the daemon. */
  powerOn(): Promise<void> {
    return this.#serial.run(async () => {
      if (this.#daemon !== undefined) return;
      this.#observer.log('POWER on');
      if (!this.machine.isOn) await this.disks.device.thawedDuring(() => this.#lab.switchOn(this.name));
      await this.#lab.startDaemon(this.name);
      this.#supervise();
    });
  }

  powerOff(): Promise<void> {
    return this.#serial.run(async () => {
      if (!this.machine.isOn) return;
      this.#observer.log('POWER off');
      this.#daemon = undefined;
      await this.disks.cutPower(this.machine, () => this.#resume());
    });
  }

  /** Resolves when the daemon has exited. It is restarted afterwards. */
  async signalDaemon(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const [daemon, pid] = [this.#daemon, this.daemonPid];
    if (daemon === undefined || pid === undefined) return;
    sendSignal(pid, signal);
    daemon.received.add(signal);
    await daemon.ended;
  }

  /** Stops every process of the machine, as a hypervisor does during a snapshot. */
  async pausedDuring(task: () => Promise<void>): Promise<void> {
    this.#pauses += 1;
    await this.#serial.run(() => this.#pause());
    await task();
    this.#pauses -= 1;
    if (this.#pauses === 0) this.#resume();
  }

  #pause(): void {
    // Repeats, because a process may fork before the signal reaches it.
    while (this.machine.isOn) {
      const running = processesOfMachine(this.machine.pid).filter((pid) => !this.#paused.has(pid));
      if (running.length === 0) return;
      for (const pid of running) {
        sendSignal(pid, 'SIGSTOP');
        this.#paused.add(pid);
        // nsenter stops itself when its child stops, and must be resumed too.
        const parent = parentOf(pid);
        if (parent !== undefined) this.#wrappers.add(parent);
      }
    }
  }

  #resume(): void {
    for (const pid of [...this.#paused, ...this.#wrappers]) sendSignal(pid, 'SIGCONT');
    this.#paused.clear();
    this.#wrappers.clear();
  }

  #supervise(): void {
    const daemon = { ...this.#lab.daemon(this.name), received: new Set<NodeJS.Signals>() };
    this.#daemon = daemon;
    void daemon.ended.then(async ({ code, signal }) => {
      if (this.#daemon !== daemon) return;
      this.#observer.log(`DAEMON exited with ${signal ?? code}`);
      this.#observer.daemonExited({ code, signal, received: daemon.received });
      await sleep(RESTART_DELAY_MS);
      await this.#serial.run(() => {
        if (this.#daemon !== daemon) return;
        this.#lab.restartDaemon(this.name);
        this.#supervise();
      });
    });
  }
}

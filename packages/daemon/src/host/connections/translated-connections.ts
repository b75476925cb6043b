/**
 * Caches the connections with destination NAT, which are expensive to list. They lead either to another machine or container, or to a
 * local socket, so they cannot have changed unless a packet was forwarded or the sockets have changed.
 */
import { type Connection, connectionsMax } from '@systole/node';
import { cpuTimer } from './cpu-timer.ts';
import type { KernelConnections } from './kernel-connections.ts';
import { ScanPace } from './scan-rules.ts';
import { localAddressOf } from './tickle.ts';

export class TranslatedConnections {
  connections: ReadonlySet<Connection> = new Set();
  /** What the last `refresh` spent on listing them. */
  lastCpuMs = 0;
  readonly #kernel: KernelConnections;
  readonly #pace = new ScanPace();
  #activity = '';
  #dueAt = 0;

  constructor(kernel: KernelConnections) {
    this.#kernel = kernel;
  }

  async refresh(addresses: ReadonlySet<string>, socketDigest: number, isUrgent: boolean): Promise<void> {
    this.lastCpuMs = 0;
    if (!isUrgent && performance.now() < this.#dueAt) return;
    const forwarded = this.#kernel.forwardedPackets();
    if (forwarded === undefined) {
      [this.connections, this.#activity] = [new Set(), ''];
      return;
    }
    const activity = [forwarded, socketDigest, ...addresses].join(' ');
    if (activity === this.#activity) return;
    this.#activity = activity;
    const [found, cpuMs] = [new Set<Connection>(), cpuTimer()];
    await this.#kernel.translated((connection) => {
      if (found.size < connectionsMax && addresses.has(localAddressOf(connection))) found.add(connection);
    });
    const hasChanged = found.size !== this.connections.size || !found.isSubsetOf(this.connections);
    this.connections = found;
    this.lastCpuMs = cpuMs();
    this.#dueAt = performance.now() + this.#pace.pauseAfter(this.lastCpuMs, hasChanged);
  }
}

/** Reports the TCP connections of this node's floating addresses to the node, and sends the tickle ACKs that it asks for. */
import type { SendSegments } from '@systole/linux/native/raw-tcp';
import { errorText } from '@systole/linux/system/error-text';
import type { Connection, ConnectionEffect, ConnectionsObserved } from '@systole/node';
import { cpuTimer } from './cpu-timer.ts';
import type { KernelConnections } from './kernel-connections.ts';
import { ScanPace, scanPauseMinMs, Selection, type Sighting } from './scan-rules.ts';
import { clientAddressOf, localAddressOf, tickle } from './tickle.ts';
import { TranslatedConnections } from './translated-connections.ts';

interface WatcherParts {
  readonly kernel: KernelConnections;
  readonly send: SendSegments;
  /** In hexadecimal. */
  readonly addressesOf: (resource: string) => readonly string[];
  readonly give: (input: ConnectionsObserved) => void;
  readonly problem: (text: string) => void;
}

export class ConnectionWatcher {
  readonly #parts: WatcherParts;
  readonly #translated: TranslatedConnections;
  readonly #pace = new ScanPace();
  /** The last scan's result for each watched resource. Replaced when the resources change. */
  #watched = new Map<string, Sighting | undefined>();
  /** The resources that have left this node, and need a last scan. */
  readonly #left = new Set<string>();
  #limit = 0;
  #isScanning = false;
  #timer: NodeJS.Timeout | undefined;
  /** The tasks whose problem has been logged since the resources last changed. */
  readonly #failing = new Set<string>();

  constructor(parts: WatcherParts) {
    this.#parts = parts;
    this.#translated = new TranslatedConnections(parts.kernel);
  }

  do(effect: ConnectionEffect): void {
    if (effect.type === 'tickleConnections') return this.#tickle(effect.resource, effect.connections);
    const before = this.#watched;
    this.#watched = new Map(effect.resources.map((resource) => [resource, before.get(resource)]));
    this.#limit = effect.limit;
    this.#failing.clear();
    for (const resource of before.keys()) if (!this.#watched.has(resource)) this.#left.add(resource);
    if (!this.#isScanning) this.#scanIn(scanPauseMinMs);
  }

  #scanIn(pauseMs: number): void {
    clearTimeout(this.#timer);
    if (this.#watched.size + this.#left.size === 0) return;
    this.#timer = setTimeout(() => void this.#scan(), this.#left.size > 0 ? 0 : pauseMs).unref();
  }

  async #scan(): Promise<void> {
    const { kernel, addressesOf, give } = this.#parts;
    this.#isScanning = true;
    const [watched, cpuMs] = [this.#watched, cpuTimer()];
    const resources = new Set([...watched.keys(), ...this.#left]);
    this.#left.clear();
    const selections = new Map(resources.values().map((id) => [id, new Selection(watched.get(id), this.#limit)]));
    const byAddress = new Map(
      [...selections].flatMap(([resource, selection]) => addressesOf(resource).map((one) => [one, selection] as const)),
    );
    const take = (connection: Connection): void => {
      const address = localAddressOf(connection);
      // A connection within this machine has no client that another node could reach.
      if (address !== clientAddressOf(connection)) byAddress.get(address)?.add(connection);
    };
    const digest = await kernel.sockets(take).catch((error: unknown) => this.#failed('list the TCP sockets', error));
    await this.#translated
      .refresh(new Set(byAddress.keys()), digest ?? 0, resources.size > watched.size)
      .catch((error: unknown) => this.#failed('list the forwarded TCP connections', error));
    for (const connection of this.#translated.connections) take(connection);
    let hasAnyChanged = false;
    for (const [resource, selection] of selections) {
      const { hasChanged, ...sighting } = selection.finish(!watched.has(resource));
      if (watched.has(resource) && this.#watched.has(resource) && !this.#left.has(resource))
        this.#watched.set(resource, sighting);
      if (hasChanged) give({ type: 'connectionsObserved', resource, open: [...sighting.reported] });
      hasAnyChanged ||= hasChanged;
    }
    const pauseMs = this.#pace.pauseAfter(cpuMs() - this.#translated.lastCpuMs, hasAnyChanged);
    this.#isScanning = false;
    this.#scanIn(watched === this.#watched ? pauseMs : scanPauseMinMs);
  }

  #tickle(resource: string, connections: readonly Connection[]): void {
    const byAddress = Map.groupBy(connections, localAddressOf);
    const task = `reset the TCP connections of ${resource}`;
    for (const address of this.#parts.addressesOf(resource)) {
      const segments = byAddress.get(address)?.map(tickle);
      try {
        if (segments !== undefined) this.#parts.send(Buffer.from(address, 'hex'), segments);
      } catch (error) {
        this.#failed(task, error);
      }
    }
  }

  #failed(task: string, error: unknown): void {
    if (!this.#failing.has(task))
      this.#parts.problem(`could not ${task}, so clients may keep waiting after a move: ${errorText(error)}`);
    this.#failing.add(task);
  }
}

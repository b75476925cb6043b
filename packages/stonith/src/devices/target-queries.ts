/**
 * Determines which local devices can fence a target. Devices with a static host list are known immediately. Each of the
 * others is queried by a process, and the result is returned when the last has answered.
 */
import type { Instant } from '@systole/kernel';
import type { Catalog } from './catalog.ts';
import type { FenceAction } from '../contract/fencing-event.ts';
import { type DeviceState, hostCheck, listedTargets, ownTimeoutMs, tries } from './device.ts';
import type { JobResult, Jobs } from './jobs.ts';

export interface TargetQueryRequest {
  readonly id: string;
  readonly target: string;
  readonly action: FenceAction;
  readonly timeoutMs: number;
}

interface TargetQuery extends TargetQueryRequest {
  /** Devices that have not answered yet. */
  readonly waiting: Set<string>;
  readonly capable: Set<string>;
}

/** The result of a query: device ids in configuration order. */
export interface TargetQueryResult extends TargetQueryRequest {
  readonly devices: readonly string[];
}

const listJob = (device: string): string => `list/${device}`;
const statusJob = (query: string, device: string): string => `status/${query}/${device}`;

/** Exit codes of `status`: 0 for on and 2 for off. Either shows that the device knows the plug. */
export const statusCodes = [0, 2] as const;

export class TargetQueries {
  readonly #catalog: Catalog;
  readonly #jobs: Jobs;
  readonly #queries = new Map<string, TargetQuery>();
  /** Devices whose list action is running. */
  readonly #listing = new Set<string>();
  /** Whether a device has just answered `status` for the target. */
  readonly #hasAnswered: (device: DeviceState, target: string) => boolean;

  constructor(catalog: Catalog, jobs: Jobs, hasAnswered: (device: DeviceState, target: string) => boolean) {
    this.#hasAnswered = hasAnswered;
    this.#catalog = catalog;
    this.#jobs = jobs;
  }

  start(request: TargetQueryRequest, now: Instant): readonly TargetQueryResult[] {
    const query: TargetQuery = { ...request, waiting: new Set(), capable: new Set() };
    this.#queries.set(query.id, query);
    for (const device of this.#catalog.all()) this.#consider(query, device, now);
    return this.#finished();
  }

  #consider(query: TargetQuery, device: DeviceState, now: Instant): void {
    const { id } = device.config;
    switch (this.#catalog.capability(device, query.target, query.action, now)) {
      case 'yes':
        query.capable.add(id);
        break;
      case 'no':
        break;
      case 'awaitDescription':
        query.waiting.add(id);
        break;
      case 'askList':
        query.waiting.add(id);
        this.#askList(device, query.timeoutMs, now);
        break;
      case 'askStatus':
        if (this.#hasAnswered(device, query.target)) {
          query.capable.add(id);
          break;
        }
        query.waiting.add(id);
        this.#ask(device, 'status', statusJob(query.id, id), query, now);
        break;
    }
  }

  #askList(device: DeviceState, timeoutMs: number, now: Instant): void {
    const { id } = device.config;
    if (this.#listing.has(id)) return;
    this.#listing.add(id);
    this.#ask(device, 'list', listJob(id), { timeoutMs }, now);
  }

  #ask(
    device: DeviceState,
    action: 'list' | 'status',
    id: string,
    about: { readonly timeoutMs: number; readonly target?: string },
    now: Instant,
  ): void {
    const command = this.#catalog.command(device, action, about.target);
    if (command === undefined) return;
    this.#jobs.start(
      {
        id,
        device: device.config.id,
        // Queries must not queue behind actions, because an action may be waiting for their result.
        limit: Number.POSITIVE_INFINITY,
        command,
        timeoutMs: ownTimeoutMs(device.config, action) ?? about.timeoutMs,
        delayMs: 0,
        tries: tries(device.config, action),
        goodCodes: action === 'status' ? statusCodes : [0],
      },
      now,
    );
  }

  /** Returns the queries that this job completes, or undefined if it does not belong to a query. */
  jobEnded(result: JobResult, now: Instant): readonly TargetQueryResult[] | undefined {
    const device = this.#catalog.get(result.device);
    if (result.id.startsWith('list/')) {
      this.#listing.delete(result.device);
      if (device !== undefined) this.#noteList(device, result, now);
      for (const query of this.#queries.values()) {
        if (!query.waiting.delete(result.device) || device === undefined) continue;
        if (result.outcome === 'ok' || device.list !== undefined) {
          if (this.#catalog.isInList(device, query.target)) query.capable.add(result.device);
        }
      }
      return this.#finished();
    }
    if (!result.id.startsWith('status/')) return undefined;
    if (device !== undefined && result.outcome === 'ok') device.isVerified = true;
    for (const query of this.#queries.values()) {
      if (result.id !== statusJob(query.id, result.device)) continue;
      query.waiting.delete(result.device);
      if (result.outcome === 'ok') query.capable.add(result.device);
    }
    return this.#finished();
  }

  #noteList(device: DeviceState, result: JobResult, now: Instant): void {
    if (result.outcome === 'ok') {
      device.isVerified = true;
      device.list = { targets: listedTargets(result.stdout), atMs: now };
      return;
    }
    const isExplicit = device.config.parameters['pcmk_host_check'] !== undefined;
    const isDynamic = hostCheck(device.config, this.#catalog.description(device)) === 'dynamic-list';
    if (device.list === undefined && isDynamic && !isExplicit) device.isListGivenUp = true;
  }

  /** Re-examines the devices that were waiting for metadata, after some has arrived. */
  described(now: Instant): readonly TargetQueryResult[] {
    for (const query of this.#queries.values()) {
      for (const id of query.waiting) {
        const device = this.#catalog.get(id);
        if (device === undefined) query.waiting.delete(id);
        else if (this.#listing.has(id)) continue;
        else if (this.#isUndescribed(query, device, now)) continue;
        else {
          query.waiting.delete(id);
          this.#consider(query, device, now);
        }
      }
    }
    return this.#finished();
  }

  /** Whether the device is still waiting for its metadata, or its status is already being queried. */
  #isUndescribed(query: TargetQuery, device: DeviceState, now: Instant): boolean {
    const capability = this.#catalog.capability(device, query.target, query.action, now);
    return capability === 'awaitDescription' || this.#jobs.has(statusJob(query.id, device.config.id));
  }

  #finished(): readonly TargetQueryResult[] {
    const finished = [...this.#queries.values()].filter(({ waiting }) => waiting.size === 0);
    for (const { id } of finished) this.#queries.delete(id);
    return finished.map(({ capable, waiting: _none, ...request }) => ({
      ...request,
      devices: this.#catalog
        .all()
        .map(({ config }) => config.id)
        .filter((id) => capable.has(id)),
    }));
  }
}

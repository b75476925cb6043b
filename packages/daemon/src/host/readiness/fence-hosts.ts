/**
 * Runs this node's checks of fence devices (`packages/status/src/resilience/fence-checks.ts`). A monitor shows only that a device
 * responds. Asking it for a node's power state also shows that it knows the node's plug.
 */
import { readHostList, readHostMap } from '@systole/cib';
import type { FenceCheck } from '@systole/status/resilience/fence-checks';
import type { FenceCheckResult, Readiness } from '@systole/status/resilience/readiness';
import type { DeviceAnswered, DevicesFound, FenceDevice } from '@systole/stonith';
import type { Backend } from '../../http/request/backend.ts';

/** Some devices allow only one session at a time, so they are asked rarely. */
const recheckMs = 3_600_000;
/** After a bad result, the interval doubles between these bounds. The longer one also applies to a failed resource. */
const retryMinMs = 5000;
const retryMaxMs = 60_000;
const queryTimeoutMs = 30_000;
/** Monitors interrupt a query, and frequent ones could do so forever. */
const interruptionsMax = 3;

interface WatchParts {
  readonly request: Backend['request'];
  readonly now: () => number;
  readonly isIdle: () => boolean;
  readonly isOnline: (node: string) => boolean;
  readonly resultChanged: () => void;
}

interface Entry {
  readonly check: FenceCheck;
  result?: FenceCheckResult;
  dueAt: number;
  /** Consecutive attempts without a good result. */
  attempts: number;
  wasOnline?: boolean;
}

export class FenceHostWatch {
  readonly #parts: WatchParts;
  readonly #busyDevices = new Set<string>();
  #entries = new Map<string, Entry>();

  constructor(parts: WatchParts) {
    this.#parts = parts;
  }

  get results(): Readiness['fenceChecks'] {
    const known = [...this.#entries].flatMap(([id, { result }]) =>
      result === undefined ? [] : [[id, result] as const],
    );
    return known.length === 0 ? undefined : Object.fromEntries(known);
  }

  /** Replaces the checks, and runs those that are due: concurrently, but one at a time for each device. */
  async update(checks: readonly FenceCheck[]): Promise<void> {
    this.#entries = new Map(
      checks.map((check) => [check.id, this.#entries.get(check.id) ?? { check, dueAt: 0, attempts: 0 }]),
    );
    const byDevice = Map.groupBy(this.#entries.values(), ({ check }) => check.device.id);
    await Promise.all([...byDevice].map(([device, entries]) => this.#checkDevice(device, entries)));
  }

  async #checkDevice(device: string, entries: readonly Entry[]): Promise<void> {
    if (this.#busyDevices.has(device)) return;
    this.#busyDevices.add(device);
    try {
      for (const entry of entries) if (this.#isDue(entry)) await this.#run(entry);
    } finally {
      this.#busyDevices.delete(device);
    }
  }

  /** "Off" is a valid state for an offline node, and the device may just have fenced it, so both are checked again. */
  #isDue({ check, dueAt, attempts, wasOnline }: Entry): boolean {
    const { isIdle, isOnline, now } = this.#parts;
    const isOutdated = isOnline(check.target) !== wasOnline && (wasOnline === false || attempts > 0);
    return this.#entries.has(check.id) && isIdle() && (now() >= dueAt || isOutdated);
  }

  async #run(entry: Entry): Promise<void> {
    const { now, isIdle, isOnline, resultChanged } = this.#parts;
    const { check, result: before } = entry;
    entry.wasOnline = isOnline(check.target);
    // A query that follows the monitor that has interrupted it has the whole interval until the next one.
    const first = (await this.#query(check)) ?? (isIdle() ? await this.#query(check) : undefined);
    // Like fencing itself, the check tolerates a single failure.
    const answer = first === 'failed' && before !== 'failed' ? ((await this.#query(check)) ?? first) : first;
    const result = answer === 'off' && !(entry.wasOnline && isOnline(check.target)) ? 'ok' : answer;
    const isGood = result === 'ok' || result === 'skipped';
    entry.attempts = isGood ? 0 : entry.attempts + 1;
    if (result === undefined && entry.attempts < interruptionsMax) return;
    const failures = entry.attempts - (result === undefined ? interruptionsMax : 1);
    const retryMs = Math.min(retryMaxMs, retryMinMs * 2 ** failures);
    const validMs = check.hasFailed ? retryMaxMs : recheckMs;
    entry.dueAt = now() + (isGood ? validMs : retryMs);
    entry.result = result ?? before ?? 'busy';
    if (entry.result !== before) resultChanged();
  }

  /** Undefined if the query was interrupted. */
  async #query({ device, target, hasFailed }: FenceCheck): Promise<FenceCheckResult | undefined> {
    if (isDynamic(device)) {
      const found = await this.#parts.request({ type: 'findDevices', target });
      if (!found.ok) return undefined;
      if (!(found.value as DevicesFound).devices.includes(device.id)) return 'unlisted';
    }
    let reply = await this.#ask(device, { action: 'status', target });
    if (reply?.isUnsupported === true) {
      if (!hasFailed) return 'skipped';
      reply = await this.#ask(device, { action: 'monitor' });
    }
    if (reply === undefined || reply.isInterrupted === true) return undefined;
    if (!reply.isOk) return 'failed';
    return reply.isOn === false ? 'off' : 'ok';
  }

  async #ask(
    { id }: FenceDevice,
    query: { readonly action: 'status' | 'monitor'; readonly target?: string },
  ): Promise<DeviceAnswered | undefined> {
    const answer = await this.#parts.request({
      type: 'askDevice',
      device: id,
      ...query,
      timeoutMs: queryTimeoutMs,
      isBackground: true,
    });
    return answer.ok ? (answer.value as DeviceAnswered) : undefined;
  }
}

/** Whether only the device can tell which nodes it fences. */
function isDynamic({ parameters }: FenceDevice): boolean {
  const { pcmk_host_check: check, pcmk_host_list: list, pcmk_host_map: map } = parameters;
  const isListed = readHostMap(map).length > 0 || readHostList(list).length > 0;
  return !isListed || (check !== undefined && check !== 'static-list');
}

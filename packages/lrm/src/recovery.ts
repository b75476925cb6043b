/**
 * Recovery after a daemon crash, which precedes all other work. The previous run may have left services and agents
 * running. The services must not be started a second time, and the saved state may be outdated.
 *
 * 1. Every agent process of the previous run is killed and awaited. One that kept running could start a service after
 *    it had been probed.
 * 2. Each resource that may be active is probed, with the parameters that it was started with.
 * 3. If the probe confirms the history, the history is kept and monitors resume. If not, or if an operation was in
 *    progress, the probe's result replaces the history and the policy engine decides.
 *
 * After a reboot nothing can be running, and the history is discarded.
 */
import { isRemoteAgent } from '@systole/cib';
import type { AgentResult } from '@systole/kernel';
import { executionStatus, exitCode } from '@systole/ra';
import type { Execute, Restore, SavedResource } from './contract.ts';
import { readsDescription } from './descriptions.ts';
import { ownProbe } from './request.ts';
import { newResource, recurringKey, type ResourceState } from './resource.ts';
import { startedWithOf } from './started-with.ts';

/**
 * A resource's state according to its history. `unknown` if an operation was in progress or there is no usable result.
 */
export type ExpectedState = 'started' | 'promoted' | 'stopped' | 'unknown';

/** Derives the expected state from the newest result. A failure gives `unknown`. */
export function expectedStateOf(saved: SavedResource): ExpectedState {
  if (saved.inFlight !== undefined) return 'unknown';
  const results = saved.records
    .filter(({ status, callId }) => status === executionStatus.done && callId > 0)
    .toSorted((a, b) => b.callId - a.callId);
  const newest = results[0];
  if (newest === undefined) return 'unknown';
  switch (newest.operation) {
    case 'monitor':
      return newest.exitCode === exitCode.ok
        ? 'started'
        : newest.exitCode === exitCode.promoted
          ? 'promoted'
          : newest.exitCode === exitCode.notRunning
            ? 'stopped'
            : 'unknown';
    case 'promote':
      return newest.exitCode === exitCode.ok ? 'promoted' : 'unknown';
    case 'stop':
    case 'migrate_to':
      return newest.exitCode === exitCode.ok ? 'stopped' : 'unknown';
    default:
      return newest.exitCode === exitCode.ok ? 'started' : 'unknown';
  }
}

/** Whether a probe confirms the expected state. A degraded service counts as running. */
export function matchesExpectedState(expected: ExpectedState, seen: AgentResult): boolean {
  if (seen.status !== executionStatus.done) return false;
  switch (expected) {
    case 'started':
      return seen.exitCode === exitCode.ok || seen.exitCode === exitCode.degraded;
    case 'promoted':
      return seen.exitCode === exitCode.promoted || seen.exitCode === exitCode.degradedPromoted;
    case 'stopped':
      return seen.exitCode === exitCode.notRunning;
    case 'unknown':
      return false;
  }
}

/**
 * Whether the history says only that the resource is stopped. Such a history is not restored, so that the resource is probed
 * again: an operator or a package upgrade may have started it while the daemon was down.
 */
export const isMerelyStopped = (saved: SavedResource): boolean =>
  adoptionProbe(saved) === undefined &&
  saved.arriving === undefined &&
  saved.recurring.length === 0 &&
  saved.records.length === 1 &&
  saved.records.every(({ operation }) => operation === 'stop' || operation === 'monitor') &&
  expectedStateOf(saved) === 'stopped';

/** The recovery probe for a saved resource, or undefined if it cannot be active. */
export function adoptionProbe(saved: SavedResource): Execute | undefined {
  if (isRemoteAgent(saved.agent)) return undefined;
  const origin = startedWithOf(saved)?.request ?? saved.inFlight?.request;
  return origin === undefined ? undefined : ownProbe(origin);
}

/**
 * Restores a resource's state from the previous run. A remote connection starts with no history: it closed with that
 * run, and another member may have taken over the remote node since.
 */
export function revived(saved: SavedResource): ResourceState {
  const state = newResource(saved.resource, saved.agent);
  if (isRemoteAgent(saved.agent)) return state;
  for (const record of saved.records) state.records.set(record.id, record);
  for (const request of saved.recurring) {
    state.recurring.set(recurringKey(request.operation, request.intervalMs), { request, mustReport: true });
  }
  state.startedWith = startedWithOf(saved);
  state.mark = saved.mark;
  state.usualStartMs = saved.usualStartMs;
  state.isDeviceStarted = saved.agent.class === 'stonith' && expectedStateOf(saved) === 'started';
  return state;
}

/** The progress of recovery after a restart. */
export class Recovery {
  readonly #survivors: Set<string>;
  readonly #unprobed: Map<string, SavedResource>;
  readonly #probing = new Map<string, SavedResource>();
  readonly omitsStopped: boolean;

  constructor(input: Restore) {
    this.omitsStopped = !input.hasRebooted && input.saved.some(isMerelyStopped);
    this.#survivors = new Set(input.survivors.filter((id) => !readsDescription(id)));
    this.#unprobed = new Map(input.hasRebooted ? [] : input.saved.map((saved) => [saved.resource, saved]));
  }

  /** Returns false if the process did not belong to the previous run. */
  survivorEnded(id: string): boolean {
    return this.#survivors.delete(id);
  }

  hasSurvivors(): boolean {
    return this.#survivors.size > 0;
  }

  /** Returns the resources that still need a probe, and marks them as being probed. */
  takeUnprobed(): readonly SavedResource[] {
    const taken = [...this.#unprobed.values()];
    for (const saved of taken) this.#probing.set(saved.resource, saved);
    this.#unprobed.clear();
    return taken;
  }

  /** Marks a resource's probe as finished, and returns its saved state. */
  probed(resource: string): SavedResource | undefined {
    const saved = this.#probing.get(resource);
    this.#probing.delete(resource);
    return saved;
  }

  isComplete(): boolean {
    return this.#survivors.size === 0 && this.#unprobed.size === 0 && this.#probing.size === 0;
  }
}

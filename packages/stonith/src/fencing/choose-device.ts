/**
 * Chooses the next device to use, and the node to run it. It is a pure function of the request, the members' offers and
 * the progress so far, so every path through a fencing can be tested without running one.
 *
 * Without a topology, any device will do. Each is tried once from its best node before any is tried from a second node.
 * With a topology, all devices of a level must succeed in order, and the first failure ends the level. A reboot through
 * several devices (redundant power supplies) is split into all off, then all on; otherwise the node would never lose
 * power. Once all are off the node is fenced, whatever the result of `on`. A node from which a device has recently
 * failed is asked last, because the fault may be in that node's path to the device.
 *
 * The semantics follow Pacemaker's fencer.
 */
import { invariant, sameName } from '@systole/kernel';
import type { FenceAction } from '../contract/fencing-event.ts';
import { mustComeBack, type OfferedDevice, watchdogDevice } from '../contract/message.ts';

export interface FencingPlan {
  readonly self: string;
  readonly target: string;
  readonly action: FenceAction;
  readonly timeoutMs: number;
  /** Added to the first device's own delay. -1 disables all delays. */
  readonly delayMs: number;
  /** The devices of each level. Empty if there is no topology. */
  readonly levels: readonly (readonly string[])[];
  /** The devices that each member offered, by node name. */
  readonly offers: ReadonlyMap<string, readonly OfferedDevice[]>;
  /** Peers that have left since they made their offer. They would never answer a request. */
  readonly departed?: readonly string[];
  /** Whether the target's watchdog counts as a device. */
  readonly hasWatchdog: boolean;
  /** The `device@peer` pairs that have failed for the target in earlier operations, the most recent last. */
  readonly failedBefore?: readonly string[];
  /** Devices that reported success while the target kept responding. Another node would get the same result. */
  readonly rejected?: readonly string[];
}

/** How far a plan has been executed. */
export interface Progress {
  /** Index of the current level. */
  readonly level: number;
  /** Index of the current device within its level. */
  readonly device: number;
  readonly phase: 'whole' | 'off' | 'on';
  /** One `device@peer` entry per attempt, prefixed with the level and phase if there is a topology. */
  readonly tried: readonly string[];
  /** The devices that have succeeded. */
  readonly done: readonly string[];
  /** Devices in the levels that no member offered. */
  readonly missing: readonly string[];
}

export const atBegin: Progress = { level: 0, device: 0, phase: 'whole', tried: [], done: [], missing: [] };

export interface FencingStep {
  readonly device: string;
  /** The node whose fencer runs it. */
  readonly peer: string;
  readonly action: FenceAction;
  readonly timeoutMs: number;
  /** The maximum delay that the device itself may apply before acting. */
  readonly ownDelayMs: number;
  /** Added to the device's delay. -1 disables all delays. */
  readonly delayMs: number;
}

export type Choice =
  | { readonly type: 'step'; readonly step: FencingStep; readonly progress: Progress }
  | { readonly type: 'watchdog'; readonly progress: Progress }
  | { readonly type: 'fenced'; readonly progress: Progress }
  | { readonly type: 'exhausted'; readonly progress: Progress };

/** Returns the next action to take from `progress`. */
export function choose(plan: FencingPlan, progress: Progress): Choice {
  const levels = effectiveLevels(plan);
  return levels === undefined ? chooseAny(plan, progress) : chooseInLevels(plan, levels, progress);
}

/** The progress after the current step has succeeded. */
export function afterSuccess(plan: FencingPlan, progress: Progress, device: string): Progress {
  const done = progress.done.includes(device) ? progress.done : [...progress.done, device];
  return effectiveLevels(plan) === undefined
    ? { ...progress, done }
    : { ...progress, done, device: progress.device + 1 };
}

/** Whether success of this device completes the fencing. */
export function isLast(plan: FencingPlan, progress: Progress, device: string): boolean {
  const next = choose(plan, afterSuccess(plan, progress, device));
  return next.type === 'fenced';
}

/**
 * The progress after the current step has failed. `wasHeard` is false if the peer did not answer, so another may try
 * the same device.
 */
export function afterFailure(plan: FencingPlan, progress: Progress, wasHeard: boolean): Progress {
  if (effectiveLevels(plan) === undefined || !wasHeard) return progress;
  if (progress.phase === 'on') return { ...progress, device: progress.device + 1 };
  return { ...progress, level: progress.level + 1, device: 0, phase: 'whole', done: [] };
}

/** The maximum duration of a plan, before the margin for messaging and scheduling. */
export function plannedMs(plan: FencingPlan): number {
  const levels = effectiveLevels(plan);
  const all = [...plan.offers.values()].flat();
  const ids = levels === undefined ? [...new Set(all.map(({ id }) => id))] : levels.flat();
  const times = ids.map((id) => {
    const offer = all.find((candidate) => candidate.id === id);
    if (offer === undefined) return 0;
    const level = levels?.find((devices) => devices.includes(id));
    const action = plan.action === 'reboot' && (level?.length ?? 1) > 1 ? 'off' : plan.action;
    return timeoutFor(plan, offer, action) + (plan.delayMs < 0 || plan.action === 'on' ? 0 : offer.delayMs);
  });
  const devicesMs = times.reduce((sum, time) => sum + time, 0);
  return (devicesMs === 0 ? plan.timeoutMs : devicesMs) + Math.max(plan.delayMs, 0);
}

/** Whether the first step can be chosen without waiting for the remaining offers. */
export function isDecided(plan: FencingPlan): boolean {
  const usable = candidates(plan).filter(({ lastFailure }) => lastFailure < 0);
  if (plan.levels.length > 0) {
    const needed = plan.levels.flat().filter((id) => id !== watchdogDevice);
    return plan.action !== 'on' && needed.every((id) => usable.some(({ offer }) => offer.id === id));
  }
  if (plan.action === 'on') return false;
  return usable.some(({ peer, offer }) => !sameName(peer, plan.target) && offer.isVerified);
}

/**
 * The levels to work through, or undefined if any device will do. Unfencing uses one level with all devices that
 * require it.
 */
function effectiveLevels(plan: FencingPlan): readonly (readonly string[])[] | undefined {
  if (plan.action === 'on') {
    const needed = [...plan.offers.values()].flat().filter(({ isUnfencing }) => isUnfencing);
    const ids = [...new Set(needed.map(({ id }) => id))];
    if (ids.length > 0) return [ids];
  }
  return plan.levels.length === 0 ? undefined : plan.levels;
}

function chooseAny(plan: FencingPlan, progress: Progress): Choice {
  if (progress.done.length > 0) return { type: 'fenced', progress };
  const tries = (device: string): number => progress.tried.filter((pair) => pair.startsWith(`${device}@`)).length;
  const best = candidates(plan)
    .filter(({ offer, peer }) => !progress.tried.includes(`${offer.id}@${peer}`))
    .filter(({ offer }) => plan.rejected?.includes(offer.id) !== true)
    .toSorted((a, b) => tries(a.offer.id) - tries(b.offer.id) || byPreference(a, b))[0];
  return best === undefined ? { type: 'exhausted', progress } : stepOf(plan, progress, best, plan.action);
}

function chooseInLevels(plan: FencingPlan, levels: readonly (readonly string[])[], progress: Progress): Choice {
  let now = progress;
  for (;;) {
    const devices = levels[now.level];
    if (devices === undefined) return { type: 'exhausted', progress: now };
    if (now.phase === 'whole' && plan.action === 'reboot' && devices.length > 1) now = { ...now, phase: 'off' };
    const id = devices[now.device];
    // The executors of a reboot's `off` switch the devices on again.
    if (id === undefined) return { type: 'fenced', progress: now };
    if (id === watchdogDevice && plan.hasWatchdog) {
      if (now.phase !== 'on') return { type: 'watchdog', progress: now };
      now = { ...now, device: now.device + 1 };
      continue;
    }
    const action = now.phase === 'whole' ? plan.action : now.phase;
    const { tried } = now;
    const best = candidates(plan)
      .filter(({ offer }) => offer.id === id)
      .filter(({ peer }) => now.phase !== 'on' || !sameName(peer, plan.target))
      .filter(({ peer }) => !tried.includes(`${place(now)}${id}@${peer}`))
      .toSorted(byPreference)[0];
    const isSkipped = now.phase === 'on' && best !== undefined && !mustComeBack(best.offer);
    if (best !== undefined && !isSkipped) return stepOf(plan, now, best, action, place(now));
    // No node is left to run the device. That fails the level, unless the target is already fenced.
    if (now.phase !== 'on' && !candidates(plan).some(({ offer }) => offer.id === id)) {
      now = { ...now, missing: [...now.missing, id] };
    }
    now = isSkipped || now.phase === 'on' ? { ...now, device: now.device + 1 } : afterFailure(plan, now, true);
  }
}

interface Candidate {
  readonly offer: OfferedDevice;
  readonly peer: string;
  readonly isTarget: boolean;
  /** The position in `failedBefore`, or -1. */
  readonly lastFailure: number;
  /** Lower is better. Nodes that have verified the device come first; among equals, the local node. */
  readonly rank: number;
  readonly order: number;
}

/** The target comes last. Of the others, those that have failed take turns, after those that have not. */
const byPreference = (a: Candidate, b: Candidate): number =>
  Number(a.isTarget) - Number(b.isTarget) || a.lastFailure - b.lastFailure || a.rank - b.rank || a.order - b.order;

function candidates(plan: FencingPlan): readonly Candidate[] {
  const present = [...plan.offers].filter(([peer]) => plan.departed?.includes(peer) !== true);
  return present.flatMap(([peer, devices]) =>
    devices.map((offer, order) => {
      const lastFailure = plan.failedBefore?.indexOf(`${offer.id}@${peer}`) ?? -1;
      const rank = (offer.isVerified ? 0 : 2) + (peer === plan.self ? 0 : 1);
      return { offer, peer, order, isTarget: sameName(peer, plan.target), lastFailure, rank };
    }),
  );
}

const timeoutFor = (plan: FencingPlan, offer: OfferedDevice, action: FenceAction): number => {
  const effective = action === 'reboot' && !offer.supports.includes('reboot') ? 'off' : action;
  return offer.timeoutMs[effective] ?? plan.timeoutMs;
};

const place = ({ level, phase }: Progress): string => `${level}.${phase}:`;

function stepOf(
  plan: FencingPlan,
  progress: Progress,
  { offer, peer }: Candidate,
  action: FenceAction,
  mark = '',
): Choice {
  invariant(
    plan.action !== 'reboot' || action !== 'on' || mustComeBack(offer),
    'a reboot never lifts a network or storage fence',
  );
  const isFirst = progress.tried.length === 0;
  const hasDelay = action !== 'on' && plan.delayMs >= 0;
  return {
    type: 'step',
    step: {
      device: offer.id,
      peer,
      action,
      timeoutMs: timeoutFor(plan, offer, action),
      ownDelayMs: hasDelay ? offer.delayMs : 0,
      delayMs: plan.delayMs < 0 ? -1 : isFirst && action !== 'on' ? plan.delayMs : 0,
    },
    progress: { ...progress, tried: [...progress.tried, `${mark}${offer.id}@${peer}`] },
  };
}

/**
 * Gives clusters a fencing grace period: many the default, and some a drawn one. Half of the latter plans start with pauses or
 * network outages shorter than the grace period and a power cut, before any other fault, so that law S26 can check exactly
 * what must and must not happen.
 */
import { defaultGraceMs } from '@systole/cib';
import { between, pick, share } from '../determinism/random-choices.ts';
import type { Fault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withPrelude } from './fault-plan.ts';
import { type ClusterSettings, hasOutsideMachines, outsideMachines, startupMs } from './settings.ts';

const graceShare = 0.15;
const defaultShare = 0.5;
/** Enough time to rejoin after a pause or to recover from a power cut. */
const recoveryMs = 8000;

/** The default grace period outlasts a network outage of 3 s. */
export const outageMaxMs = (graceMs: number): number => graceMs - defaultGraceMs + 3000;
/** Linux repeats an ARP request after a second. */
export const resolveMaxMs = 1000;

/** Leaves `fencing-grace` at its default in a share of the clusters that would otherwise turn it off. */
export const withDefaultGraceShare = (plan: FaultPlan): FaultPlan =>
  plan.settings.graceMs === undefined && share(plan.seed, 'defaultGrace') < defaultShare
    ? { ...plan, settings: { ...plan.settings, graceMs: defaultGraceMs } }
    : plan;

/** An interruption of a member that the grace period must hide. */
function interruptionFor(
  seed: number,
  index: number,
  settings: ClusterSettings,
  pauseMs: number,
): Fault & { forMs: number } {
  const node = between(1, settings.nodes, seed, 'gracePaused', index);
  if (settings.corosync === true || hasOutsideMachines(settings) || share(seed, 'graceOutage', index) < 0.5)
    return { kind: 'pause', node, forMs: pauseMs };
  const forMs = outageMaxMs(settings.graceMs ?? 0) - between(1, 500, seed, 'graceOutageMs', index);
  return { kind: 'interfaceDown', node, forMs, resolveMs: between(0, resolveMaxMs, seed, 'graceResolveMs', index) };
}

export function withGrace(plan: FaultPlan, isForced: boolean): FaultPlan {
  const { seed } = plan;
  if (!isForced && share(seed, 'grace') >= graceShare) return plan;
  const graceMs = plan.settings.graceMs ?? pick([defaultGraceMs, 8000, 20_000, 35_000], seed, 'graceMs');
  const settings = { ...plan.settings, graceMs };
  if (share(seed, 'gracePrologue') < 0.5) return { ...plan, settings };

  const outside = outsideMachines(settings);
  const prologue: PlanEntry[] = [];
  let at = startupMs(settings);
  for (let index = 0; index < between(1, 2, seed, 'gracePauses'); index += 1) {
    const forMs = between(400, graceMs - 1000, seed, 'gracePauseMs', index);
    const isOutside = outside.length > 0 && share(seed, 'gracePauseOutside', index) < 0.5;
    const fault = isOutside
      ? ({ kind: 'remotePause', remote: pick(outside, seed, 'gracePaused', index), forMs } as const)
      : interruptionFor(seed, index, settings, forMs);
    prologue.push({ at, fault });
    at += fault.forMs + recoveryMs;
  }
  if (share(seed, 'gracePowerCut') < 0.5) {
    const node = between(1, settings.nodes, seed, 'gracePowerCutNode');
    prologue.push({ at, fault: { kind: 'power', node, forMs: recoveryMs } });
    at += recoveryMs;
  }
  return withPrelude({ ...plan, settings }, prologue, at);
}

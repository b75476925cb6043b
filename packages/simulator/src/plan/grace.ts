/**
 * Gives some clusters a fencing grace period. Half of those plans start with pauses shorter than the grace period and a
 * power cut, before any other fault, so that law S26 can check exactly what must and must not happen.
 */
import { defaultGraceMs } from '@systole/cib';
import { between, pick, share } from '../determinism/random-choices.ts';
import { type FaultPlan, type PlanEntry, withPrelude } from './fault-plan.ts';
import { outsideMachines, startupMs } from './settings.ts';

const graceShare = 0.15;
/** Enough time to rejoin after a pause or to recover from a power cut. */
const recoveryMs = 8000;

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
    prologue.push({
      at,
      fault: isOutside
        ? { kind: 'remotePause', remote: pick(outside, seed, 'gracePaused', index), forMs }
        : { kind: 'pause', node: between(1, settings.nodes, seed, 'gracePaused', index), forMs },
    });
    at += forMs + recoveryMs;
  }
  if (share(seed, 'gracePowerCut') < 0.5) {
    const node = between(1, settings.nodes, seed, 'gracePowerCutNode');
    prologue.push({ at, fault: { kind: 'power', node, forMs: recoveryMs } });
    at += recoveryMs;
  }
  return withPrelude({ ...plan, settings }, prologue, at);
}

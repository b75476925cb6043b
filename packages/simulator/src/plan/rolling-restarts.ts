/**
 * Plans in which a hot standby is edited and restarted. A negative value makes every start fail. Commands may follow each
 * other in the middle of a roll, odd seeds lose nodes too, and the last edit is always good.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries } from './fault-plan.ts';
import { hotStandbyResources } from './hot-standby.ts';
import { type ClusterSettings, plainSettings, startupMs } from './settings.ts';

/** Long enough for a roll through four nodes, after a second command or the return of a node. */
const ROUND_MS = 80_000;
const WARM_MS = 15_000;

const edit = (value: number): Fault => operatorFault({ type: 'parameter', resource: 'standby-p', value });
const restart = operatorFault({ type: 'begin', operation: 'restart', resource: 'standby', node: 1 });

export function rollingRestartPlan(seed: number): FaultPlan {
  const nodes = between(2, 4, seed, 'rollNodes');
  const preference = share(seed, 'rollPrefers') < 0.3 ? { prefers: between(1, nodes, seed, 'rollHome') } : {};
  const settings: ClusterSettings = {
    ...plainSettings,
    nodes,
    ...(nodes === 2 && { quorum: 'twoNode', fenceDelay: 'first' }),
    ...(share(seed, 'rollGrace') < 0.5 && { graceMs: 15_000 }),
    selfHealing: true,
    loadMs: 5000,
    resources: hotStandbyResources(pick([0, 2000], seed, 'rollWarmUp')).map((one) =>
      one.follows === undefined ? one : { ...one, ...preference },
    ),
  };
  const rounds = between(2, 3, seed, 'rollRounds');
  const startOf = (round: number): number => startupMs(settings) + WARM_MS + round * ROUND_MS;
  const entries = Array.from({ length: rounds }, (_, round): readonly PlanEntry[] => {
    const at = startOf(round);
    const command = (step: number): Fault => {
      const value = 2 * round + step + 1;
      return pick([edit(value), edit(-value), edit(0), restart], seed, 'rollCommand', round, step);
    };
    const soon = (what: string): number => at + between(1, 15_000, seed, what, round);
    const loss = nodeFault(
      pick(['power', 'crash', 'leave', 'partition'] as const, seed, 'rollLoss', round),
      between(1, nodes, seed, 'rollVictim', round),
      pick([3000, 20_000], seed, 'rollLossMs', round),
    );
    return [
      { at, fault: command(0) },
      ...(share(seed, 'rollTwice', round) < 0.5 ? [{ at: soon('rollGap'), fault: command(1) }] : []),
      ...(seed % 2 === 1 ? [{ at: soon('rollLossAt'), fault: loss }] : []),
    ];
  });
  const last = { at: startOf(rounds), fault: edit(100) };
  return withEntries({ seed, settings, faultsMs: startOf(rounds + 1), entries: [] }, [...entries.flat(), last]);
}

/**
 * Plans in which a service gets new releases: a hot standby or, for every fourth seed, a single instance. A bad release is a start that fails or hangs on every machine, so
 * the instances that are running keep working. Commands may overlap or be killed, and the last release is always good.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries } from './fault-plan.ts';
import { exclusiveService, statelessService } from './services.ts';
import { type ClusterSettings, plainSettings, startupMs } from './settings.ts';

/** Long enough for two deploys, and for the turn of a killed one to expire. */
const ROUND_MS = 60_000;
const WARM_MS = 10_000;

export function deployPlan(seed: number): FaultPlan {
  const nodes = between(2, 4, seed, 'deployNodes');
  const preference = share(seed, 'deployPrefers') < 0.3 ? { prefers: between(1, nodes, seed, 'deployHome') } : {};
  const isSingle = seed % 4 === 0;
  const options = {
    program: pick(['unit', 'command'] as const, seed, 'deployProgram'),
    ip: '10.0.0.100',
    warmUpMs: pick([0, 2000], seed, 'deployWarmUp'),
    ...preference,
  };
  const settings: ClusterSettings = {
    ...plainSettings,
    nodes,
    ...(nodes === 2 && { quorum: 'twoNode', fenceDelay: 'first' }),
    selfHealing: true,
    loadMs: 5000,
    resources: isSingle ? [exclusiveService('standby', options)] : statelessService('standby', options),
  };
  const rounds = between(1, 3, seed, 'deployRounds');
  const startOf = (round: number): number => startupMs(settings) + WARM_MS + (round + Number(isSingle)) * ROUND_MS;
  const deploy = (name: string, more = {}): Fault =>
    operatorFault({ type: 'deploy', resource: 'standby', node: between(1, nodes, seed, 'deployVia', name), ...more });
  const entries = Array.from({ length: rounds }, (_, round): readonly PlanEntry[] => {
    const at = startOf(round);
    const has = (what: string, chance: number): boolean => share(seed, what, round) < chance;
    const kind = pick(['fails', 'hangs'] as const, seed, 'deployFailure', round);
    const release: Fault = {
      kind: 'agent',
      fault: { kind, resource: 'standby-server', operation: 'start' },
      forMs: ROUND_MS - 1000,
    };
    const killed = has('deployKilled', 0.4) ? { killedAfter: between(1, 4, seed, 'deployKilledAfter', round) } : {};
    const loss = nodeFault(
      pick(['power', 'crash', 'leave'] as const, seed, 'deployLoss', round),
      between(1, nodes, seed, 'deployVictim', round),
      3000,
    );
    return [
      ...(has('deployBad', 0.5) ? [{ at, fault: release }] : []),
      { at: at + 1, fault: deploy(`${round}`, killed) },
      ...(has('deployTwice', 0.4)
        ? [{ at: at + between(1, 5000, seed, 'deployGap', round), fault: deploy(`${round}b`, {}) }]
        : []),
      ...(has('deployTroubled', 0.15) ? [{ at: at + between(1, 8000, seed, 'deployLossAt', round), fault: loss }] : []),
    ];
  });
  // Only its stickiness then keeps a single instance from returning to the first node.
  const failover = isSingle ? [{ at: startOf(-1), fault: nodeFault('leave', 1, 10_000) }] : [];
  const last = {
    at: startOf(rounds) + (isSingle ? ROUND_MS / 2 : WARM_MS),
    fault: deploy('last', { mustSucceed: true }),
  };
  return withEntries({ seed, settings, faultsMs: startOf(rounds + 1), entries: [] }, [
    ...failover,
    ...entries.flat(),
    last,
  ]);
}

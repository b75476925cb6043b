/**
 * Plans in which a service gets new files or releases: a hot standby or, for every third seed, a single instance. A version may be bad, its
 * command may be killed or cancelled, and a node may be lost before or during it. The last round leaves time for every node to catch up.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries } from './fault-plan.ts';
import type { VersionCommand } from './operator-command.ts';
import { exclusiveService, statelessService } from './services.ts';
import { type ClusterSettings, plainSettings, startupMs } from './settings.ts';

const ROUND_MS = 70_000;
const ROUNDS = 2;
const CATCH_UP_MS = 50_000;
/** Longer than a rollout takes, so that the node misses it. */
const ABSENCE_MS = 35_000;

export function versionSettings(nodes: number, isSingle: boolean): ClusterSettings {
  const options = { program: 'unit', ip: '10.0.0.100', warmUpMs: 0, hasFiles: true } as const;
  return {
    ...plainSettings,
    nodes,
    ...(nodes === 2 && { quorum: 'twoNode', fenceDelay: 'first' }),
    selfHealing: true,
    loadMs: 0,
    resources: isSingle ? [exclusiveService('shop', options)] : statelessService('shop', options),
  };
}

export function versionPlan(seed: number): FaultPlan {
  const nodes = pick([2, 3, 3], seed, 'versionNodes');
  const settings = versionSettings(nodes, seed % 3 === 0);
  const kind = seed % 2 === 0 ? 'files' : 'release';
  const startOf = (round: number): number => startupMs(settings) + 15_000 + round * ROUND_MS;
  const entries = Array.from({ length: ROUNDS }, (_, round): readonly PlanEntry[] => {
    const at = startOf(round);
    const has = (what: string, chance: number): boolean => share(seed, what, round) < chance;
    const someNode = (what: string): number => between(1, nodes, seed, what, round);
    const action = pick(
      kind === 'files' ? (['check', 'install'] as const) : (['install', 'test'] as const),
      seed,
      'versionFails',
      round,
    );
    const command: VersionCommand = {
      type: 'version',
      kind,
      resource: 'shop',
      node: someNode('versionVia'),
      ...(has('versionRestarts', 0.3) && { isRestarted: true }),
      ...(kind === 'release' && { hasOnce: has('versionOnce', 0.5), stopsInstance: has('versionStops', 0.5) }),
      ...(has('versionBad', 0.3) && {
        failure: { action, node: someNode('versionFailsOn'), forMs: ROUND_MS - 20_000 },
      }),
      ...(has('versionKilled', 0.2) && { killedAfter: 1 }),
      ...(has('versionCancelled', 0.15) && {
        cancelledAfterMs: between(500, 15_000, seed, 'versionCancelledAt', round),
      }),
    };
    const [victim, forMs] = [someNode('versionVictim'), pick([3000, ABSENCE_MS], seed, 'versionAbsence', round)];
    const losses: readonly Fault[] = [
      nodeFault('power', victim, forMs),
      nodeFault('power', victim, forMs),
      nodeFault('crash', victim, forMs),
      { kind: 'partition', side: [victim], forMs },
      { kind: 'powerAll', forMs: 2000 },
    ];
    const loss = {
      at: at + between(0, 18_000, seed, 'versionLossAt', round) - 4000,
      fault: pick(losses, seed, 'versionLoss', round),
    };
    return [{ at, fault: operatorFault(command) }, ...(has('versionTroubled', 0.75) ? [loss] : [])];
  });
  return withEntries({ seed, settings, faultsMs: startOf(ROUNDS) + CATCH_UP_MS, entries: [] }, entries.flat());
}

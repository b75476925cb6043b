/** Plans in which operators change and deploy several services at the same time, while releases fail and a node dies. */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault } from './fault.ts';
import { type FaultPlan, withEntries } from './fault-plan.ts';
import { exclusiveService } from './services.ts';
import { type ClusterSettings, plainSettings, startupMs } from './settings.ts';

/** Shorter than one procedure, so that the commands overlap. */
const SPREAD_MS = 1500;
const COMMANDS = 6;
const names = ['db', 'shop', 'blog', 'mail'] as const;

/** `shop` needs `db`, and its health check has the same port as that of `blog`. All other pairs are unrelated. */
export function concurrentServicesPlan(seed: number): FaultPlan {
  const nodes = 3;
  const resources = names.map((name, index) =>
    exclusiveService(name, {
      program: 'command',
      ip: `10.0.0.${100 + index}`,
      ...((name === 'shop' || name === 'blog') && { warmUpMs: 0 }),
      ...(name === 'shop' && { needs: ['db'] }),
    }),
  );
  const settings: ClusterSettings = { ...plainSettings, nodes, loadMs: 5000, resources };
  const at = startupMs(settings) + 15_000;
  const commandOf = (index: number): Fault => {
    const has = (what: string, chance: number): boolean => share(seed, what, index) < chance;
    const common = {
      resource: pick(names, seed, 'concurrentService', index),
      node: between(1, nodes, seed, 'concurrentVia', index),
      ...(has('concurrentKilled', 0.2) && { killedAfter: 1 }),
      ...(has('concurrentCancelled', 0.2) && {
        cancelledAfterMs: between(200, 3000, seed, 'concurrentCancelledAt', index),
      }),
    };
    if (has('concurrentDeploy', 0.3)) return operatorFault({ type: 'deploy', ...common });
    return operatorFault({
      type: 'service',
      verb: 'set',
      ...common,
      ...(has('concurrentBroken', 0.3) && { isBroken: true }),
    });
  };
  const commands = Array.from({ length: COMMANDS }, (_, index) => ({
    at: at + between(0, SPREAD_MS, seed, 'concurrentAt', index),
    fault: commandOf(index),
  }));
  const loss = nodeFault(
    pick(['power', 'crash', 'leave'] as const, seed, 'concurrentLoss'),
    between(1, nodes, seed, 'concurrentVictim'),
    3000,
  );
  return withEntries({ seed, settings, faultsMs: at + 60_000, entries: [] }, [
    ...commands,
    ...(share(seed, 'concurrentTroubled') < 0.5
      ? [{ at: at + between(100, 5000, seed, 'concurrentLossAt'), fault: loss }]
      : []),
  ]);
}

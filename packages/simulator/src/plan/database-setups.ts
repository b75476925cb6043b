/** Plans in which a stand-alone database is put under the cluster's control, while steps fail and the command or a node dies. */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault } from './fault.ts';
import { type FaultPlan, withEntries } from './fault-plan.ts';
import { type ClusterSettings, plainSettings, startupMs } from './settings.ts';

/** About as long as an undisturbed setup with its rollback. */
const SETUP_MS = 5000;

export function databaseSetupPlan(seed: number): FaultPlan {
  const nodes = between(2, 3, seed, 'setupNodes');
  const common = { members: [], stickiness: 1, migrationThreshold: 3 };
  const settings: ClusterSettings = {
    ...plainSettings,
    nodes,
    ...(nodes === 2 && { quorum: 'twoNode', fenceDelay: 'first' }),
    loadMs: 5000,
    resources: [
      { ...common, id: 'db', kind: 'promotable', timeoutMs: 10_000 },
      { ...common, id: 'address', kind: 'primitive' },
    ],
  };
  const has = (what: string, chance: number): boolean => share(seed, what) < chance;
  const node = between(1, nodes, seed, 'setupVia');
  const setup = operatorFault({
    type: 'setUpDatabase',
    node,
    ...(has('setupKilled', 0.4) && { killedAfter: 1 }),
    ...(has('setupCancelled', 0.3) && { cancelledAfterMs: between(200, SETUP_MS, seed, 'setupCancelledAt') }),
    ...(has('setupStopFails', 0.1) && { stopFails: true }),
  });
  const failure: Fault = {
    kind: 'agent',
    fault: { kind: 'fails', resource: pick(['db-p', 'address'], seed, 'setupFailing'), operation: 'start' },
    forMs: 30_000,
  };
  const victim = has('setupLosesOwn', 0.7) ? node : between(1, nodes, seed, 'setupVictim');
  const loss = nodeFault(pick(['power', 'crash', 'leave'] as const, seed, 'setupLoss'), victim, 3000);
  const ready = startupMs(settings) + 5000;
  const at = ready + 10_000;
  return withEntries({ seed, settings, faultsMs: at + 40_000, entries: [] }, [
    { at: ready, fault: operatorFault({ type: 'delete', resource: 'db' }) },
    { at: ready + 2000, fault: operatorFault({ type: 'delete', resource: 'address' }) },
    ...(has('setupFails', 0.4) ? [{ at: at - 1, fault: failure }] : []),
    { at, fault: setup },
    ...(has('setupTroubled', 0.6) ? [{ at: at + between(100, SETUP_MS, seed, 'setupLossAt'), fault: loss }] : []),
  ]);
}

/** Plans in which a service is added, changed or removed, while its start fails and the command or a node dies, or another node reboots. */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault } from './fault.ts';
import { type FaultPlan, withEntries } from './fault-plan.ts';
import { statelessService } from './services.ts';
import { type ClusterSettings, plainSettings, startupMs } from './settings.ts';

/** About as long as an undisturbed procedure with its rollback. */
const CHANGE_MS = 6000;

export function serviceChangePlan(seed: number): FaultPlan {
  const verb = (['add', 'set', 'remove', 'set'] as const)[seed % 4] ?? 'set';
  const nodes = between(2, 3, seed, 'serviceNodes');
  const settings: ClusterSettings = {
    ...plainSettings,
    nodes,
    ...(nodes === 2 && { quorum: 'twoNode', fenceDelay: 'first' }),
    ...(verb === 'set' && { selfHealing: true }),
    loadMs: 5000,
    resources: statelessService('standby', {
      program: verb === 'set' ? pick(['unit', 'command'] as const, seed, 'serviceProgram') : 'unit',
      ip: '10.0.0.100',
      warmUpMs: 0,
      ...(verb === 'add' && { isAbsent: true }),
    }),
  };
  const has = (what: string, chance: number): boolean => share(seed, what) < chance;
  const node = between(1, nodes, seed, 'serviceVia');
  const command = operatorFault({
    type: 'service',
    verb,
    resource: 'standby',
    node,
    ...(has('serviceKilled', 0.4) && { killedAfter: 1 }),
    ...(has('serviceCancelled', 0.2) && { cancelledAfterMs: between(200, CHANGE_MS, seed, 'serviceCancelledAt') }),
    ...(verb !== 'remove' && has('serviceUnreachable', 0.3) && { isUnreachable: true }),
  });
  const failure: Fault = {
    kind: 'agent',
    fault: { kind: 'fails', resource: 'standby-server', operation: 'start' },
    forMs: between(1000, CHANGE_MS, seed, 'serviceFailsFor'),
  };
  const victim = has('serviceLosesOwn', 0.7) ? node : between(1, nodes, seed, 'serviceVictim');
  const loss = nodeFault(pick(['power', 'crash', 'leave'] as const, seed, 'serviceLoss'), victim, 3000);
  const updateMs = between(4000, 2 * CHANGE_MS, seed, 'serviceUpdate');
  const reboot = operatorFault({ type: 'reboot', node: (node % nodes) + 1, updateMs, update: 'works' });
  const at = startupMs(settings) + 15_000;
  return withEntries({ seed, settings, faultsMs: at + 40_000, entries: [] }, [
    ...(verb !== 'remove' && has('serviceFails', 0.3) ? [{ at: at - 1, fault: failure }] : []),
    ...(verb !== 'set' && nodes === 3 && has('serviceBesideReboot', 0.5) ? [{ at: at - 7000, fault: reboot }] : []),
    { at, fault: command },
    ...(has('serviceTroubled', 0.6) ? [{ at: at + between(100, CHANGE_MS, seed, 'serviceLossAt'), fault: loss }] : []),
  ]);
}

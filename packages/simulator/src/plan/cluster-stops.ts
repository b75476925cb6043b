/**
 * Adds `cluster stop --all` to a plan: once among its faults, and in most plans once before them, where law S39 applies.
 * That stop may be slow, be requested twice, or overlap with the shutdown of a single node.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, operatorFault } from './fault.ts';
import { type FaultPlan, withEntries, withPrelude } from './fault-plan.ts';
import { primitivesOf, startupMs } from './settings.ts';

const PRELUDE_SHARE = 0.7;
/** Enough time to stop all resources and to start the daemons again. */
const STOP_MS = 20_000;
/** Longer than a watchdog waits on a node without quorum. */
const SLOW_STOP_MS = 8000;

const stop = (downMs: number): Fault => operatorFault({ type: 'stopCluster', downMs });

const slowStop = (resource: string): Fault => ({
  kind: 'agent',
  fault: { kind: 'long', resource, operation: 'stop', ms: SLOW_STOP_MS },
  forMs: 4000,
});

export function withClusterStops(plan: FaultPlan): FaultPlan {
  const { seed, settings, faultsMs } = plan;
  const downMs = pick([0, 2000, 8000], seed, 'stopDown');
  const stopped = withEntries(plan, [{ at: between(0, faultsMs, seed, 'stopAt'), fault: stop(downMs) }]);
  if (share(seed, 'stopPrelude') >= PRELUDE_SHARE) return stopped;

  const at = startupMs(settings);
  const [resource] = primitivesOf(settings.resources.filter(({ timeoutMs }) => timeoutMs !== undefined));
  const slow = resource === undefined ? [] : [{ at, fault: slowStop(resource) }];
  const leave: Fault = { kind: 'leave', node: between(1, settings.nodes, seed, 'stopNode'), forMs: downMs };
  const again = pick([[], [stop(downMs)], [leave]], seed, 'stopAgain');
  const entries = [...slow, { at, fault: stop(downMs) }, ...again.map((fault) => ({ at: at + 15, fault }))];
  return withPrelude(stopped, entries, at + STOP_MS + slow.length * SLOW_STOP_MS);
}

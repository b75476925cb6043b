/**
 * S28: a configuration error gets at most one node fenced.
 *
 * The law counts the requests to fence a member because of a stop that exited with "not configured". Members keep the
 * first failure only in memory, so the count restarts under a DC that has not seen it. It also restarts with each
 * `misconfigured` fault.
 */
import { type Cib, fencingFailures, resourceIdOf, whyNotFenced } from '@systole/cib';
import { lastFailureId, nodeState } from '@systole/crm';
import { exitCode } from '@systole/ra';
import type { Law } from '../shared/law.ts';

interface FencingRequest {
  readonly target: string;
  readonly incarnation: number | undefined;
  /** The daemons that had seen the failure at that time. */
  readonly witnesses: ReadonlySet<number>;
  /** The target has lost power since. Until then, a request that was cancelled may be repeated. */
  isExecuted: boolean;
}

/** The resource whose failed stop explains the fencing of a member. A stop that must not fence counts if there is no other. */
function causeOf(cib: Cib | undefined, target: string): string | undefined {
  const state = cib && nodeState(cib, target);
  if (cib === undefined || state?.inCluster !== 'true') return undefined;
  const stops = state.history
    .flatMap(({ id, operations }) =>
      operations.flatMap((one) =>
        one.id === lastFailureId(id) && one.operation === 'stop' ? [{ ...one, resource: id }] : [],
      ),
    )
    .toSorted((a, b) => b.callId - a.callId);
  const cause =
    stops.find(({ resource }) => whyNotFenced(fencingFailures(cib), resource, target) === undefined) ?? stops[0];
  return cause?.exitCode === exitCode.configured ? resourceIdOf(cause.resource) : undefined;
}

export function fencesOneAtMost(): Law {
  const first = new Map<string, FencingRequest>();
  /** For each daemon, the resource whose failed stop is the reason for the fencing that it has just reported. */
  const reasons = new Map<number, string>();
  /** The daemons that have seen a stop fail, by resource and node. */
  const witnesses = new Map<string, Set<number>>();
  const cibs = new Map<number, Cib>();
  const faultEnds = new Map<string, number>();
  return {
    id: 'S28',
    statement: 'a configuration error fences at most one node',
    see: (event, world) => {
      if (event.type === 'fault' && event.fault.kind === 'agent' && event.fault.fault.kind === 'misconfigured') {
        const { resource } = event.fault.fault;
        const end = faultEnds.get(resource) ?? 0;
        if (end <= world.now) first.delete(resource);
        faultEnds.set(resource, Math.max(end, world.now + event.fault.forMs));
      }
      if (event.type === 'power' && !event.isOn)
        for (const request of first.values()) request.isExecuted ||= request.target === world.nameOf(event.machine);
      if (event.type !== 'seen') return undefined;
      const { daemon, seen } = event;
      if (seen.part !== 'crm') return undefined;
      const { effect } = seen;
      if (effect.type === 'cibChanged') cibs.set(daemon, effect.after);
      if (effect.type === 'report' && effect.event === 'resource.failed') {
        const { resource, node, operation, exitCode: code } = effect.fields;
        const key = `${resourceIdOf(String(resource))} ${String(node)}`;
        if (operation === 'stop' && code === exitCode.configured)
          witnesses.set(key, (witnesses.get(key) ?? new Set()).add(daemon));
      }
      if (effect.type === 'report' && effect.event === 'fencing.requested') {
        const target = String(effect.fields['target']);
        const failed = causeOf(cibs.get(daemon), target);
        if (failed !== undefined && witnesses.has(`${failed} ${target}`)) reasons.set(daemon, failed);
      }
      const resource = reasons.get(daemon);
      if (effect.type !== 'fence' || resource === undefined) return undefined;
      reasons.delete(daemon);
      const { target, incarnation } = effect;
      const earlier = first.get(resource);
      if (earlier?.witnesses.has(daemon) !== true) {
        const seenBy = new Set(witnesses.get(`${resource} ${target}`));
        first.set(resource, { target, incarnation, isExecuted: false, witnesses: seenBy });
        return undefined;
      }
      if (earlier.target === target && (earlier.incarnation === incarnation || !earlier.isExecuted)) return undefined;
      return `${target} is fenced for the misconfigured ${resource}, for which ${earlier.target} was fenced already`;
    },
  };
}

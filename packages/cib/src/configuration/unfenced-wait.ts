/**
 * For clusters without fencing: how long recovery waits for a lost node to stop its resources. The DC and the checks that
 * announce the wait both use this rule.
 */
import { readDuration } from '@systole/kernel';
import type { Configuration } from '../model/configuration.ts';
import type { Primitive, Resource } from '../model/resources.ts';
import { allPrimitives } from './primitives.ts';
import { mustRunOnce, recoveryClass } from './recovery-class.ts';
import { clusterOption } from '../options/read.ts';

/** The time allowed for a partition without quorum to plan its stops. */
const planningMs = 1000;

/**
 * The wait for one top-level resource, whose members stop sequentially. Only stops with a configured timeout count, and
 * only if `no-quorum-policy` stops resources.
 */
export function unfencedWaitMs(
  configuration: Configuration,
  resource: Resource,
  isRunning: (primitive: string) => boolean = () => true,
): number {
  // Without fencing, the policy `fence` stops resources as well, and `demote` stops those that are not promotable.
  const policy = clusterOption(configuration, 'no-quorum-policy');
  if (policy === 'ignore' || policy === 'freeze') return 0;
  const stopsMs = allPrimitives([resource])
    .filter(({ id }) => isRunning(id) && mustRunOnce(recoveryClass(configuration, id)))
    .reduce((sum, primitive) => sum + stopTimeoutMs(configuration, primitive), 0);
  const maxMs = clusterOption(configuration, 'unfenced-wait-max') ?? Infinity;
  return stopsMs === 0 ? 0 : Math.min(stopsMs + planningMs, maxMs);
}

function stopTimeoutMs({ resources }: Configuration, { operations, template }: Primitive): number {
  const base = template === undefined ? undefined : resources.find(({ id }) => id === template);
  const inherited = base?.kind === 'template' ? base.operations.list : [];
  const stop = [...operations.list, ...inherited].find(({ name }) => name === 'stop');
  return readDuration(stop?.timeout ?? '')?.ms ?? 0;
}

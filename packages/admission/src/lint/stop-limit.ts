/**
 * A node that loses quorum must stop its services before its watchdog resets it, whatever their stop timeouts are. Nearly
 * every stop timeout is longer than that, and nearly every stop much shorter, so only evidence of a slow stop is a warning.
 */
import type { StatusReport } from '@systole/api';
import {
  allPrimitives,
  type Cib,
  clusterOption,
  type Configuration,
  defaultGraceMs,
  fencingGraceMs,
  operationAttributes,
  optionValue,
  type Primitive,
  quorumWaitMaxMs,
  recoveryClass,
  type Resource,
  resourceIdOf,
} from '@systole/cib';
import { formatDuration } from '@systole/kernel';
import type { Finding } from './finding.ts';

export interface StopLimit {
  /** The time between the start of the stops and the reset, after a network failure. */
  readonly limitMs: number;
  readonly watchdogMs: number;
  readonly graceMs: number;
}

/** Undefined if the nodes have no watchdog, or never stop services for lack of quorum. */
export function stopLimit(
  configuration: Configuration,
  { selfFencing, quorum }: Pick<StatusReport, 'selfFencing' | 'quorum'>,
): StopLimit | undefined {
  const watchdogMs = 1000 * (selfFencing?.watchdog?.countdownS ?? 0);
  const members = configuration.nodes.filter(({ type = 'member' }) => type === 'member');
  const keepsQuorum = members.length < 2 || (quorum.isTwoNode === true && quorum.device === undefined);
  if (watchdogMs === 0 || keepsQuorum || clusterOption(configuration, 'no-quorum-policy') !== 'stop') return undefined;
  const graceMs = fencingGraceMs(configuration);
  return { limitMs: watchdogMs - Math.min(graceMs, quorumWaitMaxMs(watchdogMs)), watchdogMs, graceMs };
}

const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`;

const describeLimit = ({ limitMs }: StopLimit): string =>
  `a node that is cut off from the cluster has ${seconds(limitMs)} to stop its services before its watchdog resets it`;

/** `stopMs` is how long the service is known to need, and `evidence` says how that is known. */
export function slowStop(id: string, stopMs: number, evidence: string, limit: StopLimit): Finding | undefined {
  if (stopMs <= limit.limitMs) return undefined;
  const watchdogS = Math.floor((stopMs + Math.min(limit.graceMs, Math.max(stopMs, defaultGraceMs))) / 1000) + 1;
  return {
    code: 'stop.tooSlow',
    level: 'warning',
    id,
    text: `${id} ${evidence} ${seconds(stopMs)} to stop, but ${describeLimit(limit)}`,
    advice:
      `make sure that ${id} recovers from a power loss, or accept slower failovers: set fencing-watchdog-timeout=${2 * watchdogS + 2}s, ` +
      `and then watchdog_timeout: ${watchdogS}s on every node (docs/how-to/fencing.md#slow-stops)`,
  };
}

const servicesWithState = (configuration: Configuration): readonly Resource[] =>
  configuration.resources.filter(
    (resource) =>
      resource.kind !== 'template' &&
      recoveryClass(configuration, resource.id) !== 'stateless' &&
      !(resource.kind === 'primitive' && resource.agent?.class === 'stonith'),
  );

/** The longest successful stop that any node still has on record. */
const measuredStopMs = ({ status }: Cib, { id }: Primitive): number =>
  Math.max(
    0,
    ...status.nodes
      .flatMap(({ history }) => history.filter((one) => resourceIdOf(one.id) === id))
      .flatMap(({ operations }) =>
        operations.filter(({ operation, exitCode }) => operation === 'stop' && exitCode === 0),
      )
      .map(({ execMs = 0 }) => execMs),
  );

/** Services whose last stop would not have finished. The members of a group stop one after another. */
export const slowStops = (cib: Cib, limit: StopLimit): readonly Finding[] =>
  servicesWithState(cib.configuration).flatMap((service) => {
    const stopMs = allPrimitives([service]).reduce((sum, primitive) => sum + measuredStopMs(cib, primitive), 0);
    return slowStop(service.id, stopMs, 'last took', limit) ?? [];
  });

const configuredStopMs = ({ operations }: Primitive): number => {
  const timeout = operations.list.find(({ name }) => name === 'stop')?.timeout;
  return timeout === undefined ? 0 : optionValue(operationAttributes.timeout, timeout);
};

/** States the limit if it is shorter than the configured stop timeout of a service that `includes` selects. */
export function stopLimitNote(
  configuration: Configuration,
  limit: StopLimit,
  includes: (id: string) => boolean,
): string | undefined {
  const timeouts = servicesWithState(configuration)
    .filter(({ id }) => includes(id))
    .map((service) => ({ id: service.id, ms: Math.max(0, ...allPrimitives([service]).map(configuredStopMs)) }));
  const [longest] = timeouts.toSorted((a, b) => b.ms - a.ms);
  if (longest === undefined || longest.ms <= limit.limitMs) return undefined;
  return `${describeLimit(limit)}, although the stop timeout of ${longest.id} is ${formatDuration(longest.ms)}. If a stop can take longer, see docs/how-to/fencing.md#slow-stops`;
}

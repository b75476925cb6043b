/** Warns when a resource that allows duplicates has to wait for others, and when a change makes a failover slower. */
import {
  clusterWait,
  type Configuration,
  constraintPurpose,
  fastFailoversOf,
  mustRunOnce,
  type Recovery,
  recoveryClass,
  recoveryOf,
  type Resource,
  rootObstacle,
  whyNotStateless,
} from '@systole/cib';
import { listed, sh } from '@systole/kernel';
import type { Finding } from './finding.ts';
import { warning } from './violation.ts';

const manual = 'docs/getting-started/concepts.md#stateless-resources';

function remedyFor(obstacle: Recovery['obstacle']): string {
  if (obstacle?.type === 'order') return `if the order need not be enforced, make it Optional; see ${manual}`;
  if (obstacle?.type === 'colocation')
    return `if the colocation is only a preference, give it a finite score; see ${manual}`;
  return `if that is not intended, see ${manual}`;
}

/** One finding for each cause, which names all the resources that it holds back. */
function slowFailovers(configuration: Configuration, resources: readonly Resource[]): readonly Finding[] {
  const waitsFor = clusterWait(configuration);
  if (waitsFor === undefined) return [];
  const byReason = Map.groupBy(resources, ({ id }) => whyNotStateless(configuration, id));
  return [...byReason].map(([reason, held]) => {
    const ids = held.map(({ id }) => id);
    const [first = ''] = ids;
    return warning(
      ['failover.slow', first, waitsFor, ...ids],
      `the failover of ${listed(ids)} waits for ${waitsFor}, because ${reason}`,
      remedyFor(rootObstacle(configuration, first)?.obstacle),
    );
  });
}

function orderedStarts(configuration: Configuration, { id }: Resource): readonly Finding[] {
  return (recoveryOf(configuration, id).startsAfter ?? []).flatMap(({ order, other }) => {
    const constraint = configuration.constraints.find((one) => one.id === order);
    const isOneWay = constraint?.kind === 'order' && constraint.symmetrical === false;
    // Waiting is the purpose of `--needs`.
    if (isOneWay && constraintPurpose(constraint) === 'needs') return [];
    const stops = isOneWay ? '' : `, and stops on every node whenever ${other} stops or moves`;
    return warning(
      ['failover.ordered', order, id, other],
      `because of the order ${order}, the stateless resource ${id} cannot start while ${other} is down${stops}`,
      `if ${id} can reconnect to ${other}, make the order Optional: ${sh`systole configure edit ${order}`}`,
    );
  });
}

const ineffectiveFastFailovers = (configuration: Configuration): readonly Finding[] =>
  fastFailoversOf(configuration).flatMap(({ service: { name }, obstacle }) =>
    obstacle === undefined
      ? []
      : warning(
          ['failover.notFast', name, obstacle],
          `${name} does not fail over fast, because ${obstacle}`,
          'see docs/how-to/fast-failover.md#requirements',
        ),
  );

export function recoveryWaits(configuration: Configuration): readonly Finding[] {
  const { resources } = configuration;
  // Fence devices and connections only inherit the attribute, and are never stateless.
  const held = resources.filter(({ id }) => {
    const { class: name, obstacle } = recoveryOf(configuration, id);
    return name === 'dependent' && obstacle?.type !== 'agent';
  });
  return [
    ...slowFailovers(configuration, held),
    ...ineffectiveFastFailovers(configuration),
    ...resources.flatMap((one) => orderedStarts(configuration, one)),
  ];
}

/** The stateless resources that a change makes exclusive. That is no problem by itself, so `verify` does not report it. */
export const noLongerStateless = (before: Configuration, after: Configuration): readonly Finding[] =>
  slowFailovers(
    after,
    after.resources.filter(
      ({ id }) => recoveryClass(before, id) === 'stateless' && mustRunOnce(recoveryClass(after, id)),
    ),
  );

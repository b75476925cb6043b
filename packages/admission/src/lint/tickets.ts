/**
 * Lint checks for automatic ticket failover: the site that loses a ticket must stop its resources before another site
 * starts them.
 */
import {
  clusterOptions,
  type Configuration,
  membersOf,
  namedResources,
  operationAttributes,
  optionValue,
  type Resource,
  resourcesWithin,
  unconditionalValues,
} from '@systole/cib';
import { formatDuration, readDuration } from '@systole/kernel';
import { clusterOptionsOf } from '@systole/language/model/cluster-options';
import type { Item } from '@systole/language/model/items';
import type { Finding } from './finding.ts';

export function tickets(configuration: Configuration, items: readonly Item[]): readonly Finding[] {
  const options = clusterOptionsOf(items);
  const automatic = options
    .get('ticket-auto')
    .split(/[\s,]+/)
    .filter((id) => id !== '');
  const afterMs = options.get('ticket-acquire-after');
  const written = options.written('ticket-acquire-after') ?? clusterOptions['ticket-acquire-after'].default;
  const all = new Map(configuration.resources.flatMap(resourcesWithin).map((resource) => [resource.id, resource]));
  const fallback = optionValue(
    operationAttributes.timeout,
    unconditionalValues(configuration.operationDefaults).get('timeout'),
  );
  return automatic.flatMap((id): readonly Finding[] => {
    const asking = configuration.constraints.filter((one) => one.kind === 'ticket' && one.ticket === id);
    if (asking.length === 0) {
      const text = `ticket-auto includes ${id}, but no constraint uses that ticket`;
      return [
        {
          code: 'ticket.unused',
          fields: [id],
          level: 'warning',
          text,
          advice: `systole configure rsc_ticket ID ${id}: RESOURCE, or remove it from ticket-auto`,
        },
      ];
    }
    const frozen = asking.find((one) => one.kind === 'ticket' && one.lossPolicy === 'freeze');
    if (frozen !== undefined) {
      const text = `ticket-auto cannot move ${id}: with loss-policy=freeze in ${frozen.id}, the ticket stays pinned to its site`;
      return [
        {
          code: 'ticket.frozen',
          fields: [id, frozen.id],
          level: 'warning',
          text,
          advice: 'use loss-policy=stop, demote or fence for automatic failover',
        },
      ];
    }
    const [longest] = asking
      .flatMap(namedResources)
      .flatMap((name) => all.get(name) ?? [])
      .map((resource) => ({ resource: resource.id, ms: stopMs(resource, fallback) }))
      .toSorted((a, b) => b.ms - a.ms);
    if (longest === undefined || longest.ms < afterMs) return [];
    const { resource, ms } = longest;
    const text = `another site starts the resources of ticket ${id} ${written} after this site loses it, but ${resource} may take ${formatDuration(ms)} to stop`;
    const enough = formatDuration(ms + 15_000);
    return [
      {
        code: 'ticket.slowStop',
        fields: [id, resource, ms, afterMs],
        level: 'warning',
        text,
        advice: `at all sites: systole configure property ticket-acquire-after=${enough}`,
      },
    ];
  });
}

const msOf = (text: string | undefined): number | undefined => readDuration(text ?? '')?.ms;

/** Returns the worst-case stop time. Group members stop in sequence, so their timeouts add up. */
function stopMs(resource: Resource, fallback: number): number {
  if (resource.kind === 'primitive' || resource.kind === 'template')
    return msOf(resource.operations.list.find(({ name }) => name === 'stop')?.timeout) ?? fallback;
  return membersOf(resource).reduce((sum, member) => sum + stopMs(member, fallback), 0);
}

/** Which services ask for a fast failover, and whether the configuration allows it. Decision 31 describes the protocol. */
import { traitsOf } from '@systole/ra/traits';
import type { Configuration } from '../model/configuration.ts';
import type { Primitive, Resource } from '../model/resources.ts';
import { clusterOption, metaAttribute, unconditionalValues } from '../options/read.ts';
import { allPrimitives } from './primitives.ts';
import { type Tie, tiesOf } from './recovery-ties.ts';
import { type ServiceParts, servicesOfConfiguration } from './services.ts';

/** A shorter lease could expire during an ordinary change of the membership. */
export const fastFailoverMinMs = 500;

export interface FastFailover {
  readonly service: ServiceParts;
  readonly delayMs: number;
  /** Why the failover waits for fencing anyway, as a clause that can follow "because". */
  readonly obstacle?: string;
}

function fastFailoverDelay({ meta }: Resource): number | undefined {
  const ms = metaAttribute(unconditionalValues(meta), 'fast-failover');
  return ms > 0 ? Math.max(fastFailoverMinMs, ms) : undefined;
}

/** Whether the agent has the action `kill`. */
const canBeKilled = ({ agent }: Primitive): boolean =>
  agent?.class === 'systemd' || traitsOf(agent).canBeKilled === true;

function ownObstacle(configuration: Configuration, { name, tops, volume }: ServiceParts): string | undefined {
  if (volume === undefined || volume.clone === name) return `${name} is not a service on a replicated volume`;
  if (!clusterOption(configuration, 'fencing-enabled')) return 'fencing is disabled';
  const policy = clusterOption(configuration, 'no-quorum-policy');
  if (policy === 'ignore' || policy === 'freeze') return `no-quorum-policy is ${policy}`;
  const own = configuration.resources.filter(({ id }) => tops.includes(id) && id !== volume.clone);
  if (own.some(({ kind }) => kind !== 'group' && kind !== 'primitive')) return `${name} runs on several nodes`;
  const other = allPrimitives(own).find((one) => !canBeKilled(one));
  return other && `${other.id} is not a unit, a command, a Compose project or an ocf:systole:vip address`;
}

function tieObstacle(ties: readonly Tie[], { ids }: ServiceParts, isFast: (id: string) => boolean): string | undefined {
  for (const { type, id, relation, subjects, others } of ties) {
    if (relation === 'supports' || !subjects.some((one) => ids.includes(one))) continue;
    if (type === 'ticket') return `the constraint ${id} requires a ticket`;
    const slow = others.find((one) => !isFast(one));
    if (slow !== undefined) return `the ${type} ${id} requires ${slow}, whose failover waits for fencing`;
  }
  return undefined;
}

/** A service may depend only on stateless resources, and on other services that fail over fast. */
export function findFastFailovers(
  configuration: Configuration,
  isStateless: (id: string) => boolean,
): readonly FastFailover[] {
  const delays = new Map(configuration.resources.map((one) => [one.id, fastFailoverDelay(one)]));
  if (delays.values().every((ms) => ms === undefined)) return [];
  const ties = tiesOf(configuration);
  const found: { service: ServiceParts; delayMs: number; obstacle?: string }[] = [];
  for (const service of servicesOfConfiguration(configuration)) {
    const delayMs = delays.get(service.name);
    if (delayMs !== undefined) found.push({ service, delayMs });
  }
  const isFast = (id: string): boolean =>
    isStateless(id) || found.some(({ service, obstacle }) => obstacle === undefined && service.ids.includes(id));
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const one of found.filter(({ obstacle }) => obstacle === undefined)) {
      const obstacle = ownObstacle(configuration, one.service) ?? tieObstacle(ties, one.service, isFast);
      if (obstacle === undefined) continue;
      one.obstacle = obstacle;
      hasChanged = true;
    }
  }
  return found;
}

/** Warns about database agents that can promote outdated data, especially when self-healing retries a crashed primary. */
import { allPrimitives, type Configuration, type Resource, templatesIn } from '@systole/cib';
import { sh } from '@systole/kernel';
import { type Finding, isYes, values } from './finding.ts';
import { warning } from './violation.ts';

const hazards: ReadonlyMap<string, string> = new Map([
  ['redis', 'could be promoted again with the old data on its disk, which the replicas would then copy'],
  ['pgsqlms', 'could start as a standby although its data has diverged'],
]);

const staleRedisReplica = (id: string): Finding =>
  warning(
    id,
    `${id} uses ocf:heartbeat:redis, which can promote a disconnected replica; the other servers then discard their newer data`,
    'switch to ocf:systole:redis, as examples/redis/README.md describes',
  );

export function unsafeRetries({ resources, resourceDefaults }: Configuration): readonly Finding[] {
  const templates = templatesIn(resources);
  const setting = (...owners: readonly (Pick<Resource, 'meta'> | undefined)[]): string | undefined =>
    owners.map((owner) => values(owner?.meta ?? [], 'self-healing')).find((value) => value !== undefined);
  return resources.flatMap((clone) => {
    if (clone.kind !== 'clone' || !isYes(values(clone.meta, 'promotable'))) return [];
    return allPrimitives([clone]).flatMap((primitive) => {
      const template = templates.get(primitive.template ?? '');
      const agent = primitive.agent ?? template?.agent;
      const hazard = agent?.provider === 'heartbeat' ? hazards.get(agent.type) : undefined;
      const own = setting(primitive, template);
      if (hazard === undefined) return [];
      const always = agent?.type === 'redis' ? [staleRedisReplica(primitive.id)] : [];
      if (!isYes(own ?? setting(clone.member, clone, { meta: resourceDefaults }))) return always;
      const retried = warning(
        clone.id,
        `self-healing retries a crashed primary of ${clone.id}, which ${hazard}`,
        sh`systole resource meta ${own === undefined ? clone.id : primitive.id} set self-healing false`,
      );
      return [...always, retried];
    });
  });
}

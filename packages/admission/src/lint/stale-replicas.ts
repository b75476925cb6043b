/** Warns about the database agent that can promote outdated data. */
import { allPrimitives, type Configuration, templatesIn, traitsOf } from '@systole/cib';
import { type Finding, isYes, values } from './finding.ts';
import { warning } from './violation.ts';

export function staleRedisReplicas({ resources }: Configuration): readonly Finding[] {
  const templates = templatesIn(resources);
  const clones = resources.filter((one) => one.kind === 'clone' && isYes(values(one.meta, 'promotable')));
  return allPrimitives(clones).flatMap(({ id, template = '', agent = templates.get(template)?.agent }) =>
    traitsOf(agent).promotesOutdatedData
      ? warning(
          ['redis.staleReplica', id],
          `${id} uses ocf:heartbeat:redis, which can promote a disconnected replica; the other servers then discard their newer data`,
          'switch to "systole redis setup", as docs/reference/redis.md describes',
        )
      : [],
  );
}

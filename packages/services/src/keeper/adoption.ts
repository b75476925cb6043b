/** What a deploy or a package upgrade has changed identically on all nodes becomes the next version of a service's files. */
import { attributesOn, type Cib, nodeFacts, proceduresIn, readFact, versionsOf } from '@systole/cib';

export interface Adoption {
  readonly service: string;
  readonly current: string;
  /** That of the changes. */
  readonly digest: string;
}

/**
 * The adoptions that this node should begin. Every member must have reported, because one that is offline may still have the previous
 * package, which needs the previous files.
 */
export function adoptionsDue(cib: Cib, self: string): readonly Adoption[] {
  if (cib.header.hasQuorum !== true || proceduresIn(cib.status).length > 0) return [];
  const members = cib.configuration.nodes.filter(({ type = 'member' }) => type === 'member').map(({ name }) => name);
  return [...versionsOf(cib.configuration)].flatMap(([service, { files: current }]) => {
    const reportOn = (node: string) => readFact(attributesOn(cib, node), nodeFacts.versions, service)?.files;
    const digest = reportOn(self)?.updated?.digest;
    if (current === undefined || digest === undefined) return [];
    const nodes = members.filter((node) => reportOn(node)?.state !== 'excluded').toSorted();
    const agrees = (node: string): boolean => {
      const { version, updated, state } = reportOn(node) ?? {};
      return state === 'ready' && version === current && updated?.digest === digest;
    };
    return nodes[0] === self && nodes.every(agrees) ? { service, current, digest } : [];
  });
}

/** Records in the configuration which services have their data on this node, so that the cluster still knows when the node is down. */
import { diff } from '@systole/cib';
import { clusterAuthor, isActive, keepsDataNodes } from '@systole/crm';
import type { Logger } from '@systole/linux/system/log';
import { dataNodeChanges, withDataNodes } from '@systole/services/definition/data-nodes';
import type { ObservedData } from '@systole/services/state/service-data';
import type { Backend } from '../../http/request/backend.ts';

interface RecorderParts extends Pick<Backend, 'node' | 'request'> {
  readonly log: Pick<Logger, 'info'>;
}

/** After a conflict with another change, the next inspection tries again. @throws Error if the change is refused. */
export async function recordDataNodes(
  { node, request, log }: RecorderParts,
  observed: readonly ObservedData[],
): Promise<void> {
  if (!node.controller.supports(keepsDataNodes)) return;
  const { cib, self } = node;
  const active = Map.groupBy(
    cib.status.nodes.flatMap(({ id, name = id, history }) =>
      history.filter(isActive).map((one) => ({ name, id: one.id })),
    ),
    ({ id }) => id,
  );
  const hostsOf = (primitive: string): readonly string[] => active.get(primitive)?.map(({ name }) => name) ?? [];
  const changes = dataNodeChanges(cib, { self, observed, hostsOf });
  if (changes.length === 0) return;
  const answer = await request({
    type: 'change',
    change: diff(cib, { ...cib, configuration: withDataNodes(cib.configuration, changes) }),
    user: clusterAuthor,
    command: `record where the data of ${changes.map(({ service }) => service).join(', ')} is`,
    override: 'force',
    ifEpoch: cib.version.epoch,
  });
  if (!answer.ok && answer.code !== 'conflict') throw new Error(answer.message);
  for (const { service, node: home } of answer.ok ? changes : [])
    log.info(
      { event: 'service.dataNode', resource: service },
      home === undefined
        ? `${service} no longer keeps its data on a local disk, so it can fail over`
        : `${service} keeps data on the local disk of ${home}, so it runs only there`,
    );
}

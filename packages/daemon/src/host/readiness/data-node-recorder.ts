/** Records in the configuration where the services on this node have their data, so that the cluster still knows when the node is down or a mount is missing. */
import { diff } from '@systole/cib';
import { clusterAuthor, isActive } from '@systole/crm';
import { listed, printable } from '@systole/kernel';
import type { Logger } from '@systole/linux/system/log';
import { dataRecordChanges, type NodeKnowledge, withDataRecordChanges } from '@systole/services/definition/data-nodes';
import type { Backend } from '../../http/request/backend.ts';

interface RecorderParts extends Pick<Backend, 'node' | 'request'> {
  readonly log: Pick<Logger, 'info'>;
}

/** After a conflict with another change, the next inspection tries again. @throws Error if the change is refused. */
export async function recordDataNodes(
  { node, request, log }: RecorderParts,
  found: Pick<NodeKnowledge, 'observed' | 'mountsOf'>,
): Promise<void> {
  const { cib, self } = node;
  const active = Map.groupBy(
    cib.status.nodes.flatMap(({ id, name = id, history }) =>
      history.filter(isActive).map((one) => ({ name, id: one.id })),
    ),
    ({ id }) => id,
  );
  const hostsOf = (primitive: string): readonly string[] => active.get(primitive)?.map(({ name }) => name) ?? [];
  const changes = dataRecordChanges(cib, { self, hostsOf, ...found });
  const services = [...new Set([...changes.nodes, ...changes.mounts].map(({ service }) => service))];
  if (services[0] === undefined) return;
  const answer = await request({
    type: 'change',
    change: diff(cib, { ...cib, configuration: withDataRecordChanges(cib.configuration, changes) }),
    user: clusterAuthor,
    command: `record where the data of ${services.join(', ')} is`,
    origin: { type: 'service', verb: 'set', service: services[0] },
    override: 'force',
    ifEpoch: cib.version.epoch,
  });
  if (!answer.ok && answer.code !== 'conflict') throw new Error(answer.message);
  if (!answer.ok) return;
  for (const { service, mounts } of changes.mounts)
    log.info(
      { event: 'service.dataMounts', resource: service },
      `${service} keeps data in ${printable(listed(mounts))}, so it starts only if that is mounted`,
    );
  for (const { service, node: home } of changes.nodes)
    log.info(
      { event: 'service.dataNode', resource: service },
      home === undefined
        ? `${service} no longer keeps its data on a local disk, so it can fail over`
        : `${service} keeps data on the local disk of ${home}, so it runs only there`,
    );
}

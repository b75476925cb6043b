/**
 * Works out which reservation keys `fence_scsi` has on the disks of a cluster that is adopted. With the wrong keys,
 * fencing would report success while the lost node can still write, or would evict a healthy node.
 */
import { allPrimitives, type Configuration, nodelistIndexOf } from '@systole/cib';
import { fail, nodeIdOf, ok, type Result } from '@systole/kernel';
import type { TakeoverFinding } from './finding.ts';

export interface ScsiEvidence {
  /** The node that runs the command. */
  readonly self: string;
  /** The key that `fence_scsi` last registered on this machine. */
  readonly ownKey: string | undefined;
  /** Node ids in the order of this machine's `corosync.conf`; empty without that file. */
  readonly corosyncIds: readonly string[];
}

/** The start of a key is a hash of the cluster name. */
const clusterHashLength = 4;

/** Whether a device derives keys from the node list, rather than from node names or a `key` parameter. */
function derivesKeysFromNodelist({ resources }: Configuration): boolean {
  const templates = resources.filter((resource) => resource.kind === 'template');
  return allPrimitives(resources).some((primitive) => {
    const template = templates.find(({ id }) => id === primitive.template);
    const pairs = [...primitive.parameters, ...(template?.parameters ?? [])].flatMap((set) => set.pairs);
    const hasOtherKeys = pairs.some(({ name, value }) => name === 'key' || (name === 'key_value' && value === 'hash'));
    return (primitive.agent ?? template?.agent)?.type === 'fence_scsi' && !hasOtherKeys;
  });
}

/** Node names in the order from which the keys were derived; empty if no order has to be recorded. */
export function scsiNodelist(
  saved: Configuration,
  evidence: ScsiEvidence,
): Result<readonly string[], Pick<TakeoverFinding, 'text' | 'advice'>> {
  const { self, ownKey, corosyncIds } = evidence;
  const members = saved.nodes.filter(({ type = 'member' }) => type === 'member');
  // Pacemaker's node ids are numbers. A cluster that was adopted before has its indexes already.
  const hasNumbers = members.every((node) => /^\d+$/.test(node.id) && nodelistIndexOf(node) === undefined);
  // Our own cibadmin prints numbers too. They are derived from the names, and so are that cluster's keys.
  const isPacemakers = hasNumbers && members.some(({ id, name }) => id !== String(nodeIdOf(name)));
  if (!isPacemakers || !derivesKeysFromNodelist(saved)) return ok([]);

  const ids = members.map(({ id }) => id);
  const order = ids.every((id) => corosyncIds.includes(id))
    ? corosyncIds
    : ids.toSorted((a, b) => Number(a) - Number(b));
  const nodelist = order.map((id) => members.find((node) => node.id === id)?.name ?? '');
  if (ownKey === undefined) return ok(nodelist);

  const registered = Number(ownKey.slice(clusterHashLength));
  if (registered === nodelist.indexOf(self)) return ok(nodelist);
  return fail({
    text: `fence_scsi would remove the wrong keys: it has registered ${ownKey} for ${self}, whose index in Corosync's node list is ${nodelist.indexOf(self)}`,
    advice:
      'restore the order of the nodes in corosync.conf, or set key_value=hash on the device while Pacemaker still manages it',
  });
}

/** Objects to `allow-duplicates` on resources that store data, and on those that may only have inherited it by accident. */
import {
  addressAgentTypes,
  type AgentName,
  allPrimitives,
  type Configuration,
  fromDefaults,
  type Primitive,
  recoveryOf,
  type Resource,
  templatesIn,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import { type Finding, values } from './finding.ts';
import { error, warning } from './violation.ts';

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/u));

const dataAgents =
  words(`Filesystem LVM LVM-activate Raid1 mdraid ZFS drbd volume iSCSILogicalUnit iSCSITarget nfsserver exportfs
  pgsql pgsqlms mysql mariadb galera redis oracle db2 SAPDatabase SAPHana slapd rabbitmq-cluster VirtualDomain Xen`);

const dataUnits =
  /^(?:postgresql|mariadb|mysqld?|redis|valkey|mongod|slapd|rabbitmq|nfs-server|nfs-kernel-server|nfs-ganesha)(?:-server|-[\d.]+)?(?:@.*|\.service)?$/u;

/** Any number of nodes can mount these without fencing. */
const networkFileSystems = words('nfs nfs4 cifs smb3 smbfs glusterfs ceph cephfs tmpfs none');

/** These manage only addresses, routes and the like. */
const harmlessAgents = addressAgentTypes.union(words('IPsrcaddr Route SendArp check ping ipvs ipvs-sync notify dummy'));

function storesData(agent: AgentName, fstype: string | undefined, top: Resource): boolean {
  // Each instance of a cloned unit has its own data, as a local cache does.
  if (agent.class !== 'ocf') return top.kind !== 'clone' && dataUnits.test(agent.type);
  return dataAgents.has(agent.type) && !(agent.type === 'Filesystem' && networkFileSystems.has(fstype ?? ''));
}

export function unsafeDuplicates(configuration: Configuration): readonly Finding[] {
  const templates = templatesIn(configuration.resources);
  const check = ({ id, template: name = '', ...own }: Primitive, top: Resource): readonly Finding[] => {
    const { allowance, obstacle } = recoveryOf(configuration, id);
    const template = templates.get(name);
    const agent = own.agent ?? template?.agent;
    if (allowance?.type !== 'allow-duplicates' || agent === undefined || obstacle?.type === 'agent') return [];
    const has =
      allowance.from === id ? 'has allow-duplicates=true' : `inherits allow-duplicates=true from ${allowance.from}`;
    const forbid = sh`systole resource meta ${id} set allow-duplicates false`;
    const fstype = values(own.parameters, 'fstype') ?? values(template?.parameters ?? [], 'fstype');
    if (storesData(agent, fstype, top))
      return [
        error(id, `${id} stores data but ${has}, so it runs twice in a split brain and can corrupt its data`, forbid),
      ];
    if (allowance.from !== fromDefaults || top.kind === 'clone' || harmlessAgents.has(agent.type)) return [];
    const advice = `if it stores data: ${forbid}; otherwise, set the attribute to true on the resource itself`;
    return [warning(id, `${id} ${has}, so it runs twice in a split brain`, advice)];
  };
  return configuration.resources.flatMap((top) => allPrimitives([top]).flatMap((one) => check(one, top)));
}

/**
 * What published fence agents do to their target. Metadata does not reveal this: an agent that blocks a network has the
 * same actions as one that cuts power.
 */
import type { AgentName } from '@systole/cib';

/** Agent names without the prefix `fence_`. */
const families = {
  /** Powers the one machine at its address. */
  bmc: `alom amt amt_ws drac idrac ilo ilo2 ilo3 ilo3_ssh ilo4 ilo4_ssh ilo5 ilo5_ssh ilo_mp ilo_ssh imm ipmilan
    ipmilanplus redfish rsa rsb`,
  /** Powers the outlet or blade that the plug names. */
  pdu: `apc apc_snmp bladecenter cdu cisco_ucs cyberpower_ssh drac5 eaton_snmp eaton_ssh emerson eps hds_cb hpblade
    ibmblade ilo_moonshot intelmodular ipdu lindypdu netio netns powerman raritan raritan_px3 tripplite_snmp wti`,
  /** Powers the guest that the plug names. */
  hypervisor: 'ldom lpar pve rhevm vbox virsh virt vmware vmware_rest vmware_soap xenapi xvm zvmip',
  /** Powers the instance that the plug names. */
  cloud: 'aliyun aws azure_arm gce openstack',
  /** Disconnects a machine that keeps running. */
  network: 'aws_vpc_net brocade cisco_mds ifmib sanbox2',
  /** Revokes access to storage, or relies on the target to reset itself. */
  storage: 'disk mpath sbd scsi watchdog',
  /** Checks or reports something, and does nothing to the target. */
  passive: 'compute evacuate heuristics_ping kdump',
} as const;

type AgentFamily = keyof typeof families;

const familyByAgent = new Map(
  Object.entries(families).flatMap(([family, names]) =>
    names.split(/\s+/).map((name): [string, AgentFamily] => [`fence_${name}`, family as AgentFamily]),
  ),
).set('external/sbd', 'storage');

export const familyOf = ({ type }: AgentName): AgentFamily | undefined => familyByAgent.get(type);

/** Whether the agent identifies machines by name or address. Outlets and the guests of Proxmox VE have numbers. */
export const hasNamedPlugs = (agent: AgentName): boolean =>
  ['bmc', 'hypervisor', 'cloud'].includes(familyOf(agent) ?? '') && agent.type !== 'fence_pve';

/** The plugins of cluster-glue receive the target as an argument, and share no parameters with other agents. */
export const isGluePlugin = ({ type }: AgentName): boolean => type.includes('/');

/** The clients of `fence_virtd`. They call the plug `domain`, and cannot start a transient guest again. */
export const isVirtClient = ({ type }: AgentName): boolean => type === 'fence_virt' || type === 'fence_xvm';

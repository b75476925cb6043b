/** Finds the floating addresses in the configuration, and the interfaces that they would use on one node. */
import { isIP } from 'node:net';
import {
  type Cib,
  defaultGraceMs,
  fencingGraceMs,
  isAddressAgent,
  mustRunOnce,
  namedResources,
  policyInput,
} from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { type ClusterState, type Instance, parametersOn, readClusterState } from '@systole/pe';

export interface TrackedAddress {
  readonly resource: string;
  /** The interfaces that the parameters name. */
  readonly interfaces: readonly string[];
  /** The address whose route selects the interface, if `nic` is not set. */
  readonly routed: string | undefined;
  /** Another resource starts first and may create the interface, so a missing one says nothing about the node. */
  readonly hasPredecessor: boolean;
  readonly isManaged: boolean;
  /** A shorter loss of carrier is no problem, because moving the service would interrupt it for longer. */
  readonly toleratedMs: number;
  /** Absent for a clone, whose address is on several nodes on purpose. */
  readonly guarded?: {
    /** `ip`, and then the additional addresses. The interface is that of `ip` unless it is given. */
    readonly addresses: readonly { readonly address: string; readonly interface?: string }[];
    readonly checksDuplicates: boolean;
    readonly isAnnounced: boolean;
  };
}

export function trackedAddresses(cib: Cib, self: string, present: Present): readonly TrackedAddress[] {
  const mentionsAgent = JSON.stringify(cib.configuration.resources).includes('"vip"');
  if (!mentionsAgent) return [];
  // Operation histories are irrelevant here, and reading them would take most of the time.
  const nodes = cib.status.nodes.map((state) => ({ ...state, history: [] }));
  const state = readClusterState(policyInput({ ...cib, status: { ...cib.status, nodes } }, true), present);
  const node = state.nodeByName.get(self.toLowerCase());
  const ordered = startedAfterOthers(state);
  const graceMs = Math.min(fencingGraceMs(cib.configuration), defaultGraceMs);
  const found = new Map<string, TrackedAddress>();
  for (const instance of state.instances) {
    if (instance.kind !== 'primitive' || !isAddressAgent(instance.agent)) continue;
    const parameters = parametersOn(state, instance, node);
    const nic = parameters.get('nic') ?? '';
    const additional = (parameters.get('additional_ips') ?? '').matchAll(/@([^\s:]+)/gu).map(([, name = '']) => name);
    found.set(instance.configId, {
      resource: instance.configId,
      interfaces: [...new Set([nic, ...additional])].filter((name) => /^[\w.@-]{1,15}$/u.test(name)),
      routed: nic === '' ? parameters.get('ip') : undefined,
      hasPredecessor: hasPredecessor(instance, ordered),
      isManaged: instance.isManaged,
      toleratedMs: mustRunOnce(instance.recoveryClass) ? graceMs : 0,
      ...(!isCloned(instance) && { guarded: guardedBy(parameters) }),
    });
  }
  return [...found.values()];
}

const isCloned = ({ parent }: Instance): boolean =>
  parent !== undefined && (parent.kind !== 'group' || isCloned(parent));

function guardedBy(parameters: ReadonlyMap<string, string>): NonNullable<TrackedAddress['guarded']> {
  const items = `${parameters.get('ip') ?? ''} ${parameters.get('additional_ips') ?? ''}`.trim().split(/\s+/u);
  const addresses = items.flatMap((item) => {
    const [, address = '', name] = /^([^/@]+)(?:\/\d+)?(?:@([\w.-]{1,15}))?/u.exec(item) ?? [];
    return isIP(address) === 0 ? [] : [{ address, ...(name !== undefined && { interface: name }) }];
  });
  return {
    addresses,
    checksDuplicates: parameters.get('check_duplicates') !== 'never',
    isAnnounced: parameters.get('arp_count') !== '0',
  };
}

/** The resources and tags that an order constraint may start after another resource. */
function startedAfterOthers({ cib: { configuration } }: ClusterState): ReadonlySet<string> {
  const ids = configuration.constraints.flatMap((constraint) =>
    constraint.kind === 'order' ? namedResources(constraint).slice(1) : [],
  );
  const tagged = configuration.tags.filter(({ id }) => ids.includes(id)).flatMap(({ members }) => members);
  return new Set([...ids, ...tagged]);
}

function hasPredecessor(instance: Instance, ordered: ReadonlySet<string>): boolean {
  const { parent } = instance;
  if (ordered.has(instance.configId)) return true;
  if (parent === undefined) return false;
  return (parent.kind === 'group' && parent.children[0] !== instance) || hasPredecessor(parent, ordered);
}

/** The decisions of a takeover from keepalived: whether it is safe, what is on hold meanwhile, and which roles are adopted. */
import { configuredDevices } from '@systole/admission/lint/configured-fencing';
import type { KeepalivedFacts, VrrpInstance } from '@systole/api';
import { type Cib, clusterOption, type Configuration, isAddressAgent, policyInput } from '@systole/cib';
import { canonicalIp, readDuration } from '@systole/kernel';
import { type Instance, parametersOn, readClusterState } from '@systole/pe';
import { attributesOf, stateName } from './adoption.ts';

/** The state of keepalived, by node name. */
export type KeepalivedNodes = ReadonlyMap<string, KeepalivedFacts>;

/** A primitive, with its parameters on one node. */
export interface NodeResource {
  readonly id: string;
  /** The id of the top-level resource that contains it. */
  readonly root: string;
  readonly isAddress: boolean;
  /** The agent's name if it is one of `ocf:systole`. */
  readonly agent: string | undefined;
  readonly parameters: ReadonlyMap<string, string>;
}

const rootOf = (instance: Instance): string =>
  instance.parent === undefined ? instance.configId : rootOf(instance.parent);

export function resourcesOn(cib: Cib, node: string, now: number): readonly NodeResource[] {
  const state = readClusterState(policyInput(cib, 'recorded'), { now, timeZone: 'UTC' });
  const found = new Map<string, NodeResource>();
  for (const instance of state.instances) {
    if (instance.kind !== 'primitive') continue;
    found.set(instance.configId, {
      id: instance.configId,
      root: rootOf(instance),
      isAddress: isAddressAgent(instance.agent),
      agent: instance.agent.provider === 'systole' ? instance.agent.type : undefined,
      parameters: parametersOn(state, instance, state.nodeByName.get(node.toLowerCase())),
    });
  }
  return [...found.values()];
}

/** The current instances or, if the takeover has already stopped keepalived, its last ones. */
export const instancesOf = ({ running, saved }: KeepalivedFacts): readonly VrrpInstance[] =>
  (running ?? saved)?.instances ?? [];

/** The addresses of the instances that are in the MASTER state. */
export const heldAddresses = (instances: readonly VrrpInstance[]): readonly string[] =>
  instances.filter(({ state }) => state === 'MASTER').flatMap(({ addresses }) => addresses.map(({ ip }) => ip));

interface ManagedAddress {
  /** Empty if the agent chooses it. */
  readonly nic: string;
  readonly prefix: number;
}

/** The addresses that the resources manage. */
export function managedAddresses(resources: readonly NodeResource[]): ReadonlyMap<string, ManagedAddress> {
  const managed = new Map<string, ManagedAddress>();
  for (const { parameters } of resources.filter(({ isAddress }) => isAddress)) {
    const first = [parameters.get('ip'), parameters.get('cidr_netmask')].filter(Boolean).join('/');
    const entries = `${first} ${parameters.get('additional_ips') ?? ''}`;
    for (const [, ip = '', prefix, nic] of entries.matchAll(/([^\s/@]+)(?:\/(\d+))?(?:@([^\s:]+)\S*)?/gu)) {
      const length = Number(prefix ?? (ip.includes(':') ? 128 : 32));
      managed.set(canonicalIp(ip), { nic: nic ?? parameters.get('nic') ?? '', prefix: length });
    }
  }
  return managed;
}

/** Returns the reasons why `cib` cannot replace keepalived. */
export function coverageProblems(cib: Cib, nodes: KeepalivedNodes, now: number): readonly string[] {
  const held = new Set([...nodes.values()].flatMap((facts) => heldAddresses(instancesOf(facts))));
  return [...nodes].flatMap(([node, facts]) => {
    const managed = managedAddresses(resourcesOn(cib, node, now));
    return instancesOf(facts).flatMap(({ name, state, addresses }) =>
      addresses.flatMap(({ ip, nic }) => {
        const configured = managed.get(canonicalIp(ip))?.nic;
        const subject = `${node}: ${ip} (vrrp_instance ${name})`;
        if (configured === undefined)
          return [`${subject} is not in the configuration; import keepalived's current files again, or add it`];
        if (configured !== '' && configured !== nic)
          return [
            `${subject} is on ${nic}, but the configuration has it on ${configured}; correct nic, or remove use_vmac`,
          ];
        if (state === 'BACKUP' && !held.has(ip))
          return [`${subject} has no master in this cluster; add the machine that holds it, or wait for the election`];
        return [];
      }),
    );
  });
}

/** The full durations, in milliseconds, of the checks that are only a timer and have not expired on their node. */
export const runningTimers = (cib: Cib, now: number): readonly number[] =>
  cib.status.nodes.flatMap((state) =>
    resourcesOn(cib, stateName(state), now).flatMap(({ id, agent, parameters }) => {
      const isTimer =
        agent === 'check' && parameters.keys().every((name) => name === 'up-delay' || name === 'attribute');
      const isRunning = isTimer && attributesOf(state)[parameters.get('attribute') ?? id] === '0';
      return isRunning ? (readDuration(parameters.get('up-delay') ?? '')?.ms ?? []) : [];
    }),
  );

const holdPrefix = 'takeover-keepalived-';

/** Whether a takeover has put resources on hold and not released them yet. */
export const hasHolds = ({ resources }: Configuration): boolean =>
  resources.some(({ meta }) => meta.some(({ id }) => id?.startsWith(holdPrefix)));

/** Puts exactly these top-level resources on hold: in maintenance, by an attribute set that is recognizable by its id. */
export function withHolds(configuration: Configuration, held: readonly string[]): Configuration {
  const resources = configuration.resources.map((resource) => {
    const id = holdPrefix + resource.id;
    const hold = { id, pairs: [{ id: `${id}-maintenance`, name: 'maintenance', value: 'true' }] };
    const others = resource.meta.filter((set) => set.id !== id);
    return { ...resource, meta: held.includes(resource.id) ? [hold, ...others] : others };
  });
  return { ...configuration, resources };
}

/** The node attributes that make `ocf:systole:notify` start in keepalived's last state without running a program. */
export function adoptedRoles(
  resources: readonly NodeResource[],
  instances: readonly VrrpInstance[],
): Readonly<Record<string, string>> {
  return Object.fromEntries(
    resources.flatMap(({ id, agent, parameters }) => {
      const instance = instances.find(
        ({ type, name }) => type === (parameters.get('type') ?? 'INSTANCE') && name === (parameters.get('name') ?? id),
      );
      return agent === 'notify' && instance !== undefined ? [[`adopt-${id}`, instance.state]] : [];
    }),
  );
}

/** Whether fencing is enabled and has a fence device or a watchdog. */
export const isFenced = (configuration: Configuration): boolean =>
  clusterOption(configuration, 'fencing-enabled') &&
  (configuredDevices(configuration).length > 0 || clusterOption(configuration, 'fencing-watchdog-timeout') !== 0);

/** An imported file may disable fencing. That must not apply to a fenced cluster. */
export function withFencingKept(before: Configuration, after: Configuration): Configuration {
  if (!isFenced(before)) return after;
  const options = after.options.map((set) => ({
    ...set,
    pairs: set.pairs.map((pair) =>
      pair.name === 'fencing-enabled' || pair.name === 'stonith-enabled' ? { ...pair, value: 'true' } : pair,
    ),
  }));
  return { ...after, options };
}

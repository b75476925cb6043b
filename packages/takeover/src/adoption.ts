/**
 * Extracts the runtime state of running services from the status section of the previous cluster manager's last CIB.
 * Without promotion scores, the first transition would demote a running primary. Without its tickets, a site would stop
 * or fence the dependent resources.
 */
import { isFenceDevice } from '@systole/api/resource-rows';
import {
  type AttributeSet,
  type Cib,
  type Configuration,
  type NodeState,
  policyInput,
  type TicketState,
} from '@systole/cib';
import { byCodeUnit } from '@systole/kernel';
import { readClusterState, resourceRows } from '@systole/pe';
import { leasePrefix } from './lease.ts';

export interface Adoption {
  /** The transient attributes of each node. */
  readonly attributes: ReadonlyMap<string, Readonly<Record<string, string>>>;
  readonly tickets: readonly TicketState[];
}

/** Attributes that describe membership in the previous cluster instead of services. They are not adopted. */
const ofMembership: ReadonlySet<string> = new Set([
  'shutdown',
  'terminate',
  'probe_complete',
  '#feature-set',
  '#attrd-protocol',
]);

const isKept = (name: string): boolean => !ofMembership.has(name) && !name.startsWith(leasePrefix);

export const stateName = ({ name, id }: NodeState): string => name ?? id;

export function attributesOf({ transientAttributes }: NodeState): Readonly<Record<string, string>> {
  const pairs = transientAttributes.flatMap((set) => set.pairs);
  // If two pairs have the same name, the first one wins.
  return Object.fromEntries(
    pairs
      .toReversed()
      .flatMap(({ name, value }) =>
        name === undefined || value === undefined || !isKept(name) ? [] : [[name, value]],
      ),
  );
}

export function adoptionOf({ status }: Cib): Adoption {
  const named = status.nodes.filter((state) => stateName(state) !== '');
  const attributes = named.map((state) => [stateName(state), attributesOf(state)] as const);
  return {
    attributes: new Map(attributes.filter(([, values]) => Object.keys(values).length > 0)),
    tickets: status.tickets,
  };
}

/** Returns the CIB without the transient attributes of the given nodes. */
export function withoutAttributes(cib: Cib, names: readonly string[]): Cib {
  const nodes = cib.status.nodes.map((state) =>
    names.includes(stateName(state)) ? { ...state, transientAttributes: [] } : state,
  );
  return { ...cib, status: { ...cib.status, nodes } };
}

/** A running instance. Instances of an anonymous clone are interchangeable. */
export interface Running {
  readonly resource: string;
  readonly node: string;
  readonly role: string;
}

/**
 * Returns the running instances according to the CIB's status. Fence devices are excluded, because they are not
 * processes and are not probed in maintenance mode.
 */
export function runningIn(cib: Cib, now: number): readonly Running[] {
  return resourceRows(readClusterState(policyInput(cib, 'recorded'), { now, timeZone: 'UTC' }))
    .filter((row) => !isFenceDevice(row) && row.role !== 'Stopped')
    .flatMap(({ rsc, role, nodes }) => nodes.map((node) => ({ resource: rsc, node, role })))
    .toSorted((a, b) => byCodeUnit(keyOf(a), keyOf(b)));
}

const keyOf = ({ resource, node, role }: Running): string => `${resource} ${node} ${role}`;

/** Returns the instances that were expected but not found, and those found but not expected. */
export function compareRunning(
  before: readonly Running[],
  found: readonly Running[],
): { readonly missing: readonly Running[]; readonly unexpected: readonly Running[] } {
  const [were, are] = [new Set(before.map(keyOf)), new Set(found.map(keyOf))];
  return {
    missing: before.filter((one) => !are.has(keyOf(one))),
    unexpected: found.filter((one) => !were.has(keyOf(one))),
  };
}

const maintenance = 'maintenance-mode';

/** Returns the configuration with cluster-wide maintenance mode turned on or off. */
export function withMaintenance(configuration: Configuration, isOn: boolean): Configuration {
  const value = String(isOn);
  let isSet = false;
  const options = configuration.options.map((set): AttributeSet => {
    if (!set.pairs.some(({ name }) => name === maintenance)) return set;
    isSet ||= set.rule === undefined;
    return { ...set, pairs: set.pairs.map((pair) => (pair.name === maintenance ? { ...pair, value } : pair)) };
  });
  if (isSet || !isOn) return { ...configuration, options };
  const [id, pair] = ['takeover-options', { id: 'takeover-maintenance', name: maintenance, value }];
  const index = options.findIndex((set) => set.rule === undefined && set.idRef === undefined);
  const set = options[index];
  return {
    ...configuration,
    options:
      set === undefined
        ? [...options, { id, pairs: [pair] }]
        : options.with(index, { ...set, pairs: [...set.pairs, pair] }),
  };
}

/**
 * Predicts the CIB after adoption if everything in `saved` is still running: the saved operation history, with the
 * attributes and tickets from `adoption`.
 */
export function asFound(saved: Cib, configuration: Configuration, adoption: Adoption): Cib {
  const nodes = saved.status.nodes.map((state) => ({
    ...state,
    transientAttributes: [
      {
        id: `status-${state.id}`,
        pairs: Object.entries(adoption.attributes.get(stateName(state)) ?? {}).map(([name, value]) => ({
          id: `status-${state.id}-${name}`,
          name,
          value,
        })),
      },
    ],
  }));
  return {
    ...saved,
    configuration: withMaintenance(configuration, false),
    status: { nodes, tickets: adoption.tickets },
  };
}

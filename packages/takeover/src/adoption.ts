/**
 * What a cluster manager that has stopped knew of the services that it left running, besides their configuration: read out of
 * the status of its last CIB. Without promotion scores a running primary is demoted by the first transition, and
 * without its tickets a site stops or fences what needs them.
 */
import type { AttributeSet, Cib, Configuration, NodeState, TicketState } from '@systole/cib';
import { byCodeUnit } from '@systole/kernel';
import { readClusterState, resourceRows } from '@systole/pe';
import { leasePrefix } from './lease.ts';

export interface Adoption {
  /** By node: attributes that last until it leaves. */
  readonly attributes: ReadonlyMap<string, Readonly<Record<string, string>>>;
  readonly tickets: readonly TicketState[];
}

/** Of the node's membership in its previous cluster, which says nothing of services. */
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
  // Of two pairs with one name the first counts.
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

/** The CIB without the attributes that last until these nodes leave. */
export function withoutAttributes(cib: Cib, names: readonly string[]): Cib {
  const nodes = cib.status.nodes.map((state) =>
    names.includes(stateName(state)) ? { ...state, transientAttributes: [] } : state,
  );
  return { ...cib, status: { ...cib.status, nodes } };
}

/** One running instance. Which of equal instances it is does not count. */
export interface Running {
  readonly resource: string;
  readonly node: string;
  readonly role: string;
}

/** What runs by the CIB's status; fence devices aside, which are no processes and are not asked in maintenance. */
export function runningIn(cib: Cib, now: number): readonly Running[] {
  return resourceRows(readClusterState(cib, now))
    .filter(({ agent, role }) => agent?.startsWith('stonith:') !== true && role !== 'Stopped')
    .flatMap(({ rsc, role, nodes }) => nodes.map((node) => ({ resource: rsc, node, role })))
    .toSorted((a, b) => byCodeUnit(keyOf(a), keyOf(b)));
}

const keyOf = ({ resource, node, role }: Running): string => `${resource} ${node} ${role}`;

/** What was there and is not found, and what is found and was not there. */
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

/** The configuration with the whole cluster in maintenance, or out of it. */
export function withMaintenance(configuration: Configuration, isOn: boolean): Configuration {
  const value = String(isOn);
  let isSaid = false;
  const options = configuration.options.map((set): AttributeSet => {
    if (!set.pairs.some(({ name }) => name === maintenance)) return set;
    isSaid ||= set.rule === undefined;
    return { ...set, pairs: set.pairs.map((pair) => (pair.name === maintenance ? { ...pair, value } : pair)) };
  });
  if (isSaid || !isOn) return { ...configuration, options };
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
 * The cluster as it will be found if all of `saved` still runs: its histories, with the attributes that its nodes have, or are
 * to be given, here.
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

/** Classifies resources and nodes into the few states that the console counts, filters and colours. */
import type { NodeRow, ResourceRow } from '@systole/api';
import { replicationLabel } from '@systole/api/resource-rows';

/** A status colour, with its own icon. */
export type Tone = 'ok' | 'warning' | 'error' | 'busy' | 'neutral';

/** Most urgent first. */
export const resourceStates = {
  failed: { label: 'Failed', tone: 'error' },
  stopped: { label: 'Stopped', tone: 'error' },
  changing: { label: 'In progress', tone: 'busy' },
  outOfSync: { label: 'Out of sync', tone: 'warning' },
  unmanaged: { label: 'Unmanaged', tone: 'warning' },
  running: { label: 'Running', tone: 'ok' },
  inactive: { label: 'Inactive', tone: 'neutral' },
} as const satisfies Record<string, { readonly label: string; readonly tone: Tone }>;

export type ResourceState = keyof typeof resourceStates;

const stateNames = Object.keys(resourceStates) as readonly ResourceState[];

/** A status row with its classification. */
export interface Instance {
  readonly row: ResourceRow;
  /** The configured id, without an instance number. */
  readonly name: string;
  readonly state: ResourceState;
  readonly tone: Tone;
  /** `Running`, `Promoted, maintenance`. */
  readonly label: string;
}

export const baseName = (id: string): string => id.replace(/:\d+$/, '');

export function classify(rows: readonly ResourceRow[]): readonly Instance[] {
  const active = new Set(rows.filter(({ role }) => role !== 'Stopped').map(({ id }) => id));
  return rows.map((row) => {
    const state = stateOf(row, active.has(row.id));
    return { row, name: baseName(row.id), state, tone: resourceStates[state].tone, label: labelOf(row, state) };
  });
}

/** `hasActiveCopy`: an interchangeable instance of the same clone is active, so a stopped one is not an outage. */
function stateOf(
  { role, failed, flags, serviceState, replication }: ResourceRow,
  hasActiveCopy: boolean,
): ResourceState {
  const has = (...wanted: readonly string[]): boolean => wanted.some((flag) => flags.includes(flag));
  if (failed || has('blocked', 'unclean', 'crash-loop') || serviceState === 'no-primary') return 'failed';
  if (role === 'Stopped')
    return hasActiveCopy || serviceState === 'unwanted' || has('disabled', 'awaits-ticket') ? 'inactive' : 'stopped';
  if (role.endsWith('ing') || has('migrating')) return 'changing';
  if (replication !== undefined && replication.state !== 'in-sync') return 'outOfSync';
  return has('unmanaged', 'maintenance') ? 'unmanaged' : 'running';
}

function labelOf({ role, failed, flags, serviceState, replication }: ResourceRow, state: ResourceState): string {
  const others = flags.filter((flag) => !['failed', 'unclean', 'disabled', 'monitoring', 'crash-loop'].includes(flag));
  let main = role === 'Started' ? 'Running' : role;
  if (flags.includes('unclean')) main = 'Unknown (node lost)';
  else if (flags.includes('crash-loop')) main = 'Crash loop';
  else if (failed) main = 'Failed';
  else if (serviceState === 'no-primary') main = `${role}, no primary`;
  else if (state === 'inactive' && flags.includes('disabled')) main = 'Disabled';
  return [main, ...others, ...(replication === undefined ? [] : [replicationLabel(replication)])].join(', ');
}

export const isProblem = ({ tone }: Instance): boolean => tone === 'error';

/** For sorting: lower is more urgent. */
export const urgencyOf = ({ state }: Instance): number => stateNames.indexOf(state);

export const worstOf = (instances: readonly Instance[]): Instance | undefined =>
  instances.reduce<Instance | undefined>(
    (worst, one) => (worst === undefined || urgencyOf(one) < urgencyOf(worst) ? one : worst),
    undefined,
  );

/** The states that occur, most urgent first. */
export function countByState(instances: readonly Instance[]): readonly (readonly [ResourceState, number])[] {
  const groups = Map.groupBy(instances, ({ state }) => state);
  return stateNames.flatMap((state) => (groups.has(state) ? [[state, groups.get(state)?.length ?? 0] as const] : []));
}

export const nodesOf = (instances: readonly Instance[]): readonly string[] => [
  ...new Set(instances.flatMap(({ row }) => row.nodes)),
];

/** The instances of a primitive, or of everything in a group, clone or bundle. */
export const instancesNamed = (instances: readonly Instance[], wanted: string): readonly Instance[] =>
  instances.filter(({ name, row }) => [name, row.within, row.group, row.inside].includes(wanted));

export function nodeState({ state, unclean, standby, maintenance, health }: NodeRow): {
  readonly tone: Tone;
  readonly label: string;
} {
  if (unclean === true) return { tone: 'error', label: 'Lost, not fenced' };
  if (state === 'offline') return { tone: 'error', label: 'Offline' };
  if (state === 'pending') return { tone: 'busy', label: 'Joining' };
  const modes = [
    ...(standby === true ? ['Standby'] : []),
    ...(maintenance === true ? ['Maintenance'] : []),
    ...(health === undefined ? [] : [`Health ${health}`]),
  ];
  return modes.length === 0 ? { tone: 'ok', label: 'Online' } : { tone: 'warning', label: modes.join(', ') };
}

/** The names of the nodes that can take resources. */
export const onlineNodes = (nodes: readonly NodeRow[]): readonly string[] =>
  nodes.filter((node) => nodeState(node).tone === 'ok').map(({ name }) => name);

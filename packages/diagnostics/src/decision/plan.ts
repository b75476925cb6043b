/** Previews a configuration change: the statements that differ, and the actions that the cluster would take. */
import {
  type Cib,
  configuredNames,
  pendingOperations,
  plainIds,
  policyInput,
  resourceIdOf,
  type ResourceNames,
} from '@systole/cib';
import { type Change, type Decision, laterChanges, schedule, summarize } from '@systole/pe';
import { fromConfiguration, type Item } from '@systole/language/model/items';
import { readValue } from '@systole/language/model/values';
import { executed, reportsOfNewReplicas } from './after-transition.ts';
import { changedStatements, diffItems } from './diff.ts';
import { withExpectedVersions } from './expected-versions.ts';
import { partChangeText } from './part-changes.ts';

/** The time for which the policy engine plans. */
export interface Present {
  /** Unix time in milliseconds. */
  readonly now: number;
  /** The time zone for dates in rules that have no offset. */
  readonly timeZone: string;
}

/** The names of the parts of services, including those that the change deletes. */
export const namesInPlan = (before: Cib, after: Cib): ResourceNames =>
  configuredNames(before.configuration, after.configuration);

/** Renders the configuration diff, followed by the resulting actions. */
export function renderPlan(before: Cib, after: Cib, present: Present): string {
  const text = diffItems(fromConfiguration(before.configuration), fromConfiguration(after.configuration));
  const names = namesInPlan(before, after);
  const course = courseOf(withExpectedVersions(before, after), present, names);
  const changes = course.changes.map((change) => changeText(change, after, names));
  const isFile = after.configuration.nodes.length > 0 && after.status.nodes.length === 0;
  const nothing = isFile
    ? 'no actions can be predicted, because this CIB has no status section'
    : 'the cluster would do nothing';
  const plan = changes.length === 0 ? nothing : [...changes.map((line) => `  ${line}`), ...course.caveats].join('\n');
  return `${text === '' ? 'the configuration would not change\n' : text}\n${changes.length === 0 ? plan : `the cluster would:\n${plan}`}\n`;
}

/** The facts of `renderPlan`, for programs. */
export function describePlan(before: Cib, after: Cib, present: Present) {
  const [old, now] = [fromConfiguration(before.configuration), fromConfiguration(after.configuration)];
  const changes = changedStatements(old, now);
  const names = namesInPlan(before, after);
  return {
    changed: changes.length > 0,
    changes,
    diff: diffItems(old, now),
    plan: courseOf(withExpectedVersions(before, after), present, names).changes.map((change) =>
      describeChange(change, after, names),
    ),
  };
}

export const plannedChanges = (
  cib: Cib,
  { now, timeZone }: Present,
  names = configuredNames(cib.configuration),
): readonly Change[] => changesIn(schedule(policyInput(cib, 'recorded'), { now, timeZone }), names);

/** Guest nodes and bundles need a further transition after their connection has started. */
export const transitionsMax = 4;

/** What the cluster would do until it is idle. */
interface Course {
  /** The first one. */
  readonly decision: Decision;
  readonly changes: readonly Change[];
  /** What may follow, but depends on agents. */
  readonly caveats: readonly string[];
}

export function courseOf(cib: Cib, { now, timeZone }: Present, names: ResourceNames): Course {
  const decision = schedule(policyInput(cib, 'recorded'), { now, timeZone });
  let changes = changesIn(decision, names);
  // The first decision describes a restart to its end, and a simulation would repeat it.
  const isRestarting =
    laterChanges(decision).length > 0 || pendingOperations(cib.configuration).some(({ kind }) => kind === 'restart');
  let [state, last] = [cib, decision];
  for (let round = 1; round < transitionsMax && !isRestarting && last.transition.actions.length > 0; round += 1) {
    const { cib: next, postponed } = executed(state, last);
    state = next;
    last = schedule(policyInput(state, 'recorded'), { now, timeZone, omitsRetries: true });
    changes = joined(
      changes,
      summarize(last, names).filter(({ blocked }) => blocked !== true),
      postponed,
    );
  }
  return { decision, changes, caveats: undecidedPrimaries(decision, changes, names) };
}

/** Adds the changes of the next transition. They replace what the previous one has `postponed`. */
function joined(
  earlier: readonly Change[],
  later: readonly Change[],
  postponed: ReadonlySet<string>,
): readonly Change[] {
  const added = new Map(later.map((one) => [changeKey(one), one]));
  const revised = earlier.flatMap((one) => {
    if (added.delete(changeKey(one)) || !postponed.has(resourceIdOf(one.rsc ?? ''))) return one;
    const [key, start] = [...added].find(([, { change, rsc }]) => change === 'start' && rsc === one.rsc) ?? [];
    if (key === undefined || start?.to === undefined) return one.change === 'promote' ? [] : one;
    added.delete(key);
    return { ...one, to: start.to };
  });
  return [...revised, ...added.values()];
}

/** An instance gets its promotion score only when it runs, and that score may decide which one is promoted. */
function undecidedPrimaries(decision: Decision, changes: readonly Change[], names: ResourceNames): readonly string[] {
  const expected = new Set(reportsOfNewReplicas(decision).map(({ resource }) => resource));
  const promotable = new Set(
    decision.clusterState.primitives.flatMap(({ isPromotable, configId }) =>
      isPromotable && !expected.has(configId) ? configId : [],
    ),
  );
  const started = changes.flatMap(({ change, rsc = '', blocked }) =>
    (change === 'start' || change === 'move') && blocked !== true && promotable.has(resourceIdOf(rsc))
      ? names.of(resourceIdOf(rsc))
      : [],
  );
  return [...new Set(started)].map(
    (name) =>
      `more may follow: the agent of ${name} rates an instance only after its start, and the primary may then change`,
  );
}

/** The changes of the next transition, and the rest of any rolling restart. */
const changesIn = (decision: Decision, names: ResourceNames): readonly Change[] => [
  ...summarize(decision, names),
  ...laterChanges(decision, names),
];

/** Two plans have the same change if these fields are equal, whatever the reason. */
export const changeKey = ({ reason: _reason, ...fields }: Change): string => JSON.stringify(fields);

/** The kinds of change that a service's clients would notice. */
const disturbing = new Set<Change['change']>([
  'stop',
  'restart',
  'recover',
  'move',
  'migrate',
  'demote',
  're-promote',
  'fence',
]);

export const isDisturbing = ({ change }: Change): boolean => disturbing.has(change);

/** A planned change with its description. */
export interface DescribedChange {
  readonly kind: Change['change'];
  /** The resource ID without an instance number. Absent for fencing. */
  readonly resource: string | undefined;
  /** The fencing target. */
  readonly node: string | undefined;
  readonly text: string;
}

export const describeChange = (
  change: Change,
  cib: Cib,
  names = configuredNames(cib.configuration),
): DescribedChange => ({
  kind: change.change,
  resource: change.rsc === undefined ? undefined : resourceIdOf(change.rsc),
  node: change.node,
  text: changeText(change, cib, names),
});

export const textsOf = (changes: readonly DescribedChange[]): readonly string[] => changes.map(({ text }) => text);

/** Returns the actions that would interrupt running resources, except those that would happen without the change. */
export function disturbances(before: Cib, after: Cib, present: Present): readonly DescribedChange[] {
  const names = namesInPlan(before, after);
  const anyway = new Set(plannedChanges(before, present, plainIds).map(changeKey));
  return plannedChanges(after, present, names)
    .filter(isDisturbing)
    .filter((change) => !anyway.has(changeKey(change)))
    .map((change) => describeChange(change, after, names));
}

/** Describes a planned change. If `cib` is given, a stop is explained in terms of its configuration. Without `names`, it has the IDs. */
export function changeText(change: Change, cib?: Cib, names: ResourceNames = plainIds): string {
  const reason = reasonText(change, cib);
  const blocked = change.blocked === true ? ' (blocked)' : '';
  if (change.change === 'fence') return `fence ${change.node ?? ''} (${change.fence ?? ''})${reason}`;
  const part = names.partOf(change.rsc ?? '');
  if (part !== undefined) return `${partChangeText(change, part, names)}${blocked}${reason}`;
  // The instances of a deleted clone count as one resource, which has the role of only one of them.
  const isDeleted = cib !== undefined && change.change === 'stop' && itemOf(change, cib) === undefined;
  const role = (name: string | undefined): string => (name === undefined || isDeleted ? '' : ` (${name})`);
  const from = change.from === undefined ? '' : `${change.from}${role(change.from_role)}`;
  const to = change.to === undefined ? '' : `${change.to}${role(change.to_role)}`;
  if (change.from === change.to && (change.change === 'promote' || change.change === 'demote'))
    return `${change.change} ${change.rsc ?? ''} on ${change.to ?? ''}${blocked}${reason}`;
  const where = from === to || to === '' ? ` on ${from}` : from === '' ? ` on ${to}` : ` from ${from} to ${to}`;
  return `${change.change} ${change.rsc ?? ''}${where}${blocked}${reason}`;
}

function reasonText(change: Change, cib: Cib | undefined): string {
  const why = (cib && whyStopped(change, cib)) ?? change.reason;
  return why === undefined ? '' : `, because ${why}`;
}

/** A plan may stop thousands of resources, and each is looked up. */
const itemsById = new WeakMap<Cib['configuration'], ReadonlyMap<string, Item>>();

function itemOf({ rsc = '' }: Change, { configuration }: Cib): Item | undefined {
  const items =
    itemsById.get(configuration) ?? new Map(fromConfiguration(configuration).map((each) => [each.id, each]));
  itemsById.set(configuration, items);
  return items.get(resourceIdOf(rsc));
}

/** The policy engine only reports that no node is available. This finds the more useful underlying reason. */
function whyStopped(change: Change, cib: Cib): string | undefined {
  if (change.change !== 'stop' || change.rsc === undefined) return undefined;
  const item = itemOf(change, cib);
  if (item === undefined) return 'it is no longer configured';
  return readValue(item, 'meta', 'target-role')?.toLowerCase() === 'stopped' ? 'its target-role is Stopped' : undefined;
}

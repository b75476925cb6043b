/** Previews a configuration change: the statements that differ, and the actions that the cluster would take. */
import { type Cib, configuredNames, plainIds, policyInput, resourceIdOf, type ResourceNames } from '@systole/cib';
import { type Change, type Decision, laterChanges, schedule, summarize } from '@systole/pe';
import { fromConfiguration, type Item } from '@systole/language/model/items';
import { readValue } from '@systole/language/model/values';
import { changedStatements, diffItems } from './diff.ts';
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
  const changes = plannedChanges(after, present, names).map((change) => changeText(change, after, names));
  const isFile = after.configuration.nodes.length > 0 && after.status.nodes.length === 0;
  const nothing = isFile
    ? 'no actions can be predicted, because this CIB has no status section'
    : 'the cluster would do nothing';
  const plan = changes.length === 0 ? nothing : changes.map((line) => `  ${line}`).join('\n');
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
    plan: plannedChanges(after, present, names).map((change) => describeChange(change, after, names)),
  };
}

export const plannedChanges = (
  cib: Cib,
  { now, timeZone }: Present,
  names = configuredNames(cib.configuration),
): readonly Change[] => changesIn(schedule(policyInput(cib, 'recorded'), { now, timeZone }), names);

/** The changes of the next transition, and the rest of any rolling restart. */
export const changesIn = (decision: Decision, names: ResourceNames): readonly Change[] => [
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

/** Resources in `crm_mon`'s text. Healthy clone instances are summarized in one line for each role. */
import { counted } from '@systole/kernel';
import {
  type BundleInstance,
  type CloneInstance,
  currentNode,
  type GroupInstance,
  type Instance,
  isActive,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from '@systole/pe';
import { agentOf, isDisabled, type MonitorFacts, printedId, roleOf, type Scope, targetRole } from './facts.ts';
import { failedProbe } from './histories.ts';
import { heading, type Item, item, labelsOf, optional } from './list.ts';
import { exitLabel } from './labels.ts';
import { isElsewhere } from './xml-resources.ts';

export interface ListOptions {
  readonly scope: Scope;
  readonly hasInactive: boolean;
  /** List every clone instance and every part of a bundle separately. */
  readonly isDetailed: boolean;
  readonly isBrief: boolean;
}

export function resourceItems(facts: MonitorFacts, instance: Instance, options: ListOptions): readonly Item[] {
  if (!options.scope.isResource(instance)) return [];
  switch (instance.kind) {
    case 'primitive':
      return primitive(facts, instance, options.isDetailed);
    case 'group':
      return group(facts, instance, options);
    case 'clone':
      return clone(facts, instance, options);
    case 'bundle':
      return bundle(facts, instance, options);
  }
}

/** The implicit connections of guest nodes are listed only with details. */
const primitive = (facts: MonitorFacts, instance: PrimitiveInstance, isDetailed: boolean): readonly Item[] =>
  instance.meta.get('internal_rsc') === 'true' && !isDetailed
    ? []
    : [item(resourceLine(facts, instance, printedId(instance), currentNode(instance) ?? instance.pending?.node))];

/** `NAME (AGENT): STATE NODE (NOTES)`. Under a node's heading, the location is omitted. */
export function resourceLine(
  { state }: MonitorFacts,
  instance: PrimitiveInstance,
  name: string,
  current: Node | undefined,
  isUnderNode = false,
): string {
  const { node, notes = [], nodes } = isUnderNode ? nowhere : locationOf(instance, current);
  const probe = failedProbe(state, instance, current);
  return [
    `${name}\t(${agentOf(instance)}):\t ${stateWords(instance).join(' ')}`,
    optional` ${node?.name}`,
    optional` (${probe && exitLabel(probe.exitCode)}) `,
    inBrackets([...notes, ...notesOn(instance)]),
    optional` ${nodes && nodeList(nodes)}`,
  ].join('');
}

/** Either one node with notes about it, or several nodes. */
interface Location {
  readonly node?: Node;
  readonly notes?: readonly string[];
  readonly nodes?: readonly Node[];
}

const nowhere: Location = {};

function locationOf({ activeNodes, lock }: PrimitiveInstance, current: Node | undefined): Location {
  if (activeNodes.length > 1) return { nodes: activeNodes };
  const node = current ?? lock?.node;
  if (node === undefined) return nowhere;
  return { node, notes: labelsOf({ UNCLEAN: node.isUnclean && !node.isOnline, LOCKED: node === lock?.node }) };
}

const nodeList = (nodes: readonly Node[]): string => `[ ${nodes.map(({ name }) => name).join(' ')} ]`;

const stateWords = (instance: PrimitiveInstance): readonly string[] => [
  ...labelsOf({ ORPHANED: instance.isRemoved }),
  ...(instance.isFailed ? labelsOf({ FAILED: true, Promoted: instance.role === 'Promoted' }) : [roleOf(instance)]),
];

const hasStoppedTarget = (instance: Instance): boolean => targetRole(instance)?.toLowerCase() === 'stopped';

const notesOn = (instance: PrimitiveInstance): readonly string[] =>
  labelsOf({
    Monitoring: instance.pending?.operation === 'monitor',
    [hasStoppedTarget(instance) ? 'disabled' : `target-role:${targetRole(instance)}`]: isDisabled(instance),
    blocked: instance.isBlocked,
    unmanaged: !instance.isManaged && !instance.isBlocked,
    'failure ignored': instance.hasIgnoredFailure,
  });

const inBrackets = (words: readonly string[]): string => (words.length === 0 ? '' : ` (${words.join(', ')})`);

function group(facts: MonitorFacts, instance: GroupInstance, options: ListOptions): readonly Item[] {
  const { hasInactive, isBrief } = options;
  // A member that is selected by name is listed even if it is inactive, except in the instances of a clone.
  const isSelected = (member: Instance): boolean =>
    instance.parent === undefined && options.scope.isWhole(member) && !options.scope.isWhole(instance);
  const members = instance.children.filter((member) => hasInactive || isActive(member, false) || isSelected(member));
  const inactive = instance.children.filter((member) => !isActive(member, true)).length;
  const marks = labelsOf({
    [`${counted(inactive, 'member')} inactive`]: inactive > 0 && isActive(instance, false) && !hasInactive,
    unmanaged: !instance.isManaged,
    disabled: isDisabled(instance),
  });
  const items = isBrief
    ? briefItems(instance.children, { ...options, hasInactive: true })
    : members.flatMap((member) => resourceItems(facts, member, options));
  return items.length === 0 ? [] : [heading(`Resource Group: ${instance.id}${inBrackets(marks)}`, items)];
}

type CloneMember = CloneInstance['children'][number];

/** Whether the role and the node are all there is to report about a primitive. */
const isRoutine = (part: PrimitiveInstance): boolean =>
  isActive(part, true) &&
  part.isManaged &&
  !part.isFailed &&
  !part.isRemoved &&
  !part.hasIgnoredFailure &&
  part.pending === undefined &&
  part.activeNodes.every(({ isOnline, isUnclean }) => isOnline || !isUnclean);

/** An instance has its own line, is a node name in the line of its role, or is not listed. */
function presentationOf(member: CloneMember, isItemized: boolean): 'separate' | 'summarized' | 'hidden' {
  const parts = primitivesOf(member);
  if (!isActive(member, false))
    return isItemized || parts.some(({ pending }) => pending !== undefined) ? 'separate' : 'hidden';
  return !isItemized && parts.every(isRoutine) ? 'summarized' : 'separate';
}

type LabelledNode = readonly [label: string, node: Node];

/** One line for each label. Labels and nodes are sorted by name. */
const nodesByLabel = (entries: readonly LabelledNode[]): readonly Item[] =>
  [...Map.groupBy(entries, ([label]) => label)]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([label, same]) =>
      item(`${label}: ${nodeList(same.map(([, node]) => node).toSorted((a, b) => a.index - b.index))}`),
    );

function roleLabel(instance: CloneInstance, member: CloneMember): string {
  if (primitivesOf(member).some(({ role }) => role === 'Promoted')) return 'Promoted';
  if (!instance.isPromotable) return 'Started';
  return /^(?:unpromoted|slave)$/i.test(targetRole(instance) ?? '') ? 'Unpromoted (target-role)' : 'Unpromoted';
}

/** The nodes on which a clone is reported as stopped. */
function stoppedNodes({ state }: MonitorFacts, instance: CloneInstance): readonly LabelledNode[] {
  const label = hasStoppedTarget(instance) ? 'Stopped (disabled)' : 'Stopped';
  const parts = instance.children.flatMap(primitivesOf);
  const declared = new Set(state.cib.configuration.nodes.map(({ name }) => name));
  const isProbed = (node: Node): boolean => parts.some(({ probedNodes }) => probedNodes.has(node));
  const isConfigured = ({ name, connection }: Node): boolean =>
    declared.has(name) || (connection?.isRemoved !== true && connection?.parent?.kind !== 'bundle');
  // In an opt-in cluster, a configured node is not necessarily meant to run the clone.
  const isCandidate = state.options.isSymmetric ? isConfigured : isProbed;
  return state.nodes
    .filter((node) => !instance.activeNodes.includes(node) && isCandidate(node))
    .map((node) => {
      const probe = failedProbe(state, instance, node);
      return [probe === undefined ? label : `Stopped (${exitLabel(probe.exitCode)})`, node];
    });
}

function clone(facts: MonitorFacts, instance: CloneInstance, options: ListOptions): readonly Item[] {
  const { scope } = options;
  const isItemized = options.isDetailed || instance.isUnique;
  // In a summary, an instance that needs attention is listed whichever node it is on.
  const members = instance.children.filter(
    (member) => scope.isResource(member) && !(isItemized && isElsewhere(member, scope)),
  );
  const { separate = [], summarized = [] } = Object.groupBy(members, (member) => presentationOf(member, isItemized));
  const running = summarized.flatMap((member) =>
    member.activeNodes
      .slice(0, 1)
      .filter(scope.isNode)
      .map((node): LabelledNode => [roleLabel(instance, member), node]),
  );
  const hasVacancies = options.hasInactive && !isItemized && running.length < instance.max;
  const stopped = hasVacancies ? stoppedNodes(facts, instance).filter(([, node]) => scope.isNode(node)) : [];
  const items = [
    ...separate.flatMap((member) => resourceItems(facts, member, options)),
    ...nodesByLabel(running),
    ...nodesByLabel(stopped),
  ];
  const notes = labelsOf({
    promotable: instance.isPromotable,
    unique: instance.isUnique,
    unmanaged: !instance.isManaged,
    disabled: isDisabled(instance),
  });
  const title = `Clone Set: ${instance.id} [${instance.children[0]?.configId ?? ''}]${inBrackets(notes)}`;
  return items.length === 0 ? [] : [heading(title, items)];
}

/** A replica is listed with its guest node's name, its primitive's role and its container's node. */
function bundle(facts: MonitorFacts, instance: BundleInstance, { scope, isDetailed }: ListOptions): readonly Item[] {
  const configured = facts.state.cib.configuration.resources.find(({ id }) => id === instance.configId);
  const image = configured?.kind === 'bundle' ? (configured.container['image'] ?? '') : '';
  const replicas = instance.replicas.filter(({ container }) => !isElsewhere(container, scope));
  const items = replicas.flatMap(({ number, ip, child, container, remote, ipAddress }) => {
    if (isDetailed || !scope.isWhole(instance)) {
      const parts = [ip, child, container, remote].flatMap((part) =>
        part !== undefined && scope.isResource(part) ? primitive(facts, part, true) : [],
      );
      if (parts.length === 0) return [];
      return [{ ...heading(instance.replicas.length > 1 ? `Replica[${number}]` : '', parts), isBare: true }];
    }
    const name = `${printedId(remote ?? container)}${ipAddress === undefined ? '' : ` (${ipAddress})`}`;
    return item(resourceLine(facts, child ?? container, name, currentNode(container)));
  });
  const marks = `${instance.isUnique ? ' (unique)' : ''}${instance.isManaged ? '' : ' (unmanaged)'}`;
  const set = instance.replicas.length > 1 ? ' set' : '';
  return items.length === 0 ? [] : [heading(`Container bundle${set}: ${instance.id} [${image}]${marks}`, items)];
}

/** For `--brief`: the number of resources for each agent and node. */
export function briefItems(
  instances: readonly Instance[],
  { scope, hasInactive }: Pick<ListOptions, 'scope' | 'hasInactive'>,
  isUnderNode = false,
): readonly Item[] {
  const found = new Map<string, { all: number; readonly active: Map<string, number> }>();
  for (const instance of instances) {
    if (instance.kind !== 'primitive' || !scope.isResource(instance)) continue;
    const agent = agentOf(instance);
    const entry = found.get(agent) ?? { all: 0, active: new Map<string, number>() };
    found.set(agent, entry);
    entry.all += 1;
    for (const { name, isOnline, isUnclean } of instance.activeNodes) {
      if (isOnline || !isUnclean || instance.isManaged) entry.active.set(name, (entry.active.get(name) ?? 0) + 1);
    }
  }
  return [...found]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([agent, { all, active }]) => {
      const total = hasInactive ? `/${all}` : '';
      if (active.size === 0) return hasInactive ? [item(`0${total}\t(${agent}):\tActive`)] : [];
      const places = isUnderNode ? [['', [...active.values()].reduce((a, b) => a + b, 0)] as const] : [...active];
      return places.map(([node, count]) => item(`${count}${total}\t(${agent}):\tActive ${node}`));
    });
}

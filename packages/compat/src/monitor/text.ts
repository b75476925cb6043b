/** `crm_mon`'s text format. Scripts search it, so the wording, order and nesting are those of Pacemaker 2.1. */
import { counted } from '@systole/kernel';
import type { OperationRecord } from '@systole/cib';
import { type ClusterState, type FailedOperation, type Instance, isActive, type Node } from '@systole/pe';
import { type CommandOutput, exitCodes, success } from '../call/command-context.ts';
import { calendarDate } from '../call/dates.ts';
import {
  bansIn,
  countResources,
  displayName,
  featureSetOf,
  isMixed,
  type MonitorFacts,
  printedId,
  runsOn,
  type Scope,
  selectedOn,
  shownAttributes,
  stackOf,
  ticketsIn,
  versionOf,
} from './facts.ts';
import { eventStatus, eventText, latestEvents } from './fence-events.ts';
import { failedRecords, histories, type HistoryOfResource, isProbe } from './histories.ts';
import { exitLabel, statusLabel } from './labels.ts';
import { heading, type Item, item, optional, section } from './list.ts';
import type { Section, Selection } from './sections.ts';
import { briefItems, resourceItems, resourceLine } from './text-resources.ts';

export interface TextRequest {
  readonly selection: Selection;
  readonly scope: Scope;
  readonly isByNode: boolean;
  readonly isBrief: boolean;
  readonly isDetailed: boolean;
  readonly hasInactive: boolean;
  readonly hasTiming: boolean;
  /** Print failed actions in the `name=value` form. */
  readonly hasFailureDetails: boolean;
  /** Seconds since the Unix epoch. */
  readonly now: number;
}

export function statusText(facts: MonitorFacts, request: TextRequest): readonly string[] {
  const { sections } = request.selection;
  const isShown = (...names: readonly Section[]): boolean => names.some((name) => sections.has(name));
  const blocks = [
    section('Cluster Summary', summaryItems(facts, request, isShown)),
    ...(isShown('maint-mode') ? [managementNotice(facts.state)] : []),
    ...(isShown('nodes') ? [section('Node List', nodeItems(facts, request))] : []),
    ...(isShown('resources') ? [resourceSection(facts, request)] : []),
    ...(isShown('attributes') ? [section('Node Attributes', attributeItems(facts, request))] : []),
    ...(isShown('operations')
      ? [historySection('Operations', facts, request, operationItems)]
      : isShown('failcounts')
        ? [historySection('Migration Summary', facts, request, failCountItems)]
        : []),
    ...(isShown('failures') ? [section('Failed Resource Actions', failureItems(facts, request))] : []),
    ...(isShown('fencing-failed') ? [section('Failed Fencing Actions', fencingItems(facts, request, 'failed'))] : []),
    ...(isShown('tickets') ? [section('Tickets', ticketItems(facts))] : []),
    ...(isShown('bans') ? [section('Negative Location Constraints', banItems(facts, request))] : []),
    ...(isShown('fencing-succeeded')
      ? [section('Fencing History', fencingItems(facts, request, 'pending', 'success'))]
      : isShown('fencing-pending')
        ? [section('Pending Fencing Actions', fencingItems(facts, request, 'pending'))]
        : []),
  ].filter((lines) => lines.length > 0);
  return blocks.flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]));
}

function summaryItems(
  facts: MonitorFacts,
  { now, isDetailed }: TextRequest,
  isShown: (section: Section) => boolean,
): readonly Item[] {
  const { state, dc, isQuorate, timeZone, lastChange } = facts;
  const { all, disabled, blocked } = countResources(state);
  const partition = `partition ${isQuorate ? 'with' : 'WITHOUT'} quorum`;
  const dcText =
    dc === undefined
      ? 'NONE'
      : `${displayName(facts, dc, isDetailed)} (version ${versionOf(facts) ?? 'unknown'}) - ${isMixed(facts) ? 'MIXED-VERSION ' : ''}${partition}`;
  const marks = [
    ...(disabled > 0 ? [`${disabled} DISABLED`] : []),
    ...(blocked > 0 ? [`${blocked} BLOCKED from further action due to failure`] : []),
  ];
  const { options } = state;
  return [
    ...(isShown('stack') ? [item(`Stack: ${stackOf(facts)}`)] : []),
    ...(isShown('dc') ? [item(`Current DC: ${dcText}`)] : []),
    ...(isShown('times')
      ? [
          item(`Last updated: ${calendarDate(now, timeZone)}`),
          item(
            `Last change:  ${lastChange.time}${optional` by ${lastChange.user}`}${optional` via ${lastChange.client}`}${optional` on ${lastChange.origin}`}`,
          ),
        ]
      : []),
    ...(isShown('counts')
      ? [
          item(`${counted(state.nodes.length, 'node')} configured`),
          item(`${counted(all, 'resource instance')} configured${marks.length === 0 ? '' : ` (${marks.join(', ')})`}`),
        ]
      : []),
    ...(isShown('options')
      ? [
          item(`STONITH of failed nodes ${options.isFencingEnabled ? 'enabled' : 'disabled'}`),
          item(`Cluster is ${options.isSymmetric ? 'symmetric' : 'asymmetric'}`),
          item(`No quorum policy: ${policies[options.noQuorumPolicy]}`),
        ]
      : []),
  ];
}

const policies = {
  stop: 'Stop ALL resources',
  freeze: 'Freeze resources',
  ignore: 'Ignore',
  demote: 'Demote promotable resources and stop all other resources',
  fence: 'Suicide',
} as const;

/** The banner for maintenance mode or `stop-all-resources`. Scripts search for its first line. */
export function managementNotice({ options: { isMaintenance, stopsAll } }: ClusterState): readonly string[] {
  if (!isMaintenance && !stopsAll) return [];
  return isMaintenance
    ? [
        '              *** Resource management is DISABLED ***',
        '  Maintenance mode is on: resources are not started, stopped or recovered',
      ]
    : ['    *** Resource management is DISABLED ***', '  No resource may run while stop-all-resources is set'];
}

function nodeItems(facts: MonitorFacts, request: TextRequest): readonly Item[] {
  const { scope, isByNode, isDetailed } = request;
  const nodes = facts.state.nodes.filter(scope.isNode);
  const isPlain = (node: Node): boolean =>
    !isByNode &&
    !isDetailed &&
    !(node.isUnclean || node.isPending || node.isStandby || node.isStandbyByFailure || node.isMaintenance) &&
    node.health === undefined;
  const plain = (label: string, kind: Node['kind'], isOnline: boolean): readonly Item[] => {
    const names = nodes.filter((node) => isPlain(node) && node.kind === kind && node.isOnline === isOnline);
    return names.length === 0 ? [] : [item(`${label}: [ ${names.map(({ name }) => name).join(' ')} ]`)];
  };
  return [
    ...nodes.filter((node) => !isPlain(node)).flatMap((node) => nodeItem(facts, node, request) ?? []),
    ...plain('Online', 'member', true),
    ...plain('OFFLINE', 'member', false),
    ...plain('RemoteOnline', 'remote', true),
    ...plain('RemoteOFFLINE', 'remote', false),
    ...plain('GuestOnline', 'guest', true),
  ];
}

const nodeWords = { member: 'Node', remote: 'RemoteNode', guest: 'GuestNode' } as const;

function nodeItem(
  facts: MonitorFacts,
  node: Node,
  { scope, isByNode, isBrief, isDetailed }: TextRequest,
): Item | undefined {
  const featureSet = isDetailed ? featureSetOf(facts, node) : undefined;
  const health = node.health === undefined ? '' : ` (health is ${node.health.toUpperCase()})`;
  const text = `${nodeWords[node.kind]} ${displayName(facts, node, isDetailed)}: ${nodeStatus(node)}${health}${featureSet === undefined ? '' : `, feature set ${featureSet}`}`;
  if (!isByNode) return item(text);
  const running = selectedOn(node, scope);
  if (isBrief && running.length === 0) return undefined;
  const items = isBrief
    ? briefItems(running, { scope, hasInactive: false }, true)
    : running
        .filter((one) => isDetailed || one.meta.get('internal_rsc') !== 'true')
        .map((one) => item(resourceLine(facts, one, printedId(one), node, true)));
  return heading(text, [heading('Resources', items)]);
}

/** Node conditions, most significant first, with their labels for an online and an offline node. */
const nodeLabels: readonly (readonly [applies: (node: Node) => boolean, online: string, offline?: string])[] = [
  [(node) => node.isUnclean && node.isPending, 'UNCLEAN (online)', 'UNCLEAN (pending)'],
  [(node) => node.isUnclean, 'UNCLEAN (online)', 'UNCLEAN (offline)'],
  [(node) => node.isPending, 'pending', 'pending'],
  [(node) => node.isStandbyByFailure, 'standby (on-fail)'],
  [(node) => node.isStandby && node.running.length > 0, 'standby (with active resources)'],
  [(node) => node.isStandby, 'standby', 'OFFLINE (standby)'],
  [(node) => node.isMaintenance, 'maintenance', 'OFFLINE (maintenance)'],
];

function nodeStatus(node: Node): string {
  const [column, plain] = node.isOnline ? ([1, 'online'] as const) : ([2, 'OFFLINE'] as const);
  return nodeLabels.find((row) => row[0](node) && row[column] !== undefined)?.[column] ?? plain;
}

interface ResourceView {
  readonly title: string;
  readonly ifEmpty: string;
  readonly includes: (root: Instance) => boolean;
}

const resourceViews: Readonly<Record<'all' | 'active' | 'inactive', ResourceView>> = {
  all: { title: 'Full List of Resources', ifEmpty: 'No resources', includes: () => true },
  active: { title: 'Active Resources', ifEmpty: 'No active resources', includes: (root) => isActive(root, false) },
  inactive: {
    title: 'Inactive Resources',
    ifEmpty: 'No inactive resources',
    includes: (root) => !isActive(root, true),
  },
};

function resourceSection(facts: MonitorFacts, request: TextRequest): readonly string[] {
  const { scope, isByNode, hasInactive } = request;
  // Grouped by node, the active resources are already in the node list.
  if (isByNode && !hasInactive) return [];
  const { title, ifEmpty, includes } = resourceViews[isByNode ? 'inactive' : hasInactive ? 'all' : 'active'];
  const { roots } = facts.state;
  const tallied = new Set<Instance>(
    request.isBrief && !isByNode ? roots.filter(({ kind }) => kind === 'primitive') : [],
  );
  const isRelevant = (root: Instance): boolean =>
    isActive(root, false) ? isByNode || runsOn(root, scope) : !root.isRemoved;
  const listed = roots.filter((root) => includes(root) && isRelevant(root) && !tallied.has(root));
  const items = [
    ...briefItems([...tallied], request),
    ...listed.flatMap((root) => resourceItems(facts, root, request)),
  ];
  return section(title, items.length > 0 ? items : [item(ifEmpty)]);
}

const attributeItems = (facts: MonitorFacts, { scope, isDetailed }: TextRequest): readonly Item[] =>
  shownAttributes(facts.state, scope).map(({ node, attributes }) =>
    heading(
      `Node: ${displayName(facts, node, isDetailed)}`,
      attributes.map(({ name, value, expected }) => {
        const answered = Number(value);
        const connectivity =
          expected === undefined || answered >= Math.max(expected, 1)
            ? ''
            : answered > 0
              ? `\t: Connectivity is degraded (Expected=${expected})`
              : '\t: Connectivity is lost';
        return item(`${name.padEnd(32)}\t: ${value.padEnd(10)}${connectivity}`);
      }),
    ),
  );

function historyText({ instance, failures, lastFailure }: HistoryOfResource, name: string, timeZone: string): string {
  if (instance === undefined) return `${name}: orphan`;
  const count = failures > 0 ? ` fail-count=${failures}` : '';
  const last = lastFailure > 0 ? ` last-failure='${calendarDate(lastFailure, timeZone)}'` : '';
  return `${name}: migration-threshold=${instance.migrationThreshold}${count}${last}`;
}

type HistoryItems = (
  resources: readonly HistoryOfResource[],
  request: TextRequest,
  timeZone: string,
) => readonly Item[];

function historySection(
  title: string,
  facts: MonitorFacts,
  request: TextRequest,
  itemsOf: HistoryItems,
): readonly string[] {
  const all = histories(facts.state, request.scope);
  const nodes = all.flatMap(({ node, resources }) => {
    const items = itemsOf(resources, request, facts.timeZone);
    return items.length === 0 ? [] : [heading(`Node: ${displayName(facts, node, request.isDetailed)}`, items)];
  });
  // The title is printed without entries too: scripts take an empty section to mean that nothing has failed.
  return all.length > 0 && nodes.length === 0 ? [`${title}:`] : section(title, nodes);
}

const failCountItems: HistoryItems = (resources, _request, timeZone) =>
  resources.filter(({ failures }) => failures > 0).map((one) => item(historyText(one, one.id, timeZone)));

const operationItems: HistoryItems = (resources, { hasTiming }, timeZone) =>
  resources
    .filter(({ operations }) => operations.length > 0)
    .map((one) =>
      heading(
        historyText(one, one.instance === undefined ? one.id : printedId(one.instance), timeZone),
        one.operations.map((record) => item(operationText(record, hasTiming, timeZone))),
      ),
    );

function operationText(record: OperationRecord, hasTiming: boolean, timeZone: string): string {
  const { lastChange = 0, execMs, queueMs, exitCode } = record;
  const start = `(${record.callId}) ${isProbe(record) ? 'probe' : record.operation}`;
  const interval = record.intervalMs === 0 ? [] : [`interval="${record.intervalMs}ms"`];
  if (!hasTiming) return [start, ...interval].join(': ');
  const fields = [
    ...interval,
    ...(lastChange === 0 ? [] : [`last-rc-change="${calendarDate(lastChange, timeZone)}"`]),
    ...(execMs === undefined ? [] : [`exec-time="${execMs}ms"`]),
    ...(queueMs === undefined ? [] : [`queue-time="${queueMs}ms"`]),
    `rc=${exitCode}`,
  ];
  return `${start}: ${fields.join(' ')} (${exitLabel(exitCode)})`;
}

function failureDetails(node: Node, record: OperationRecord, timeZone: string): string {
  const { exitCode, exitReason = '', lastChange, queueMs, execMs } = record;
  return [
    `${record.key ?? record.id} on ${node.name} '${exitLabel(exitCode)}' (${exitCode}): call=${record.callId}`,
    `status='${statusLabel(record.status)}'`,
    ...(exitReason === '' ? [] : [`exitreason='${exitReason}'`]),
    ...(lastChange === undefined ? [] : [`last-rc-change='${calendarDate(lastChange, timeZone)}'`]),
    ...(queueMs === undefined ? [] : [`queued=${queueMs}ms`]),
    ...(execMs === undefined ? [] : [`exec=${execMs}ms`]),
  ].join(', ');
}

const timeUnits = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
] as const;

/** `500ms`, `60s`, `1m30.009s`; empty for zero. A unit is used only for more than one of it. */
function durationText(ms: number): string {
  const [unit, size] = timeUnits.find(([, length]) => ms > length) ?? [];
  if (size !== undefined) return `${Math.floor(ms / size)}${unit}${durationText(ms % size)}`;
  if (ms > 1000) return `${(ms / 1000).toFixed(3).replace('.000', '')}s`;
  return ms > 0 ? `${ms}ms` : '';
}

function failureSentence({ instance, node, record }: FailedOperation, timeZone: string): string {
  const { key = record.id, status, exitReason, lastChange } = record;
  const resource = /^(.+?)_(?:migrate_to|migrate_from|[^_]+)_\d+$/.exec(key)?.[1] ?? instance.id;
  const operation =
    optional`${durationText(record.intervalMs)}-interval ` + (isProbe(record) ? 'probe' : record.operation);
  const outcome =
    status === 0
      ? `returned '${exitLabel(record.exitCode)}'${optional` (${exitReason})`}`
      : `could not be executed (${statusLabel(status)}${optional`: ${exitReason}`})`;
  const time = lastChange === undefined ? '' : ` at ${calendarDate(lastChange, timeZone)}`;
  return `${resource} ${operation} on ${node.name} ${outcome}${time}${optional` after ${durationText(record.execMs ?? 0)}`}`;
}

const failureItems = ({ state, timeZone }: MonitorFacts, { scope, hasFailureDetails }: TextRequest): readonly Item[] =>
  failedRecords(state, scope).map((failed) =>
    item(hasFailureDetails ? failureDetails(failed.node, failed.record, timeZone) : failureSentence(failed, timeZone)),
  );

/** The fencing events with one of these outcomes. */
function fencingItems(
  { fencing, timeZone }: MonitorFacts,
  { scope, selection: { isFullHistory }, hasFailureDetails: isDetailed }: TextRequest,
  ...statuses: readonly ReturnType<typeof eventStatus>[]
): readonly Item[] {
  return (isFullHistory ? fencing : latestEvents(fencing))
    .filter((row) => statuses.includes(eventStatus(row)) && scope.isNodeName(row.target))
    .map((row) => item(eventText(row, { timeZone, isDetailed, isFullHistory })));
}

const ticketItems = ({ state, timeZone }: MonitorFacts): readonly Item[] =>
  ticketsIn(state).map(({ id, isGranted, isStandby, lastGranted }) => {
    const last = lastGranted === undefined ? '' : ` last-granted="${calendarDate(lastGranted, timeZone)}"`;
    return item(`${id}: ${isGranted ? 'granted' : 'revoked'}${isStandby ? ' [standby]' : ''}${last}`);
  });

const banItems = (facts: MonitorFacts, { scope, selection, isDetailed }: TextRequest): readonly Item[] =>
  bansIn(facts.state, scope, selection.banPrefix).flatMap(({ id, resource, role, scores }) =>
    scores.map(({ node }) => {
      const as = role === 'Promoted' ? 'as Promoted ' : '';
      return item(`${id}\tprevents ${resource.id} from running ${as}on ${displayName(facts, node, isDetailed)}`);
    }),
  );

/** `--simple-status`: one line for Nagios and similar monitoring. Exits with 1 if there is a problem. */
export function simpleStatus({ state, dc, isQuorate }: MonitorFacts): CommandOutput {
  const offline = state.nodes.filter(({ isOnline }) => !isOnline).map(({ name }) => `offline node: ${name}`);
  const problems = [...(dc === undefined ? ['No DC'] : []), ...(isQuorate ? [] : ['No quorum']), ...offline];
  if (problems.length > 0) return { code: exitCodes.error, out: [`CLUSTER WARN: ${problems.join(', ')}`], errors: [] };
  const standby = state.nodes.filter(({ isStandby }) => isStandby).length;
  const maintenance = state.nodes.filter(({ isStandby, isMaintenance }) => !isStandby && isMaintenance).length;
  const online = state.nodes.length - standby - maintenance;
  return success(
    [
      `CLUSTER OK: ${counted(online, 'node')} online`,
      ...(standby > 0 ? [counted(standby, 'standby node')] : []),
      ...(maintenance > 0 ? [counted(maintenance, 'maintenance node')] : []),
      `${counted(countResources(state).all, 'resource instance')} configured`,
    ].join(', '),
  );
}

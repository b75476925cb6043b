/** `crm_mon` as text. People and their scripts search it: the words, their order and nesting are those of Pacemaker 2.1. */
import { type Instance, isActive, type Node } from '@systole/pe';
import { type CommandOutput, exitCodes, success } from '../call/command-context.ts';
import { calendarDate, dateWithOffset } from '../call/dates.ts';
import {
  bansIn,
  countResources,
  isMixed,
  type MonitorFacts,
  printedId,
  runsOn,
  type Scope,
  shownAttributes,
  stackOf,
  ticketsIn,
  versionOf,
} from './facts.ts';
import { failedRecords, histories, type HistoryOfResource, isProbe } from './histories.ts';
import { exitLabel, statusLabel } from './labels.ts';
import { headline, type Item, item, section } from './list.ts';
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
  /** Seconds since 1970. */
  readonly now: number;
}

export function statusText(facts: MonitorFacts, request: TextRequest): readonly string[] {
  const { sections } = request.selection;
  const isShown = (...names: readonly Section[]): boolean => names.some((name) => sections.has(name));
  const blocks = [
    section('Cluster Summary', summaryItems(facts, request, isShown)),
    ...(isShown('maint-mode') ? [restingLines(facts)] : []),
    ...(isShown('nodes') ? [section('Node List', nodeItems(facts, request))] : []),
    ...(isShown('resources') ? [resourceSection(facts, request)] : []),
    ...(isShown('attributes') ? [section('Node Attributes', attributeItems(facts, request.scope))] : []),
    ...(isShown('operations')
      ? [section('Operations', operationItems(facts, request))]
      : isShown('failcounts')
        ? [failCountSection(facts, request.scope)]
        : []),
    ...(isShown('failures') ? [section('Failed Resource Actions', failureItems(facts, request))] : []),
    ...fencingSections(facts, sections),
    ...(isShown('tickets') ? [section('Tickets', ticketItems(facts))] : []),
    ...(isShown('bans') ? [section('Negative Location Constraints', banItems(facts, request))] : []),
  ].filter((lines) => lines.length > 0);
  return blocks.flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]));
}

const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? '' : 's'}`;

function summaryItems(
  facts: MonitorFacts,
  { now }: TextRequest,
  isShown: (section: Section) => boolean,
): readonly Item[] {
  const { state, dc, isQuorate, timeZone, lastChange } = facts;
  const { all, disabled, blocked } = countResources(state);
  const partition = `partition ${isQuorate ? 'with' : 'WITHOUT'} quorum`;
  const marks = [
    ...(disabled > 0 ? [`${disabled} DISABLED`] : []),
    ...(blocked > 0 ? [`${blocked} BLOCKED from further action due to failure`] : []),
  ];
  const { options } = state;
  return [
    ...(isShown('stack') ? [item(`Stack: ${stackOf(facts)}`)] : []),
    ...(dc === undefined
      ? [item('Current DC: NONE')]
      : isShown('dc')
        ? [
            item(
              `Current DC: ${dc.name} (version ${versionOf(facts)}) - ${isMixed(state) ? 'MIXED-VERSION ' : ''}${partition}`,
            ),
          ]
        : []),
    ...(isShown('times')
      ? [
          item(`Last updated: ${calendarDate(now, timeZone)}`),
          item(
            `Last change:  ${lastChange.time}${said('by', lastChange.user)}${said('via', lastChange.client)}${said('on', lastChange.origin)}`,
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

const said = (word: string, value: string): string => (value === '' ? '' : ` ${word} ${value}`);

const policies = {
  stop: 'Stop ALL resources',
  freeze: 'Freeze resources',
  ignore: 'Ignore',
  demote: 'Demote promotable resources and stop all other resources',
  fence: 'Suicide',
} as const;

/** Scripts look for the first line. */
function restingLines({ state }: MonitorFacts): readonly string[] {
  const { isMaintenance, stopsAll } = state.options;
  if (!isMaintenance && !stopsAll) return [];
  return isMaintenance
    ? [
        '              *** Resource management is DISABLED ***',
        '  The cluster is in maintenance: it starts, stops and recovers nothing',
      ]
    : ['    *** Resource management is DISABLED ***', '  The cluster keeps all resources stopped (stop-all-resources)'];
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
    ...nodes.filter((node) => !isPlain(node)).map((node) => nodeItem(facts, node, request)),
    ...plain('Online', 'member', true),
    ...plain('OFFLINE', 'member', false),
    ...plain('RemoteOnline', 'remote', true),
    ...plain('RemoteOFFLINE', 'remote', false),
    ...plain('GuestOnline', 'guest', true),
  ];
}

const nodeWords = { member: 'Node', remote: 'RemoteNode', guest: 'GuestNode' } as const;

function nodeItem(facts: MonitorFacts, node: Node, { scope, isByNode, isBrief, isDetailed }: TextRequest): Item {
  const id = isDetailed ? ` (${facts.idOf(node)})` : '';
  const health = node.health === undefined ? '' : ` (health is ${node.health.toUpperCase()})`;
  const text = `${nodeWords[node.kind]} ${node.name}${id}: ${nodeStatus(node)}${health}`;
  if (!isByNode) return item(text);
  const running = node.running.filter((one) => scope.isResource(one));
  const items = isBrief
    ? briefItems(running, { scope, hasInactive: false }, true)
    : running
        .filter((one) => one.meta.get('internal_rsc') !== 'true')
        .map((one) => item(resourceLine(facts, one, printedId(one), node, true)));
  return headline(text, [headline('Resources', items)]);
}

/** The most urgent thing about it. */
function nodeStatus(node: Node): string {
  const { isOnline, isPending, isUnclean, isStandby, isStandbyByFailure, isMaintenance } = node;
  if (isUnclean) return `UNCLEAN (${isOnline ? 'online' : isPending ? 'pending' : 'offline'})`;
  if (isPending) return 'pending';
  if (isStandbyByFailure && isOnline) return 'standby (on-fail)';
  if (isStandby && isOnline) return node.running.length > 0 ? 'standby (with active resources)' : 'standby';
  if (isStandby) return 'OFFLINE (standby)';
  if (isMaintenance) return isOnline ? 'maintenance' : 'OFFLINE (maintenance)';
  return isOnline ? 'online' : 'OFFLINE';
}

function resourceSection(facts: MonitorFacts, request: TextRequest): readonly string[] {
  const { isByNode, hasInactive, isBrief, scope } = request;
  if (isByNode && !hasInactive) return [];
  const isListed = (root: Instance): boolean => {
    const isWhole = isActive(root, true);
    if (root.isRemoved && !isWhole) return false;
    if (isByNode) return !isWhole;
    if (isBrief && root.kind === 'primitive') return false;
    const isAnywhere = isActive(root, false);
    return (isAnywhere || hasInactive) && (!isAnywhere || runsOn(root, scope));
  };
  const items = [
    ...(isBrief && !isByNode ? briefItems(facts.state.roots, request) : []),
    ...facts.state.roots.filter(isListed).flatMap((root) => resourceItems(facts, root, request)),
  ];
  const [title, none] = isByNode
    ? ['Inactive Resources', 'No inactive resources']
    : hasInactive
      ? ['Full List of Resources', 'No resources']
      : ['Active Resources', 'No active resources'];
  return section(title, items.length === 0 ? [item(none)] : items);
}

const attributeItems = ({ state }: MonitorFacts, scope: Scope): readonly Item[] =>
  shownAttributes(state, scope).map(({ node, attributes }) =>
    headline(
      `Node: ${node.name}`,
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

function failCountSection({ state, timeZone }: MonitorFacts, scope: Scope): readonly string[] {
  const all = histories(state, scope);
  const items = all.flatMap(({ node, resources }) => {
    const failed = resources.filter(({ failures }) => failures > 0);
    if (failed.length === 0) return [];
    return [
      headline(
        `Node: ${node.name}`,
        failed.map((one) => item(historyText(one, one.id, timeZone))),
      ),
    ];
  });
  // The headline stands without lines as well: readers take that for "no failures".
  return all.length > 0 && items.length === 0 ? ['Migration Summary:'] : section('Migration Summary', items);
}

const operationItems = ({ state, timeZone }: MonitorFacts, { scope, hasTiming }: TextRequest): readonly Item[] =>
  histories(state, scope).flatMap(({ node, resources }) => {
    const ran = resources.filter(({ operations }) => operations.length > 0);
    return ran.length === 0
      ? []
      : [
          headline(
            `Node: ${node.name}`,
            ran.map((one) =>
              headline(
                historyText(one, one.instance === undefined ? one.id : printedId(one.instance), timeZone),
                one.operations.map((record) => {
                  const task = isProbe(record) ? 'probe' : record.operation;
                  const interval = record.intervalMs === 0 ? [] : [`interval="${record.intervalMs}ms"`];
                  const start = `(${record.callId}) ${task}`;
                  if (!hasTiming) return item([start, ...interval].join(': '));
                  const times = [
                    ...interval,
                    ...(record.lastChange === undefined || record.lastChange === 0
                      ? []
                      : [`last-rc-change="${calendarDate(record.lastChange, timeZone)}"`]),
                    ...(record.execMs === undefined ? [] : [`exec-time="${record.execMs}ms"`]),
                    ...(record.queueMs === undefined ? [] : [`queue-time="${record.queueMs}ms"`]),
                  ];
                  return item(
                    `${start}: ${[...times, `rc=${record.exitCode}`].join(' ')} (${exitLabel(record.exitCode)})`,
                  );
                }),
              ),
            ),
          ),
        ];
  });

/** `60s`, `1m35.134s`, `20ms`: a unit is used for more than one of it. */
function shortDuration(milliseconds: number): string {
  const parts: string[] = [];
  let left = milliseconds;
  for (const [unit, size] of [
    ['d', 86_400_000],
    ['h', 3_600_000],
    ['m', 60_000],
  ] as const) {
    if (left <= size) continue;
    parts.push(`${Math.floor(left / size)}${unit}`);
    left %= size;
  }
  if (left > 1000) parts.push(left % 1000 === 0 ? `${left / 1000}s` : `${(left / 1000).toFixed(3)}s`);
  else if (left > 0 || parts.length === 0) parts.push(`${left}ms`);
  return parts.join('');
}

const failureItems = ({ state, timeZone }: MonitorFacts, { scope }: TextRequest): readonly Item[] =>
  failedRecords(state, scope).map(({ instance, node, record }) => {
    const suffix = `_${record.operation}_${record.intervalMs}`;
    const key = record.key ?? record.id;
    const resource = key.endsWith(suffix) ? key.slice(0, -suffix.length) : printedId(instance);
    const interval = record.intervalMs === 0 ? '' : `${shortDuration(record.intervalMs)}-interval `;
    const reason = record.exitReason ?? '';
    const outcome =
      record.status === 0
        ? `returned '${exitLabel(record.exitCode)}'${reason === '' ? '' : ` (${reason})`}`
        : `could not be executed (${statusLabel(record.status)}${reason === '' ? '' : `: ${reason}`})`;
    const at = record.lastChange === undefined ? '' : ` at ${calendarDate(record.lastChange, timeZone)}`;
    const after = (record.execMs ?? 0) === 0 ? '' : ` after ${shortDuration(record.execMs ?? 0)}`;
    const operation = isProbe(record) ? 'probe' : record.operation;
    return item(`${resource} ${interval}${operation} on ${node.name} ${outcome}${at}${after}`);
  });

/** In lists of their own, unless those that succeeded are wanted as well. */
function fencingSections(
  { fencing, timeZone }: MonitorFacts,
  sections: ReadonlySet<Section>,
): readonly (readonly string[])[] {
  const eventItem = (row: (typeof fencing)[number]): Item => {
    const ended = row.endedAt === undefined ? '' : ` at ${dateWithOffset(Math.floor(row.endedAt / 1000), timeZone)}`;
    const outcome = row.state === 'ok' ? 'successful' : row.state;
    const reason = row.state === 'failed' ? ` (${row.outcome ?? row.reason})` : '';
    return item(`${row.action} of ${row.target} for ${row.client}@${row.originator} ${outcome}${reason}${ended}`);
  };
  const of = (state: string): readonly Item[] => fencing.filter((row) => row.state === state).map(eventItem);
  if (sections.has('fencing-succeeded')) return [section('Fencing History', fencing.map(eventItem))];
  return [
    ...(sections.has('fencing-failed') ? [section('Failed Fencing Actions', of('failed'))] : []),
    ...(sections.has('fencing-pending') ? [section('Pending Fencing Actions', of('pending'))] : []),
  ];
}

const ticketItems = ({ state, timeZone }: MonitorFacts): readonly Item[] =>
  ticketsIn(state).map(({ id, isGranted, isStandby, lastGranted }) => {
    const last = lastGranted === undefined ? '' : ` last-granted="${calendarDate(lastGranted, timeZone)}"`;
    return item(`${id}: ${isGranted ? 'granted' : 'revoked'}${isStandby ? ' [standby]' : ''}${last}`);
  });

const banItems = ({ state }: MonitorFacts, { scope, selection }: TextRequest): readonly Item[] =>
  bansIn(state, scope, selection.banPrefix).flatMap(({ id, resource, role, scores }) =>
    scores.map(({ node }) => {
      const as = role === 'Promoted' ? 'as Promoted ' : '';
      return item(`${id}\tprevents ${resource.id} from running ${as}on ${node.name}`);
    }),
  );

/** One line for programs that watch over machines, and 1 where something is to be looked after. */
export function simpleStatus({ state, dc, isQuorate }: MonitorFacts): CommandOutput {
  const offline = state.nodes.filter(({ isOnline }) => !isOnline).map(({ name }) => `offline node: ${name}`);
  const wrong = [...(dc === undefined ? ['No DC'] : []), ...(isQuorate ? [] : ['No quorum']), ...offline];
  if (wrong.length > 0) return { code: exitCodes.error, out: [`CLUSTER WARN: ${wrong.join(', ')}`], errors: [] };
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

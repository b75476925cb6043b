/**
 * `crm_mon --output-as=xml` and `-X`. Names and nesting follow Pacemaker's schema `crm_mon-2.25`. The order of
 * attributes matches too, because agents search the text with regular expressions.
 */
import { type OperationRecord, writeXml, type XmlOutput } from '@systole/cib';
import { isActive } from '@systole/pe';
import { likeVersion } from '../call/command-context.ts';
import { element, listed, resultElement } from '../call/result-xml.ts';
import { calendarDate, dateWithOffset } from '../call/dates.ts';
import {
  bansIn,
  countResources,
  featureSetOf,
  idOf,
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
import { eventElement } from './fence-events.ts';
import { failedRecords, histories, type HistoryOfResource, isProbe } from './histories.ts';
import { exitLabel, statusLabel } from './labels.ts';
import type { Section, Selection } from './sections.ts';
import { primitiveElement, resourcesElement, yes } from './xml-resources.ts';

/** The root element: `crm_mon` for `-X`, otherwise `pacemaker-result`. */
type XmlStyle = 'crm_mon' | 'pacemaker-result';

export interface XmlRequest extends StatusRequest {
  readonly style: XmlStyle;
  /** The command line, which the document repeats. */
  readonly command: string;
}

export interface StatusRequest {
  readonly selection: Selection;
  readonly scope: Scope;
  readonly isByNode: boolean;
  /** Seconds since the Unix epoch. */
  readonly now: number;
}

export function monitorXml(facts: MonitorFacts, request: XmlRequest): string {
  const summary = summaryElements(facts, request, (section) => request.selection.sections.has(section));
  const parts = [...listed('summary', summary), ...statusElements(facts, request)];
  const root =
    request.style === 'crm_mon'
      ? element('crm_mon', { version: likeVersion }, parts)
      : resultElement(request.command, parts);
  return `${request.style === 'crm_mon' ? '<?xml version="1.0"?>\n' : ''}${writeXml(root)}`;
}

/** The elements that follow the summary. */
export function statusElements(facts: MonitorFacts, request: StatusRequest): readonly XmlOutput[] {
  const isShown = (...sections: readonly Section[]): boolean =>
    sections.some((section) => request.selection.sections.has(section));
  return [
    ...(isShown('nodes') ? [element('nodes', {}, nodeElements(facts, request))] : []),
    ...(isShown('resources') ? resourceList(facts, request) : []),
    ...(isShown('attributes') ? listed('node_attributes', attributeElements(facts, request.scope)) : []),
    ...(isShown('operations', 'failcounts') ? historyElements(facts, request.scope, isShown('operations')) : []),
    ...(isShown('failures') ? listed('failures', failureElements(facts, request.scope)) : []),
    ...(isShown('fencing-failed', 'fencing-pending', 'fencing-succeeded')
      ? listed('fence_history', fenceElements(facts, request), { status: '0' })
      : []),
    ...(isShown('tickets') ? listed('tickets', ticketElements(facts)) : []),
    ...(isShown('bans') ? listed('bans', banElements(facts, request)) : []),
  ];
}

function summaryElements(
  facts: MonitorFacts,
  { now }: XmlRequest,
  isShown: (section: Section) => boolean,
): readonly XmlOutput[] {
  const { state, dc, isQuorate, lastChange, timeZone } = facts;
  const { options } = state;
  const counts = countResources(state);
  return [
    ...(isShown('stack') ? [element('stack', { type: stackOf(facts) })] : []),
    ...(isShown('dc')
      ? [
          element(
            'current_dc',
            dc === undefined
              ? { present: 'false' }
              : {
                  present: 'true',
                  version: versionOf(facts) ?? '',
                  name: dc.name,
                  id: idOf(facts, dc),
                  with_quorum: yes(isQuorate),
                  mixed_version: yes(isMixed(facts)),
                },
          ),
        ]
      : []),
    ...(isShown('times')
      ? [element('last_update', { time: calendarDate(now, timeZone) }), element('last_change', { ...lastChange })]
      : []),
    ...(isShown('counts')
      ? [
          element('nodes_configured', { number: String(state.nodes.length) }),
          element('resources_configured', {
            number: String(counts.all),
            disabled: String(counts.disabled),
            blocked: String(counts.blocked),
          }),
        ]
      : []),
    ...(isShown('options')
      ? [
          element('cluster_options', {
            'stonith-enabled': yes(options.isFencingEnabled),
            'symmetric-cluster': yes(options.isSymmetric),
            'no-quorum-policy': options.noQuorumPolicy === 'fence' ? 'suicide' : options.noQuorumPolicy,
            'maintenance-mode': yes(options.isMaintenance),
            'stop-all-resources': yes(options.stopsAll),
            'stonith-timeout-ms': String(options.fencingTimeoutMs),
            'priority-fencing-delay-ms': String(options.priorityFencingDelayMs),
            // Agents of Pacemaker 3.0.2 ask for the options alone, and look for these names. The full status must not have them,
            // because pcs validates it against the installed schema.
            ...(isShown('counts')
              ? {}
              : {
                  'fencing-enabled': yes(options.isFencingEnabled),
                  'fencing-timeout-ms': String(options.fencingTimeoutMs),
                }),
          }),
        ]
      : []),
  ];
}

const nodeElements = (facts: MonitorFacts, { scope, isByNode }: StatusRequest): readonly XmlOutput[] =>
  facts.state.nodes.filter(scope.isNode).map((node) =>
    element(
      'node',
      {
        name: node.name,
        id: idOf(facts, node),
        online: yes(node.isOnline),
        standby: yes(node.isStandby),
        standby_onfail: yes(node.isStandbyByFailure),
        maintenance: yes(node.isMaintenance),
        pending: yes(node.isPending),
        unclean: yes(node.isUnclean),
        health: node.health ?? 'green',
        feature_set: featureSetOf(facts, node),
        shutdown: yes(node.isShutdown),
        expected_up: yes(node.isExpectedUp),
        is_dc: yes(node === facts.dc),
        resources_running: String(node.running.length),
        type: node.kind === 'member' ? 'member' : 'remote',
        id_as_resource: node.kind === 'guest' ? node.connection?.launcher?.id : undefined,
      },
      isByNode ? selectedOn(node, scope).map((one) => primitiveElement(facts, one)) : [],
    ),
  );

/** When resources are grouped by node, only those that are not fully active remain for this list. */
function resourceList(facts: MonitorFacts, { scope, isByNode }: StatusRequest): readonly XmlOutput[] {
  const roots = facts.state.roots.filter((root) => {
    const isWhole = isActive(root, true);
    if (root.isRemoved && !isWhole) return false;
    if (isByNode) return !isWhole;
    return !isActive(root, false) || runsOn(root, scope);
  });
  return [resourcesElement(facts, roots, scope)];
}

const attributeElements = ({ state }: MonitorFacts, scope: Scope): readonly XmlOutput[] =>
  shownAttributes(state, scope).map(({ node, attributes }) =>
    element(
      'node',
      { name: node.name },
      attributes.map(({ name, value, expected }) =>
        element('attribute', { name, value, expected: expected === undefined ? undefined : String(expected) }),
      ),
    ),
  );

function historyElements(
  { state, timeZone }: MonitorFacts,
  scope: Scope,
  withOperations: boolean,
): readonly XmlOutput[] {
  const resource = ({ instance, id, failures, lastFailure, operations }: HistoryOfResource): XmlOutput =>
    element(
      'resource_history',
      instance === undefined
        ? { id, orphan: 'true' }
        : {
            id: printedId(instance),
            orphan: 'false',
            'migration-threshold': String(instance.migrationThreshold),
            'fail-count': failures > 0 ? String(failures) : undefined,
            'last-failure': lastFailure > 0 ? calendarDate(lastFailure, timeZone) : undefined,
          },
      withOperations ? operations.map((record) => operationElement(record, timeZone)) : [],
    );
  const all = histories(state, scope);
  const nodes = all.flatMap(({ node, resources }) => {
    const shown = resources.filter((one) => (withOperations ? one.operations.length > 0 : one.failures > 0));
    return listed('node', shown.map(resource), { name: node.name });
  });
  return all.length === 0 ? [] : [element('node_history', {}, nodes)];
}

const milliseconds = (value: number | undefined): string | undefined =>
  value === undefined ? undefined : `${value}ms`;

const operationElement = (record: OperationRecord, timeZone: string): XmlOutput =>
  element('operation_history', {
    call: String(record.callId),
    task: isProbe(record) ? 'probe' : record.operation,
    rc: String(record.exitCode),
    rc_text: exitLabel(record.exitCode),
    interval: record.intervalMs === 0 ? undefined : `${record.intervalMs}ms`,
    'last-rc-change':
      record.lastChange === undefined || record.lastChange === 0
        ? undefined
        : calendarDate(record.lastChange, timeZone),
    'exec-time': milliseconds(record.execMs),
    'queue-time': milliseconds(record.queueMs),
  });

const failureElements = ({ state, timeZone }: MonitorFacts, scope: Scope): readonly XmlOutput[] =>
  failedRecords(state, scope).map(({ node, record }) =>
    element('failure', {
      ...(record.key === undefined ? { id: record.id } : { op_key: record.key }),
      node: node.name,
      exitstatus: exitLabel(record.exitCode),
      exitreason: record.exitReason ?? 'none',
      exitcode: String(record.exitCode),
      call: String(record.callId),
      status: statusLabel(record.status),
      ...(record.lastChange === undefined || record.lastChange === 0
        ? {}
        : {
            'last-rc-change': dateWithOffset(record.lastChange, timeZone),
            queued: record.queueMs?.toString(),
            exec: record.execMs?.toString(),
            interval: String(record.intervalMs),
            task: record.operation,
          }),
    }),
  );

const fenceElements = ({ fencing, timeZone }: MonitorFacts, { scope }: StatusRequest): readonly XmlOutput[] =>
  fencing.filter(({ target }) => scope.isNodeName(target)).map((row) => eventElement(row, timeZone));

const ticketElements = ({ state, timeZone }: MonitorFacts): readonly XmlOutput[] =>
  ticketsIn(state).map(({ id, isGranted, isStandby, lastGranted }) =>
    element('ticket', {
      id,
      status: isGranted ? 'granted' : 'revoked',
      standby: yes(isStandby),
      'last-granted': lastGranted === undefined ? undefined : calendarDate(lastGranted, timeZone),
    }),
  );

const banElements = ({ state }: MonitorFacts, { scope, selection }: StatusRequest): readonly XmlOutput[] =>
  bansIn(state, scope, selection.banPrefix)
    .toReversed()
    .flatMap(({ id, resource, role, scores }) =>
      scores.map(({ node, score }) =>
        element('ban', {
          id,
          resource: resource.id,
          node: node.name,
          weight: String(score),
          'promoted-only': yes(role === 'Promoted'),
          master_only: yes(role === 'Promoted'),
        }),
      ),
    );

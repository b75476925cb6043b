/**
 * Renders the status as text: problems and their remedies first, then services, nodes and hand-written resources. A healthy cluster needs
 * one line for the first part.
 */
import { styleText } from 'node:util';
import type { Incident, NodeRow, Resilience, ResourceRow, ServiceRow, StatusReport, StatusFinding } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { isFenceDevice, replicationLabel, standbyLabel } from '@systole/api/resource-rows';
import { describeAddresses, describeUnhealthy, isRunning, serviceRemark } from '@systole/api/service-rows';
import { statusFindings } from '@systole/diagnostics/findings/findings';
import { remedies, sinceText } from '@systole/diagnostics/findings/format';
import { failCountInfinity } from '@systole/diagnostics/findings/resources';
import { isSteady } from '@systole/diagnostics/findings/running';
import { isUntestedNote } from '@systole/diagnostics/findings/unreachable-services';
import { incidentHeadline } from '@systole/diagnostics/incidents/format';
import { statusIncidents } from '@systole/diagnostics/incidents/incidents';
import { formatSpan } from '@systole/diagnostics/text/time';
import { counted, diagnosticText, listed, printableValues } from '@systole/kernel';
import { describeBackups } from '@systole/services/backups/times';
import { describeCounts } from './services.ts';
import { table } from './table.ts';
import { defaultColumns, wrap } from './wrap.ts';

export interface StatusView {
  readonly hasColours: boolean;
  /** Also show resources that were stopped deliberately. */
  readonly showsInactive?: boolean;
  /** Also show the resources that services consist of. */
  readonly showsResources?: boolean;
  /** Group resources by node. */
  readonly isByNode?: boolean;
  readonly showsFailures?: boolean;
  readonly isBrief?: boolean;
  /** List every finding instead of the incidents that summarize them. */
  readonly showsFindings?: boolean;
  /** The width at which incidents are wrapped. */
  readonly columns?: number | undefined;
  /** Unix time in milliseconds. */
  readonly now: number;
}

export function renderStatus(rawReport: StatusReport, view: StatusView, resilience?: Resilience): string {
  const report = printableValues(rawReport);
  const paint = painter(view.hasColours);
  const findings = statusFindings(report, view.now);
  const incidents = statusIncidents(report, view.now);
  const problems =
    view.showsFindings === true ? findingLines(findings, paint, view.now) : incidentLines(incidents, paint, view);
  // During an outage, what else could go wrong is a distraction.
  const isDown = view.showsFindings !== true && incidents[0]?.level === 'down';
  const unhealthy = describeUnhealthy(report.services);
  const verdict = unhealthy === undefined ? paint('green', 'Cluster is healthy.') : paint('yellow', `${unhealthy}.`);
  const hasOnlyNotes = findings.length > 0 && findings.every(isUntestedNote);
  const summary = problems === '' ? [verdict] : hasOnlyNotes ? [problems, verdict] : [problems];
  const health = [...summary, ...(isDown ? [] : resilienceLines(report, resilience, paint))];
  const parts = [
    headline(report, paint),
    health.join('\n'),
    serviceLines(report, view, paint),
    nodeLines(report, paint),
  ];
  // Playbooks wait for this exact phrase from `crm status`.
  if (report.modes?.includes('maintenance') === true) parts.push(paint('yellow', 'Resource management is DISABLED'));
  if (view.isBrief !== true)
    parts.push(view.isByNode === true ? byNode(report, view, paint) : resourceLines(report, view, paint));
  if (view.showsFailures === true) parts.push(failureLines(report, view));
  return `${parts.filter((part) => part !== '').join('\n\n')}\n`;
}

type Paint = (style: 'red' | 'yellow' | 'green' | 'bold' | 'dim', text: string) => string;

const painter =
  (hasColours: boolean): Paint =>
  (style, text) =>
    hasColours ? styleText(style, text, { validateStream: false }) : text;

function headline(report: StatusReport, paint: Paint): string {
  const quorum = report.quorate ? 'with quorum' : paint('red', 'WITHOUT QUORUM');
  const dc = report.dc === undefined ? 'no DC' : `DC ${report.dc}`;
  const { state, pending, done } = report.transition;
  const busy =
    pending === undefined
      ? 'transition in progress'
      : `transition in progress: ${done ?? 0} of ${counted((done ?? 0) + pending, 'action')} done`;
  return `${paint('bold', `Cluster ${report.cluster}`)}, ${quorum}, ${dc}, configuration ${report.cibVersion}, ${state === 'idle' ? 'idle' : paint('yellow', busy)}`;
}

const marks: Readonly<Record<Incident['level'], readonly [string, Parameters<Paint>[0]]>> = {
  down: ['DOWN ', 'red'],
  error: ['ERROR', 'red'],
  warning: ['WARN ', 'yellow'],
  note: ['NOTE ', 'dim'],
};
const margin = ' '.repeat('ERROR '.length);

const incidentLines = (incidents: readonly Incident[], paint: Paint, { now, columns }: StatusView): string =>
  incidents
    .map((incident) => {
      const { level, details, next } = incident;
      const [mark, style] = marks[level];
      const lines = [incidentHeadline(incident, now), ...details, ...(next === undefined ? [] : [next])];
      const text = wrap(lines.map((line) => margin + line).join('\n'), columns);
      return paint(style, mark) + text.slice(mark.length);
    })
    .join('\n');

function findingLines(found: readonly StatusFinding[], paint: Paint, now: number): string {
  return found
    .map((finding) => {
      const { level } = finding;
      const mark =
        level === 'error' ? paint('red', 'ERROR  ') : level === 'warning' ? paint('yellow', 'warning') : 'note   ';
      const since = sinceText(finding, now);
      const output = (finding.output ?? []).map((line) => `\n        | ${line}`);
      const todo = remedies(finding).map((line) => `\n        ${paint('dim', `→ ${line}`)}`);
      return `${mark} ${diagnosticText(finding)}${since === '' ? '' : `, ${since}`}${output.join('')}${todo.join('')}`;
    })
    .join('\n');
}

/** How many weak points are listed after the weakest. */
const weakPointsMax = 7;

/** Nothing while the cluster is busy or has no quorum, which the headline reports. */
function resilienceLines(report: StatusReport, resilience: Resilience | undefined, paint: Paint): readonly string[] {
  if (resilience === undefined || !report.quorate || !isSteady(report)) return [];
  const { state, summary, fix, assumption, otherWeakPoints: others = [] } = printableValues(resilience);
  const assumed =
    assumption === undefined
      ? []
      : [`The analysis assumes that ${assumption.text}.`, `        ${paint('dim', `→ ${assumption.fix}`)}`];
  if (fix === undefined) return [paint(state === 'unknown' ? 'dim' : 'green', `${summary}.`), ...assumed];
  const shown = [
    { text: summary, fix },
    ...others.slice(0, weakPointsMax).map((one) => ({ ...one, text: `Also: ${one.text}` })),
  ];
  return [
    ...shown.flatMap((one) => [paint('yellow', `${one.text}.`), `        ${paint('dim', `→ ${one.fix}`)}`]),
    ...(others.length > weakPointsMax
      ? [`${counted(others.length - weakPointsMax, 'more weak point')}: systole resilience`]
      : []),
    ...assumed,
  ];
}

const serviceStyles: Readonly<Record<ServiceRow['state'], Parameters<Paint>[0]>> = {
  down: 'red',
  unknown: 'red',
  degraded: 'yellow',
  changing: 'yellow',
  healthy: 'green',
  stopped: 'dim',
};

/** The lines that the healthy services may take, so that the status of a small cluster fits on a screen of 24 lines. */
const healthyLinesMax = 10;

/** One table row for each standby of a database. */
const standbyRows = (resources: readonly ResourceRow[], service: string): readonly (readonly string[])[] =>
  resources
    .flatMap(({ partOf, nodes, replication }) =>
      partOf?.service === service && replication?.isPromotable !== undefined
        ? `standby ${nodes.join()}: ${standbyLabel(replication)}`
        : [],
    )
    .toSorted()
    .map((text) => ['', '', text]);

function serviceLines(
  { services = [], resources, jobs = [], backups = [], timeZone = 'UTC' }: StatusReport,
  view: StatusView,
  paint: Paint,
): string {
  if (services.length === 0) return '';
  const listsHealthy = view.isBrief !== true && services.length <= healthyLinesMax;
  const rows = services
    .filter(({ state }) => view.showsInactive === true || (state === 'healthy' ? listsHealthy : state !== 'stopped'))
    .flatMap((service) => {
      const { name, state, instances, failover } = service;
      const nodes = instances
        .filter(isRunning)
        .map(({ node, role }) => (role === 'primary' ? `${node} (primary)` : node));
      // The name of a job is that of its service only if the service has no other program.
      const isIdle = jobs.some((job) => job.name === name && job.runs.every(({ result }) => result !== undefined));
      const notes = [
        nodes.length > 0 && `${isIdle ? 'scheduled' : 'runs'} on ${listed(nodes)}`,
        describeAddresses(service),
        serviceRemark(service),
        nodes.length > 0 &&
          failover?.isFast !== undefined &&
          (failover.isFast ? 'fast failover' : 'fast failover is unavailable'),
      ];
      return [
        [name, paint(serviceStyles[state], state), notes.filter(Boolean).join('; ')],
        ...standbyRows(resources, name),
        ...backups.flatMap((one) =>
          one.service === name ? [['', '', `backup: ${describeBackups(one, timeZone)}`]] : [],
        ),
      ];
    });
  const heading = `${paint('bold', 'Services')}: ${describeCounts(services)}`;
  const columns = view.columns ?? defaultColumns;
  const isSummarized = !listsHealthy && view.isBrief !== true && view.showsInactive !== true;
  const lines = [heading, table(rows, '  ', view.columns), isSummarized ? healthyByPlace(services, columns) : ''];
  return lines.filter((line) => line !== '').join('\n');
}

/** The names of the healthy services, by the node that serves their clients. Empty if they would fill the screen. */
function healthyByPlace(services: readonly ServiceRow[], columns: number): string {
  const byPlace = Map.groupBy(
    services.filter(({ state }) => state === 'healthy'),
    ({ addresses, instances }) => {
      const nodes = instances.filter((one) => isRunning(one) && one.role !== 'replica').map(({ node }) => node);
      return addresses[0]?.node ?? (nodes.length === 1 ? `${nodes[0]}` : 'several nodes');
    },
  );
  const lines = [...byPlace.keys()].toSorted().map(
    (place) =>
      `  on ${place}: ${byPlace
        .get(place)
        ?.map(({ name }) => name)
        .join(' ')}`,
  );
  const text = wrap(lines.join('\n'), columns, 4);
  return text.split('\n').length <= healthyLinesMax ? text : '  To list them, run: systole service list';
}

function nodeLines(report: StatusReport, paint: Paint): string {
  const rows = report.nodes.map((node) => [
    node.name,
    nodeState(node, paint),
    node.kind === 'member' ? '' : node.machine === undefined ? node.kind : `${node.kind} in ${node.machine}`,
    node.isDc ? 'DC' : '',
  ]);
  return `${paint('bold', 'Nodes')}\n${table(rows, '  ')}`;
}

function nodeState(node: NodeRow, paint: Paint): string {
  if (node.graceLeftMs !== undefined)
    return paint('red', `${node.state}, UNCLEAN (fencing grace: ${Math.round(node.graceLeftMs / 1000)}s left)`);
  if (node.unclean === true) return paint('red', `${node.state}, UNCLEAN`);
  const states: string[] = [node.state];
  if (node.standby === true) states.push('standby');
  if (node.maintenance === true) states.push('maintenance');
  const text = states.join(', ');
  if (node.state === 'offline') return paint('red', text);
  return states.length > 1 || node.state === 'pending' ? paint('yellow', text) : paint('green', text);
}

/** Lists resources in configuration order, with members indented under their container. */
function resourceLines(report: StatusReport, view: StatusView, paint: Paint): string {
  if (report.resources.length === 0) return `${paint('bold', 'Resources')}\n  none configured`;
  const shown = listedResources(report, view);
  if (shown.length === 0) return '';
  const rows: string[][] = [];
  let within: string | undefined;
  let hidden = 0;
  for (const resource of shown) {
    if (isHidden(resource, view)) {
      hidden += 1;
      continue;
    }
    if (resource.within !== within) {
      within = resource.within;
      if (within !== undefined) rows.push([`${within}:`, '', '', '']);
    }
    const indent = within === undefined ? '' : '  ';
    rows.push([
      `${indent}${resource.id}`,
      roleText(resource, paint),
      resource.nodes.join(', '),
      notes(resource, view, paint),
    ]);
  }
  const more = hidden === 0 ? '' : `\n  ${paint('dim', `${hidden} disabled; use "status full" to show them`)}`;
  return `${paint('bold', 'Resources')}\n${table(rows, '  ')}${more}`;
}

/** By default, a cluster with services lists neither their parts nor its fence devices. Problems with them are incidents. */
function listedResources({ resources }: StatusReport, view: StatusView): readonly ResourceRow[] {
  const handWritten = resources.filter(({ partOf }) => partOf === undefined);
  const listsAll = view.showsResources === true || view.showsInactive === true || view.showsFindings === true;
  return listsAll || handWritten.length === resources.length
    ? resources
    : handWritten.filter((one) => !isFenceDevice(one));
}

const isHidden = (resource: ResourceRow, view: StatusView): boolean =>
  view.showsInactive !== true && resource.role === 'Stopped' && resource.flags.includes('disabled') && !resource.failed;

function roleText(resource: ResourceRow, paint: Paint): string {
  if (resource.flags.includes('unclean')) return paint('red', 'Unknown');
  if (resource.failed) return paint('red', resource.role === 'Started' ? 'Failed' : resource.role);
  if (resource.role === 'Stopped') return paint('yellow', resource.role);
  return resource.role.endsWith('ing') ? paint('yellow', resource.role) : paint('green', resource.role);
}

const notes = (resource: ResourceRow, view: StatusView, paint: Paint): string =>
  [
    ...resource.flags.map((flag) => paint(flag === 'failed' || flag === 'blocked' ? 'red' : 'yellow', flag)),
    ...(resource.replication === undefined
      ? []
      : [
          paint(
            resource.replication.state === 'in-sync' && resource.replication.isPromotable !== false
              ? 'green'
              : 'yellow',
            replicationLabel(resource.replication),
          ),
        ]),
    ...(isFenceDevice(resource) && resource.nodes.length > 1
      ? [paint('dim', 'a fence device may be on several nodes')]
      : []),
    ...(view.showsFindings === true && resource.partOf?.kind === 'program' && resource.partOf.name !== undefined
      ? [paint('dim', resource.partOf.name)]
      : []),
  ].join(', ');

function byNode(report: StatusReport, view: StatusView, paint: Paint): string {
  const block = (title: string, resources: readonly ResourceRow[]): string => {
    const rows = resources.map((resource) => [resource.id, roleText(resource, paint), notes(resource, view, paint)]);
    return rows.length === 0 ? title : `${title}\n${table(rows, '  ')}`;
  };
  const blocks = report.nodes.map((node) => {
    const running = report.resources.filter((resource) => resource.nodes.includes(node.name));
    return block(`${paint('bold', node.name)} ${nodeState(node, paint)}`, running);
  });
  const nowhere = report.resources.filter((resource) => resource.nodes.length === 0 && !isHidden(resource, view));
  if (nowhere.length > 0) blocks.push(block(paint('bold', 'not running'), nowhere));
  return blocks.join('\n');
}

function failureLines(report: StatusReport, view: StatusView): string {
  if (report.failures.length === 0) return 'Failures\n  none';
  const names = namesIn(report);
  const rows = report.failures.map(({ resource, node, operation, intervalMs, count, last }) => [
    resource,
    node,
    `${operation}${intervalMs > 0 ? ` every ${formatSpan(intervalMs)}` : ''}`,
    count >= failCountInfinity ? 'INFINITY' : String(count),
    last > 0 ? `${formatSpan(view.now - last * 1000)} ago` : '',
    names.partOf(resource) === undefined ? '' : names.of(resource),
  ]);
  return `Failures\n${table(rows, '  ')}`;
}

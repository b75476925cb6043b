/** Findings about resources: failures, and temporary states such as unmanaged that should not be forgotten. */
import type { FailureRow, ResourceRow, StatusReport, StatusFinding } from '@systole/api';
import { namesIn, type ResourceNames } from '@systole/api/resource-names';
import { isFenceDevice } from '@systole/api/resource-rows';
import { commandFor, resourceIdOf, traitsOf } from '@systole/cib';
import { listed, sh, unavailableCause } from '@systole/kernel';
import { cleanUp, commandOf, endResourceMaintenance, manage, removeConstraint } from '@systole/language/edits/remedies';
import { isKnownToRun, servicesOf } from '@systole/pe/services';
import type { FindingFacts } from './facts.ts';
import { healthCheckFinding } from './health-checks.ts';
import { awaitedDataNode } from './local-data.ts';
import { groupNames } from './names.ts';
import { missingPrimaryAdvice } from './missing-primary.ts';
import { isOutOfSync, unfitReplicas } from './replicas.ts';
import { requestedBy } from './requested-by.ts';
import { isFailureIgnored, isSteady } from './running.ts';

/** The fail count INFINITY, which bans the resource from the node. */
export const failCountInfinity = 1_000_000;

export function resourceFindings(report: StatusReport, facts: FindingFacts): readonly StatusFinding[] {
  const failures = Map.groupBy(report.failures, ({ resource }) => resource);
  const instances = Map.groupBy(report.resources, ({ id }) => resourceIdOf(id));
  const names = namesIn(report);
  const seen = new Set<string>();
  return [
    ...report.resources.flatMap((resource) => {
      const { id, parts = [], inside = '' } = resource;
      const withheld = report.withheldFencing?.filter((row) => row.resource === id || parts.includes(row.resource));
      const own = [
        ...[...new Set([id, resourceIdOf(id), ...parts])].flatMap((name) => failures.get(name) ?? []),
        ...(failures.get(inside) ?? []).filter(({ node }) => node === id),
      ];
      if (withheld !== undefined && withheld.length > 0)
        return withheld.map((row) => ({
          ...withheldFinding(row, own, names),
          ...outputOf(own.filter(({ node }) => node === row.node).toSorted((a, b) => b.last - a.last)[0], facts),
        }));
      // Anonymous clone instances share their failures, so remove duplicates. The text names the node.
      const found = findingsForResource(resource, own, instances.get(resourceIdOf(id)) ?? [], facts, names).filter(
        ({ text }) => !seen.has(text),
      );
      for (const { text } of found) seen.add(text);
      return found;
    }),
    ...degradedFindings(report),
    ...unplacedFindings(report, facts),
    ...unpromotedFindings(report, facts),
    ...unmanagedNotes(report, facts),
  ];
}

function outputOf(failure: FailureRow | undefined, facts: FindingFacts): Pick<StatusFinding, 'output'> {
  const output = failure === undefined ? undefined : facts.outputOf?.(failure);
  return output === undefined ? {} : { output: output.split('\n') };
}

function withheldFinding(
  { resource, node, reason }: NonNullable<StatusReport['withheldFencing']>[number],
  failures: readonly FailureRow[],
  names: ResourceNames,
): StatusFinding {
  const name = resourceIdOf(resource);
  const failure = failures.filter((one) => one.node === node).toSorted((a, b) => b.last - a.last)[0];
  const failed =
    failure?.reason === undefined ? '' : `${names.operation(name, failure.operation)} failed: ${failure.reason}; `;
  return {
    code: 'resource.blocked',
    level: 'error',
    text: `${names.of(name)} is blocked on ${node} and may still be running there; ${node} was not fenced`,
    cause: `${failed}fencing would not help: ${reason}`,
    ...sinceOf(failure),
    advice: `fix the cause or stop it manually on ${node}, then clean it up; to fence the node anyway: ${commandOf({ act: 'fence', node, action: 'reboot' })}`,
    about: { resource: name, node },
    cures: [cleanUp(names, name, node)],
  };
}

/** @param instances All rows of the same resource, including this one. */
function findingsForResource(
  resource: ResourceRow,
  failures: readonly FailureRow[],
  instances: readonly ResourceRow[],
  facts: FindingFacts,
  names: ResourceNames,
): readonly StatusFinding[] {
  const { id, flags, nodes, role } = resource;
  const name = resourceIdOf(id);
  const subject = names.of(id);
  const at = nodes.length === 0 ? '' : ` on ${nodes.join(', ')}`;
  // A fence device is only monitored, not run, so being active on two nodes is harmless.
  const isDevice = isFenceDevice(resource);
  const isSeveral = nodes.length > 1 && !flags.includes('migrating') && role !== 'Stopped';
  if (isSeveral && !isDevice && !isCopy(resource, instances)) {
    const text = `${subject} is active on multiple nodes: ${nodes.join(', ')}`;
    const advice = sh`systole explain ${names.serviceOf(id)}`;
    return [{ code: 'resource.several', level: 'error', text, advice, about: { resource: name }, cures: [] }];
  }
  // Clone instances may have failed on several nodes for different reasons, so prefer this instance's node.
  const here = resource.parts === undefined ? failures.filter((failure) => nodes.includes(failure.node)) : [];
  const meant = here.length > 0 ? here : failures;
  const latest = meant.toSorted((a, b) => b.last - a.last).find(({ reason }) => reason !== undefined) ?? meant[0];
  const node = latest?.node ?? nodes[0];
  const rest = {
    level: 'error' as const,
    ...(latest?.reason === undefined
      ? {}
      : { cause: `${names.operation(id, latest.operation)} failed: ${latest.reason}` }),
    ...sinceOf(latest),
    ...outputOf(latest, facts),
    about: { resource: name, ...(node === undefined ? {} : { node }) },
    cures: [
      resource.parts === undefined || latest === undefined
        ? cleanUp(names, id, nodes.length === 1 ? nodes[0] : undefined)
        : cleanUp(names, latest.resource, latest.node),
    ],
  };
  if (flags.includes('blocked')) {
    const text = `${subject} is blocked${at}, because the cluster cannot recover it safely`;
    return [
      {
        ...rest,
        code: 'resource.blocked',
        text,
        advice: `fix the cause first; for details: ${sh`systole explain ${names.serviceOf(id)}`}`,
      },
    ];
  }
  if (isFailureIgnored(resource)) {
    const text = `${subject} has failed${at} and is not being recovered because of on-fail=ignore`;
    return [{ ...rest, code: 'resource.failed', text, advice: logAdvice(resource, node) }];
  }
  if (flags.includes('crash-loop')) {
    const text = `${subject} is in a crash loop${at}`;
    return [{ ...rest, code: 'resource.crashLoop', text, advice: logAdvice(resource, node) }];
  }
  if (resource.failed)
    return [
      { ...rest, code: 'resource.failed', text: `${subject} has failed${at}`, advice: logAdvice(resource, node) },
    ];
  return failures.map((failure) => ({
    ...failureFinding(resource, failure, instances, names),
    ...outputOf(failure, facts),
  }));
}

const sinceOf = (failure: FailureRow | undefined): Pick<StatusFinding, 'since'> =>
  failure === undefined || failure.last === 0 ? {} : { since: failure.last * 1000 };

/** The command that shows the cause of a failure: the service's log, or the agent's output in the history. */
export function logCommand(resource: string, { agent = '', partOf }: Pick<ResourceRow, 'agent' | 'partOf'>): string {
  if (partOf?.kind === 'program') return sh`systole service logs ${partOf.service}`;
  if (partOf !== undefined) return sh`systole history service ${partOf.service}`;
  return /^(?:systemd|service|lsb):/.test(agent) || traitsOf(agent).feature === 'command'
    ? sh`systole resource logs ${resource}`
    : sh`systole history resource ${resource}`;
}

const logAdvice = (row: ResourceRow, node: string | undefined): string =>
  `fix the cause${node === undefined ? '' : ` on ${node}`} first; for details: ${logCommand(resourceIdOf(row.id), row)}`;

/** Advice for a bundle replica that the cluster could not connect to. */
const executorAdvice =
  'its container must run /usr/sbin/pacemaker-remoted, even if it has a run-command (docs/how-to/bundles.md)';

/** Whether the row represents anonymous clone instances, which legitimately lists several nodes. */
const isCopy = (resource: ResourceRow, instances: readonly ResourceRow[]): boolean =>
  resource.within !== undefined && instances.filter(({ id }) => id === resource.id).length <= resource.nodes.length;

function failureFinding(
  resource: ResourceRow,
  failure: FailureRow,
  instances: readonly ResourceRow[],
  names: ResourceNames,
): StatusFinding {
  // For a bundle replica, name the component that failed.
  const id = resource.parts === undefined ? resource.id : failure.resource;
  const { node, operation, count, reason } = failure;
  const isOver = count >= failCountInfinity;
  const outlook =
    failure.isSelfHealing === true ? 'and will be retried there if needed' : 'and will not be retried there';
  const times = isOver ? outlook : count === 1 ? 'once' : `${count} times`;
  // `asyncmon` comes from `crm_resource --fail`; no operation actually failed.
  const what =
    operation === 'asyncmon'
      ? `${names.of(id)} was marked as failed`
      : `${names.operation(id, operation)} of ${names.of(id)} failed`;
  const others = instances.filter(isKnownToRun).flatMap(({ nodes }) => nodes);
  const now =
    others.length === 0 || others.includes(node) || id === resource.inside
      ? ''
      : `it is now running on ${[...new Set(others)].join(', ')}`;
  const isBack = others.includes(node);
  // Without self-healing, the node stays banned until an operator acts.
  const isRecovered = isBack || (failure.isSelfHealing === true && others.length > 0);
  const mayRun = operation === 'stop' && !isBack && instances.some(({ flags }) => flags.includes('failure-ignored'));
  const cause = [
    reason,
    mayRun ? 'on-fail=ignore treats it as stopped, but it may still be running there' : '',
    isBack ? 'it is running there again' : now,
  ]
    .filter((part) => part !== undefined && part !== '')
    .join('; ');
  return {
    code: 'resource.failures',
    level: isOver && !isRecovered ? 'error' : 'warning',
    text: `${what} on ${node} ${times}`,
    ...(cause === '' ? {} : { cause }),
    ...sinceOf(failure),
    advice:
      resource.inside !== undefined && id === resource.id && operation === 'start'
        ? executorAdvice
        : logAdvice({ ...resource, id }, node),
    about: { resource: resourceIdOf(resource.id), node },
    cures: [cleanUp(names, id, node)],
  };
}

/** Reports resources that should be running but are not, although the cluster is idle. */
function unplacedFindings(report: StatusReport, facts: FindingFacts): readonly StatusFinding[] {
  const { endings, leftovers, leftRunning } = facts;
  if (!isSteady(report) || !report.quorate || report.modes?.includes('stop-all') === true) return [];
  const running = new Set(
    report.resources.filter(({ nodes, inside }) => nodes.length > 0 && inside === undefined).map((row) => row.id),
  );
  const idle = report.resources.filter(
    ({ id, role, flags, failed }) =>
      role === 'Stopped' && !failed && !running.has(id) && !flags.includes('disabled') && !flags.includes('blocked'),
  );
  const unplanned = idle.filter((row) => !awaitsTicket(row) && row.timeRule === undefined);
  const rows = new Map(unplanned.map((row) => [resourceIdOf(row.id), row]));
  for (const id of aboutToStart(report)) rows.delete(id);
  for (const id of [...(leftRunning?.values() ?? [])].flat()) rows.delete(id);
  const nowhere = groupNames([...rows.keys()]).map((names): StatusFinding => {
    const [name = ''] = names;
    const isAlone = names.length === 1;
    const ban = leftovers.find(({ resource, isBan }) => isBan && resource === name);
    const since = isAlone ? endings.get(name) : undefined;
    const { inside, nodes = [], ticket } = rows.get(name) ?? {};
    // A bundle replica whose container is running without its primitive.
    const isEmpty = isAlone && inside !== undefined && nodes.length > 0;
    const isUnmanaged = rows.get(name)?.flags.includes('unmanaged') === true;
    const handOver =
      ticket !== undefined && report.site !== undefined
        ? `; if this site holds ticket ${ticket} and cannot run it: ${sh`systole site ticket move ${ticket}`} SITE`
        : '';
    return {
      code: 'resource.nowhere',
      level: 'warning',
      text: isEmpty ? `${inside} is not running in ${name}` : `${are(report, names)} not running`,
      ...(isAlone && ban !== undefined
        ? {
            cause: `${namesIn(report).isOfService(name) ? 'it is banned' : `${ban.id} bans it`} from ${ban.node ?? 'a node'}`,
          }
        : {}),
      ...(names.every((each) => rows.get(each)?.flags.includes('locked'))
        ? {
            cause: `waiting for a node that was shut down (shutdown-lock); to release: ${sh`systole resource refresh ${name}`}`,
          }
        : {}),
      ...(since === undefined ? {} : { since }),
      advice: `for details: ${sh`systole explain ${namesIn(report).serviceOf(configured(report, name))}`}${handOver}`,
      ...(isAlone && awaitedDataNode(report, facts, name)),
      about: isAlone ? { resource: name } : {},
      cures: [
        ...(isAlone && ban !== undefined ? [removeConstraint(namesIn(report), 'ban', name)] : []),
        ...(isAlone && isUnmanaged ? [manage(configured(report, name))] : []),
      ],
    };
  });
  return [...nowhere, ...ticketNotes(report, idle.filter(awaitsTicket)), ...timeRuleNotes(report, idle)];
}

function are(report: StatusReport, ids: readonly string[]): string {
  const names = namesIn(report).all(ids);
  return `${listed(names)} ${names.length === 1 ? 'is' : 'are'}`;
}

export const aboutToStart = ({ transition: { remaining = [] } }: StatusReport): readonly string[] =>
  remaining.map(({ resource = '' }) => resourceIdOf(resource));

const awaitsTicket = ({ flags }: ResourceRow): boolean => flags.includes('awaits-ticket');

/** Waiting for a ticket is only a note, because it is the normal state at all sites but one. */
const ticketNotes = (report: StatusReport, waiting: readonly ResourceRow[]): readonly StatusFinding[] =>
  [...Map.groupBy(waiting, ({ ticket }) => ticket)].map(([ticket, rows]) => {
    const names = [...new Set(rows.map(({ id }) => resourceIdOf(id)))];
    const text = `${are(report, names)} waiting for ticket ${ticket}, which is not active at this site`;
    return { code: 'ticket.awaited', level: 'note', text, about: {}, cures: [] };
  });

const timeRuleNotes = (report: StatusReport, stopped: readonly ResourceRow[]): readonly StatusFinding[] =>
  [...Map.groupBy(stopped, ({ timeRule }) => timeRule)].flatMap(([timeRule, rows]) => {
    if (timeRule === undefined) return [];
    const names = [...new Set(rows.map(({ id }) => resourceIdOf(id)))];
    const text = `${are(report, names)} stopped by the time rule of location ${timeRule}`;
    return { code: 'resource.outsideTimeRule', level: 'note', text, about: {}, cures: [] };
  });

/** The bans on online nodes that may have current data, if they leave only stale replicas to promote. */
function bansOfCurrentData(
  { nodes }: StatusReport,
  { leftovers }: FindingFacts,
  ids: readonly string[],
  rows: readonly ResourceRow[],
): FindingFacts['leftovers'] {
  const { stale = [], current = [] } = Object.groupBy(rows.filter(isKnownToRun), (row) =>
    isOutOfSync(row) ? 'stale' : 'current',
  );
  const bans = leftovers.filter(
    ({ isBan, resource, node = '' }) =>
      isBan &&
      ids.includes(resource) &&
      nodes.some(({ name, state }) => name === node && state === 'online') &&
      !stale.some((row) => row.nodes.includes(node)),
  );
  return current.every((row) => bans.some(({ node = '' }) => row.nodes.includes(node))) ? bans : [];
}

/** While the cluster is busy, a promotion may be about to begin. */
function unpromotedFindings(report: StatusReport, facts: FindingFacts): readonly StatusFinding[] {
  if (!isSteady(report) || !report.quorate) return [];
  const services = [...servicesOf(report).values()].filter(
    ({ name, state }) => state === 'no-primary' && !aboutToStart(report).includes(name),
  );
  return [...Map.groupBy(services, ({ name, rows }) => rows[0]?.within ?? name)].map(([clone, members]) => {
    const stale = members.flatMap(({ name, rows }) =>
      unfitReplicas(rows, name, (replication) => !isOutOfSync({ replication })),
    );
    const finding: StatusFinding = {
      code: 'resource.unpromoted',
      level: 'error',
      text:
        namesIn(report).partOf(clone) === undefined
          ? `${clone} is running but has no promoted instance`
          : `${namesIn(report).of(clone)} is not mounted on any node`,
      ...(stale.length > 0
        ? { cause: 'no replica is in sync', advice: missingPrimaryAdvice(clone, stale, report) }
        : { advice: `for details: ${sh`systole explain ${namesIn(report).serviceOf(clone)}`}` }),
      about: { resource: clone },
      cures: [],
    };
    const ids = [clone, ...members.map(({ name }) => name)];
    const bans = bansOfCurrentData(
      report,
      facts,
      ids,
      members.flatMap(({ rows }) => rows),
    );
    if (bans[0] === undefined) return finding;
    const { resource } = bans[0];
    const nodes = listed(bans.flatMap((ban) => (ban.resource === resource ? (ban.node ?? []) : [])));
    return {
      ...finding,
      cause: `it is banned from ${nodes}, and no other replica is in sync`,
      advice: `remove the ban: ${commandFor(namesIn(report), 'clear', resource)}`,
      cures: [removeConstraint(namesIn(report), 'ban', resource)],
    };
  });
}

/** Returns the name to use in commands: the bundle's for a replica, otherwise the resource's own. */
const configured = ({ resources }: StatusReport, name = ''): string =>
  resources.find(({ id, parts }) => id === name && parts !== undefined)?.within ?? name;

function unmanagedNotes(report: StatusReport, facts: FindingFacts): readonly StatusFinding[] {
  if (report.modes?.includes('maintenance') === true) return [];
  const quiet = new Set(report.nodes.filter((node) => node.maintenance === true).map(({ name }) => name));
  const namesWith = (flag: string): readonly string[] => {
    const { flagged = [], others = [] } = Object.groupBy(report.resources, ({ flags, nodes }) =>
      flags.includes(flag) && !nodes.some((node) => quiet.has(node)) ? 'flagged' : 'others',
    );
    // A service's group or clone stands for its members if all of them have the flag.
    const partial = new Set(others.map(({ within }) => within));
    const names = flagged.map(({ id, within, partOf }) =>
      within !== undefined && within === partOf?.service && !partial.has(within) ? within : id,
    );
    return [...new Set(names)];
  };
  const note = (
    names: readonly string[],
    rest: Pick<StatusFinding, 'code' | 'text' | 'cures'>,
    setting: string,
  ): StatusFinding => {
    const [name = ''] = names;
    const isAlone = names.length === 1;
    return {
      ...rest,
      level: 'note',
      ...(isAlone ? requestedBy(facts.authorOf(resourceIdOf(name), setting)) : {}),
      about: isAlone ? { resource: resourceIdOf(name) } : {},
    };
  };
  return [
    ...groupNames(namesWith('unmanaged')).map((names) => {
      const text = `${are(report, names)} unmanaged: monitored, but not started, stopped or recovered`;
      return note(
        names,
        { code: 'resource.unmanaged', text, cures: [manage(configured(report, names[0]))] },
        'is-managed',
      );
    }),
    ...groupNames(namesWith('maintenance')).map((names) => {
      const text = `${are(report, names)} in maintenance mode: not managed or monitored`;
      const remedies = [endResourceMaintenance(configured(report, names[0]))];
      return note(names, { code: 'resource.maintenance', text, cures: remedies }, 'maintenance');
    }),
  ];
}

const degradedFindings = (report: StatusReport): readonly StatusFinding[] =>
  (report.degraded ?? []).map((row) => {
    const { resource: instance, node, reason, healthCheck } = row;
    const resource = report.resources.find(({ id }) => id === instance)?.inside ?? instance;
    const names = namesIn(report);
    if (healthCheck !== undefined) return healthCheckFinding({ ...row, resource }, report);
    const name = names.of(resource);
    const about = { resource, node };
    const cause = unavailableCause(reason);
    return cause === undefined
      ? {
          code: 'resource.degraded',
          level: 'warning',
          text: `${name} is degraded on ${node}: ${reason}`,
          advice:
            'the cluster does not restart it for this; the warning clears with the next check that finds no problem',
          about,
          cures: [],
        }
      : {
          code: 'resource.unavailable',
          level: 'error',
          text: `${name} is running on ${node}, but is failing requests`,
          cause,
          advice: 'a restart or move would not help; fix the cause, and the next check clears this error',
          about,
          cures: [],
        };
  });

/** What is wrong with resources, or was ordered and must not be forgotten. */
import type { FailureRow, ResourceRow, StatusReport, Trouble } from '@systole/api';
import { sh } from '@systole/kernel';
import { cleanUp, commandOf, endResourceMaintenance, manage, takeBack } from '@systole/language/edits/cures';
import type { TroubleFacts } from './facts.ts';
import { baseOf, listed, told } from './names.ts';
import { orderedBy } from './ordered-by.ts';
import { isFailureIgnored, isKnownToRun } from './running.ts';

/** The largest fail count: it will not be tried again there. */
export const failCountInfinity = 1_000_000;

export function resourceTroubles(report: StatusReport, facts: TroubleFacts): readonly Trouble[] {
  const failures = Map.groupBy(report.failures, ({ resource }) => resource);
  const instances = Map.groupBy(report.resources, ({ id }) => baseOf(id));
  const seen = new Set<string>();
  return [
    ...report.resources.flatMap((resource) => {
      const { id, parts = [], inside = '' } = resource;
      const withheld = report.withheldFencing?.filter((row) => row.resource === id || parts.includes(row.resource));
      const own = [
        ...[...new Set([id, baseOf(id), ...parts])].flatMap((name) => failures.get(name) ?? []),
        ...(failures.get(inside) ?? []).filter(({ node }) => node === id),
      ];
      if (withheld !== undefined && withheld.length > 0) return withheld.map((row) => withheldTrouble(row, own));
      // Instances that cannot be told apart share their failures, which name their nodes.
      const found = troublesOfOne(resource, own, instances.get(baseOf(id)) ?? []).filter(({ text }) => !seen.has(text));
      for (const { text } of found) seen.add(text);
      return found;
    }),
    ...nowhereTroubles(report, facts),
    ...unpromotedTroubles(report),
    ...unmanagedNotes(report, facts),
  ];
}

function withheldTrouble(
  { resource, node, reason }: NonNullable<StatusReport['withheldFencing']>[number],
  failures: readonly FailureRow[],
): Trouble {
  const name = baseOf(resource);
  const failure = failures.filter((one) => one.node === node).toSorted((a, b) => b.last - a.last)[0];
  const failed = failure?.reason === undefined ? '' : `${failure.operation} failed: ${failure.reason}; `;
  return {
    code: 'resource.blocked',
    level: 'error',
    text: `${name} is blocked on ${node} and may still be running there; ${node} was not fenced`,
    cause: `${failed}fencing would not help: ${reason}`,
    ...sinceOf(failure),
    advice: `fix its configuration or stop it by hand on ${node}, then clean up; to fence the node anyway: ${commandOf({ act: 'fence', node, action: 'reboot' })}`,
    about: { resource: name, node },
    cures: [cleanUp(name, node)],
  };
}

/** `instances`: all rows of the same resource, this one too. */
function troublesOfOne(
  resource: ResourceRow,
  failures: readonly FailureRow[],
  instances: readonly ResourceRow[],
): readonly Trouble[] {
  const { id, flags, nodes, role } = resource;
  const name = baseOf(id);
  const at = nodes.length === 0 ? '' : ` on ${nodes.join(', ')}`;
  // A fence device runs nowhere: two nodes may look after it.
  const isDevice = resource.agent?.startsWith('stonith:') === true;
  const isSeveral = nodes.length > 1 && !flags.includes('migrating') && role !== 'Stopped';
  if (isSeveral && !isDevice && !isCopy(resource, instances)) {
    const text = `${id} is active on several nodes: ${nodes.join(', ')}`;
    const advice = sh`systole explain ${id}`;
    return [{ code: 'resource.several', level: 'error', text, advice, about: { resource: name }, cures: [] }];
  }
  // Instances of a clone may have failed on several nodes, each for its own reason.
  const here = resource.parts === undefined ? failures.filter((failure) => nodes.includes(failure.node)) : [];
  const meant = here.length > 0 ? here : failures;
  const latest = meant.toSorted((a, b) => b.last - a.last).find(({ reason }) => reason !== undefined) ?? meant[0];
  const node = latest?.node ?? nodes[0];
  const rest = {
    level: 'error' as const,
    ...(latest?.reason === undefined ? {} : { cause: `${latest.operation} failed: ${latest.reason}` }),
    ...sinceOf(latest),
    about: { resource: name, ...(node === undefined ? {} : { node }) },
    cures: [
      resource.parts === undefined || latest === undefined
        ? cleanUp(id, nodes.length === 1 ? nodes[0] : undefined)
        : cleanUp(latest.resource, latest.node),
    ],
  };
  if (flags.includes('blocked')) {
    const text = `${id} is blocked${at}, since the cluster cannot go on with it without risk`;
    return [{ ...rest, code: 'resource.blocked', text, advice: `mend it first; why: ${sh`systole explain ${id}`}` }];
  }
  if (isFailureIgnored(resource)) {
    const text = `${id} has failed${at}, and is not recovered because of on-fail=ignore`;
    return [{ ...rest, code: 'resource.failed', text, advice: whereToLook(resource, node) }];
  }
  if (resource.failed)
    return [{ ...rest, code: 'resource.failed', text: `${id} has failed${at}`, advice: whereToLook(resource, node) }];
  return failures.map((failure) => failureTrouble(resource, failure, instances));
}

const sinceOf = (failure: FailureRow | undefined): Pick<Trouble, 'since'> =>
  failure === undefined || failure.last === 0 ? {} : { since: failure.last * 1000 };

/** Who knows the cause: the log of the unit, or what the agent has said. */
function whereToLook({ id, agent = '' }: ResourceRow, node: string | undefined): string {
  const there = node === undefined ? '' : ` on ${node}`;
  const unit = /^(?:systemd|service|lsb):(.+)$/.exec(agent)?.[1];
  return unit === undefined
    ? `first mend the cause${there}; what happened: ${sh`systole history resource ${baseOf(id)}`}`
    : `first mend the cause${there}: ${sh`journalctl -u ${unit}`}`;
}

/** For a replica of a bundle that could not be connected. */
const executorAdvice =
  'its container must run /usr/sbin/pacemaker-remoted, also where it has a run-command (docs/how-to/bundles.md)';

/** Rows of copies that cannot be told apart have several nodes by right. */
const isCopy = (resource: ResourceRow, instances: readonly ResourceRow[]): boolean =>
  resource.within !== undefined && instances.filter(({ id }) => id === resource.id).length <= resource.nodes.length;

function failureTrouble(resource: ResourceRow, failure: FailureRow, instances: readonly ResourceRow[]): Trouble {
  // Of a replica, the part that has failed.
  const id = resource.parts === undefined ? resource.id : failure.resource;
  const { node, operation, count, reason } = failure;
  const isOver = count >= failCountInfinity;
  const times = isOver ? 'and will not be tried there again' : count === 1 ? 'once' : `${count} times`;
  // By `crm_resource --fail`: no operation has failed.
  const what = operation === 'asyncmon' ? `${id} was marked as failed` : `${operation} of ${id} failed`;
  const others = instances.filter(isKnownToRun).flatMap(({ nodes }) => nodes);
  const now =
    others.length === 0 || others.includes(node) || id === resource.inside
      ? ''
      : `it runs on ${[...new Set(others)].join(', ')} now`;
  const isBack = others.includes(node);
  const mayRun = operation === 'stop' && !isBack && instances.some(({ flags }) => flags.includes('failure-ignored'));
  const cause = [
    reason,
    mayRun ? 'on-fail=ignore counts it as stopped, but it may still be running there' : '',
    isBack ? 'it runs there again' : now,
  ]
    .filter((part) => part !== undefined && part !== '')
    .join('; ');
  return {
    code: 'resource.failures',
    level: isOver ? 'error' : 'warning',
    text: `${what} on ${node} ${times}`,
    ...(cause === '' ? {} : { cause }),
    ...sinceOf(failure),
    advice:
      resource.inside !== undefined && id === resource.id && operation === 'start'
        ? executorAdvice
        : whereToLook({ ...resource, id }, node),
    about: { resource: baseOf(resource.id), node },
    cures: [cleanUp(id, node)],
  };
}

/** What ought to run and does not, while the cluster has nothing left to do. */
function nowhereTroubles(report: StatusReport, { endings, leftovers }: TroubleFacts): readonly Trouble[] {
  if (report.transition.state !== 'idle' || !report.quorate || report.modes?.includes('stop-all') === true) return [];
  const running = new Set(
    report.resources.filter(({ nodes, inside }) => nodes.length > 0 && inside === undefined).map((row) => row.id),
  );
  const idle = report.resources.filter(
    ({ id, role, flags, failed }) =>
      role === 'Stopped' && !failed && !running.has(id) && !flags.includes('disabled') && !flags.includes('blocked'),
  );
  const rows = new Map(idle.filter((row) => !awaitsTicket(row)).map((row) => [baseOf(row.id), row]));
  const nowhere = told([...rows.keys()]).map((names): Trouble => {
    const [name = ''] = names;
    const isAlone = names.length === 1;
    const ban = leftovers.find(({ resource, isBan }) => isBan && resource === name);
    const since = isAlone ? endings.get(name) : undefined;
    const { inside, nodes = [], ticket } = rows.get(name) ?? {};
    // A replica whose container runs, and nothing in it.
    const isEmpty = isAlone && inside !== undefined && nodes.length > 0;
    const isUnmanaged = rows.get(name)?.flags.includes('unmanaged') === true;
    const handOver =
      ticket !== undefined && report.site !== undefined
        ? `; if this site holds ticket ${ticket} and cannot run it: ${sh`systole site ticket move ${ticket}`} SITE`
        : '';
    return {
      code: 'resource.nowhere',
      level: 'warning',
      text: isEmpty ? `${inside} does not run in ${name}` : `${listed(names)} ${isAlone ? 'runs' : 'run'} nowhere`,
      ...(isAlone && ban !== undefined ? { cause: `${ban.id} keeps it from ${ban.node ?? 'a node'}` } : {}),
      ...(names.every((each) => rows.get(each)?.flags.includes('locked'))
        ? {
            cause: `waiting for a node that was shut down (shutdown-lock); to release: ${sh`systole resource refresh ${name}`}`,
          }
        : {}),
      ...(since === undefined ? {} : { since }),
      advice: `why: ${sh`systole explain ${configured(report, name)}`}${handOver}`,
      about: isAlone ? { resource: name } : {},
      cures: [
        ...(isAlone && ban !== undefined ? [takeBack('ban', name)] : []),
        ...(isAlone && isUnmanaged ? [manage(configured(report, name))] : []),
      ],
    };
  });
  return [...nowhere, ...ticketNotes(idle.filter(awaitsTicket))];
}

const awaitsTicket = ({ flags }: ResourceRow): boolean => flags.includes('awaits-ticket');

/** At all sites but one this is the normal state. */
const ticketNotes = (waiting: readonly ResourceRow[]): readonly Trouble[] =>
  [...Map.groupBy(waiting, ({ ticket }) => ticket)].map(([ticket, rows]) => {
    const names = [...new Set(rows.map(({ id }) => baseOf(id)))];
    const text = `${listed(names)} ${names.length === 1 ? 'waits' : 'wait'} for ticket ${ticket}, which is not active at this site`;
    return { code: 'ticket.awaited', level: 'note', text, about: {}, cures: [] };
  });

/** Promotable clones that run, and have no promoted instance. Of several sites all but one are meant to be so. */
function unpromotedTroubles({ transition, quorate, resources, site }: StatusReport): readonly Trouble[] {
  if (transition.state !== 'idle' || !quorate) return [];
  return [...Map.groupBy(resources, ({ within }) => within)].flatMap(([clone, rows]): readonly Trouble[] => {
    if (clone === undefined || rows.some(({ role }) => role === 'Promoted')) return [];
    if (!rows.some(({ role, flags }) => role === 'Unpromoted' && flags.length === 0)) return [];
    return [
      {
        code: 'resource.unpromoted',
        level: site === undefined ? 'warning' : 'note',
        text: `${clone} runs, but is promoted nowhere`,
        advice: `why: ${sh`systole explain ${clone}`}`,
        about: { resource: clone },
        cures: [],
      },
    ];
  });
}

/** What commands call it: of a replica, its bundle. */
const configured = ({ resources }: StatusReport, name = ''): string =>
  resources.find(({ id, parts }) => id === name && parts !== undefined)?.within ?? name;

function unmanagedNotes(report: StatusReport, facts: TroubleFacts): readonly Trouble[] {
  if (report.modes?.includes('maintenance') === true) return [];
  const quiet = new Set(report.nodes.filter((node) => node.maintenance === true).map(({ name }) => name));
  const namesWith = (flag: string): readonly string[] => [
    ...new Set(
      report.resources
        .filter(({ flags, nodes }) => flags.includes(flag) && !nodes.some((node) => quiet.has(node)))
        .map(({ id }) => id),
    ),
  ];
  const note = (names: readonly string[], rest: Pick<Trouble, 'code' | 'text' | 'cures'>, setting: string): Trouble => {
    const [name = ''] = names;
    const isAlone = names.length === 1;
    return {
      ...rest,
      level: 'note',
      ...(isAlone ? orderedBy(facts.authorOf(baseOf(name), setting)) : {}),
      about: isAlone ? { resource: baseOf(name) } : {},
    };
  };
  const are = (names: readonly string[]): string => `${listed(names)} ${names.length === 1 ? 'is' : 'are'}`;
  return [
    ...told(namesWith('unmanaged')).map((names) => {
      const text = `${are(names)} unmanaged: monitored, but neither started, stopped nor recovered`;
      return note(
        names,
        { code: 'resource.unmanaged', text, cures: [manage(configured(report, names[0]))] },
        'is-managed',
      );
    }),
    ...told(namesWith('maintenance')).map((names) => {
      const text = `${are(names)} in maintenance: left alone entirely`;
      const cures = [endResourceMaintenance(configured(report, names[0]))];
      return note(names, { code: 'resource.maintenance', text, cures }, 'maintenance');
    }),
  ];
}

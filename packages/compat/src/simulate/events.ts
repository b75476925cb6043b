/** The synthetic events of `crm_simulate`: node and ticket changes, quorum, and injected operation results. */
import {
  type Cib,
  type ConfiguredNode,
  failCountName,
  lastFailureName,
  nodesOutside,
  parseBoolean,
  type ResourceHistory,
} from '@systole/cib';
import { defined, fail, ok, type Result } from '@systole/kernel';
import { expectedExitCode, inject, parseResultSpec } from '@systole/pe';
import type { Arguments } from '../call/arguments.ts';
import { element } from '../call/result-xml.ts';
import { type Entry, listSection, type ReportSection } from './section.ts';

export const eventOptions = {
  nodeUp: ['value', '-u', '--node-up'],
  nodeDown: ['value', '-d', '--node-down'],
  nodeFail: ['value', '-f', '--node-fail'],
  opInject: ['value', '-i', '--op-inject'],
  quorum: ['value', '-q', '--quorum'],
  watchdog: ['value', '-w', '--watchdog'],
  grant: ['value', '-g', '--ticket-grant'],
  revoke: ['value', '-r', '--ticket-revoke'],
  standby: ['value', '-b', '--ticket-standby'],
  activate: ['value', '-e', '--ticket-activate'],
} as const;

type EventArguments = Pick<Arguments<keyof typeof eventOptions>, 'value' | 'values'>;

/** Bounds the cost of a simulation that the daemon runs for an unprivileged caller. */
const addedNodesMax = 32;

/** Returns a copy of the CIB in which the events have happened. `now` is in milliseconds since the Unix epoch. */
export function withEvents(cib: Cib, args: EventArguments, now: number): Result<Cib, readonly string[]> {
  const known = new Set([...cib.configuration.nodes, ...nodesOutside(cib.configuration)].map(({ name }) => name));
  const added = [...new Set(args.values('nodeUp'))]
    .filter((name) => !known.has(name))
    .map((name): ConfiguredNode => ({ id: name, name, attributes: [], utilization: [] }));
  if (added.length > addedNodesMax) return fail([`--node-up can add at most ${addedNodesMax} nodes`]);
  const hasQuorum = booleanOption(args, 'quorum');
  if (!hasQuorum.ok) return hasQuorum;
  const hasWatchdog = booleanOption(args, 'watchdog');
  if (!hasWatchdog.ok) return hasWatchdog;
  const configuration = { ...cib.configuration, nodes: [...cib.configuration.nodes, ...added] };
  const events = {
    nodesUp: args.values('nodeUp'),
    nodesDown: args.values('nodeDown'),
    nodesFailed: args.values('nodeFail'),
    results: args.values('opInject'),
    ticketsGranted: args.values('grant'),
    ticketsRevoked: args.values('revoke'),
    ticketsStandby: args.values('standby'),
    ticketsActive: args.values('activate'),
    ...defined({ hasQuorum: hasQuorum.value, hasWatchdog: hasWatchdog.value }),
  };
  return inject({ ...cib, configuration }, events, now);
}

/** Completes the operation records that `after` has gained as Pacemaker does: each failure gets `reason`. */
export function markSimulated(before: Cib, after: Cib, reason: string): Cib {
  const recorded = new Set(
    before.status.nodes.flatMap(({ history }) => history.flatMap(({ operations }) => operations)),
  );
  const marked = (history: ResourceHistory): ResourceHistory => {
    // Records are ordered by call id only if they agree on `on_node`, which Pacemaker's simulated ones lack.
    const namesNode = history.operations.some((record) => recorded.has(record) && record.onNode !== undefined);
    const operations = history.operations.map((record) => {
      if (recorded.has(record)) return record;
      const { onNode: _node, ...anonymous } = record;
      const exitReason = record.exitCode === expectedExitCode(record) ? '' : reason;
      return { ...(namesNode ? record : anonymous), execMs: 0, queueMs: 0, exitReason };
    });
    return { ...history, operations };
  };
  const nodes = after.status.nodes.map((state) => ({ ...state, history: state.history.map(marked) }));
  return { ...after, status: { ...after.status, nodes } };
}

function booleanOption(
  args: EventArguments,
  name: 'quorum' | 'watchdog',
): Result<boolean | undefined, readonly string[]> {
  const text = args.value(name);
  if (text === undefined) return ok(undefined);
  const value = parseBoolean(text);
  return value === undefined ? fail([`--${name} must be true or false, not "${text}"`]) : ok(value);
}

/** Lists the events; undefined if there are none. `cib` is the result of `withEvents`. */
export function eventSection(cib: Cib, args: EventArguments, now: number): ReportSection | undefined {
  const nodes = (option: keyof typeof eventOptions, action: string, text: string): readonly Entry[] =>
    args.values(option).map((node) => [text.replace('%s', () => node), element('modify_node', { action, node })]);
  const tickets = (option: keyof typeof eventOptions, action: string): readonly Entry[] =>
    args
      .values(option)
      .map((ticket) => [
        action === 'Standby' ? `Making ticket ${ticket} standby` : `${action} ticket ${ticket}`,
        element('modify_ticket', { action, ticket }),
      ]);
  const entries = [
    ...nodes('nodeUp', 'Online', 'Bringing node %s online'),
    ...nodes('nodeDown', 'Offline', 'Taking node %s offline'),
    ...nodes('nodeFail', 'Failing', 'Failing node %s'),
    ...tickets('grant', 'Granting'),
    ...tickets('revoke', 'Revoking'),
    ...tickets('standby', 'Standby'),
    ...tickets('activate', 'Activating'),
    ...args
      .values('opInject')
      .flatMap((spec): readonly Entry[] => [
        [`Injecting ${spec} into the configuration`, element('inject_spec', { spec })],
        ...failCountEntries(cib, spec, now),
      ]),
  ];
  const settings = defined({ quorum: args.value('quorum'), watchdog: args.value('watchdog') });
  const settingLines = Object.entries(settings).map(([name, value]) => `  * Setting ${name}: ${value}`);
  if (entries.length + settingLines.length === 0) return undefined;
  const [title = '', ...lines] = listSection('Performing Requested Modifications', 'modifications', entries).lines;
  const children = entries.map(([, xml]) => xml);
  return { lines: [title, ...settingLines, ...lines], xml: [element('modifications', settings, children)] };
}

/** The node attributes that an operation's result sets. There are none for a success, or for a probe that finds nothing. */
function failCountEntries(cib: Cib, spec: string, now: number): readonly Entry[] {
  const parsed = parseResultSpec(spec);
  if (!parsed.ok) return [];
  const { resource, operation, intervalMs, node, exitCode } = parsed.value;
  if (exitCode === 0 || (exitCode === 7 && intervalMs === 0)) return [];
  const attributes = {
    [failCountName(resource, operation, intervalMs)]: 'value++',
    [lastFailureName(resource, operation, intervalMs)]: String(Math.floor(now / 1000)),
  };
  const id = cib.status.nodes.find(({ name }) => name === node)?.id ?? node;
  return Object.entries(attributes).map(([name, value]) => [
    `Injecting attribute ${name}=${value} into /node_state '${id}'`,
    element('inject_attr', { name, value, node_path: '/node_state', cib_node: id }),
  ]);
}

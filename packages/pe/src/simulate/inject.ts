/**
 * Injects hypothetical events into a copy of the CIB: nodes joining or leaving, operation results, quorum and ticket
 * changes. Equivalent to crm_simulate's injections (Pacemaker's lib/pacemaker/pcmk_injections.c).
 */
import {
  type AgentName,
  type Cib,
  type CibHeader,
  failCountName,
  lastFailureName,
  resourceIdOf,
  type TicketState,
  withoutTicketExpiry,
} from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import type { PrimitiveInstance } from '../cluster-state/nodes-and-instances.ts';
import { readClusterState } from '../read-status/read-cluster-state.ts';
import { StatusDraft } from './records.ts';

export interface Injections {
  /** Nodes that come up, shut down cleanly (which clears their history), or fail. */
  readonly nodesUp?: readonly string[];
  readonly nodesDown?: readonly string[];
  readonly nodesFailed?: readonly string[];
  /** Results to record before the decision, as `RESOURCE_OPERATION_INTERVAL@NODE=EXITCODE`. */
  readonly results?: readonly string[];
  readonly hasQuorum?: boolean;
  readonly hasWatchdog?: boolean;
  readonly ticketsGranted?: readonly string[];
  readonly ticketsRevoked?: readonly string[];
  readonly ticketsStandby?: readonly string[];
  readonly ticketsActive?: readonly string[];
  /** Node capacities and resource requirements, as `NODE:NAME=AMOUNT` or `RESOURCE:NAME=AMOUNT`. */
  readonly utilization?: readonly string[];
}

export interface ResultSpec {
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly node: string;
  readonly exitCode: number;
}

const form = /^(.+?)_(migrate_(?:to|from)|[a-z]+(?:-[a-z]+)*)_(\d+)@([^=]+)=(\d{1,3})$/;

/** Parses a result such as `web_monitor_10000@alpha=7`. */
export function parseResultSpec(text: string): Result<ResultSpec, string> {
  const match = form.exec(text.trim());
  if (match === null) {
    return fail(`"${text}" is not RESOURCE_OPERATION_INTERVAL@NODE=EXITCODE, such as web_monitor_10000@alpha=7`);
  }
  const [, resource = '', operation = '', interval, node = '', code] = match;
  return ok({ resource, operation, intervalMs: Number(interval), node, exitCode: Number(code) });
}

/** `now` is in milliseconds since the Unix epoch. Fails with one message for each unknown or malformed injection. */
export function inject(cib: Cib, injections: Injections, now: number): Result<Cib, readonly string[]> {
  const problems: string[] = [];
  const draft = new StatusDraft(cib);
  const idOf = (name: string): string => {
    const configured = cib.configuration.nodes.find((node) => node.name === name);
    const recorded = cib.status.nodes.find((state) => state.name === name);
    if (configured === undefined && recorded === undefined) problems.push(`there is no node "${name}"`);
    return recorded?.id ?? configured?.id ?? name;
  };
  for (const name of injections.nodesUp ?? []) draft.setMember(name, idOf(name), true);
  for (const name of injections.nodesDown ?? []) {
    const id = idOf(name);
    draft.setMember(name, id, false);
    draft.clearNode(name, id);
  }
  for (const name of injections.nodesFailed ?? []) draft.setMember(name, idOf(name), true).inCluster = 'false';
  const withResults = injections.results ?? [];
  if (withResults.length > 0) injectResults(cib, draft, withResults, now, idOf, problems);

  const changed = draft.finish();
  const withUtilization = (injections.utilization ?? []).reduce(
    (one, text) => injectUtilization(one, text, problems),
    changed,
  );
  if (problems.length > 0) return fail(problems);
  return ok({
    ...withUtilization,
    header: headerWith(withUtilization.header, injections),
    configuration: {
      ...withUtilization.configuration,
      ...(injections.hasWatchdog === undefined
        ? {}
        : { options: [...withUtilization.configuration.options, watchdog(injections.hasWatchdog)] }),
    },
    status: { ...withUtilization.status, tickets: ticketsWith(withUtilization.status.tickets, injections) },
  });
}

/** An option set for `have-watchdog`, with the highest score so that it overrides other scored sets. */
const watchdog = (isPresent: boolean) => ({
  id: 'simulated-options',
  score: 1_000_000,
  pairs: [{ name: 'have-watchdog', value: String(isPresent) }],
});

const headerWith = (header: CibHeader, { hasQuorum }: Injections): CibHeader =>
  hasQuorum === undefined ? header : { ...header, hasQuorum };

function injectResults(
  cib: Cib,
  draft: StatusDraft,
  specs: readonly string[],
  now: number,
  idOf: (name: string) => string,
  problems: string[],
): void {
  const clusterState = readClusterState(cib, now);
  const primitive = (name: string): PrimitiveInstance | undefined => {
    const found = clusterState.instanceById.get(name) ?? clusterState.instanceById.get(`${resourceIdOf(name)}:0`);
    return found?.kind === 'primitive' ? found : undefined;
  };
  for (const text of specs) {
    const spec = parseResultSpec(text);
    if (!spec.ok) {
      problems.push(spec.error);
      continue;
    }
    const { resource, operation, intervalMs, node, exitCode } = spec.value;
    const instance = primitive(resource);
    if (instance === undefined) {
      problems.push(`there is no resource "${resource}"`);
      continue;
    }
    const nodeId = idOf(node);
    const agent: AgentName = instance.agent;
    if (exitCode !== 0 && !(exitCode === 7 && intervalMs === 0)) {
      const isFatal = operation === 'stop' || (operation === 'start' && clusterState.options.isStartFailureFatal);
      const before = Number(draft.transient(node, failCountName(resource, operation, intervalMs)) ?? 0);
      draft.setTransient(node, nodeId, {
        [failCountName(resource, operation, intervalMs)]: isFatal
          ? 'INFINITY'
          : String((Number.isNaN(before) ? 0 : before) + 1),
        [lastFailureName(resource, operation, intervalMs)]: String(clusterState.now),
      });
    }
    draft.record({
      node,
      nodeId,
      names: [resource],
      agent,
      operation,
      intervalMs,
      exitCode,
      expectedExitCode: 0,
      at: clusterState.now,
    });
  }
}

function ticketsWith(tickets: readonly TicketState[], injections: Injections): readonly TicketState[] {
  const byId = new Map(tickets.map((ticket) => [ticket.id, ticket]));
  for (const id of injections.ticketsGranted ?? []) byId.set(id, withoutTicketExpiry(byId.get(id) ?? { id }));
  const change = (ids: readonly string[] | undefined, what: Partial<TicketState>): void => {
    for (const id of ids ?? []) byId.set(id, { id, ...byId.get(id), ...what });
  };
  change(injections.ticketsGranted, { isGranted: true });
  change(injections.ticketsRevoked, { isGranted: false });
  change(injections.ticketsStandby, { isStandby: true });
  change(injections.ticketsActive, { isStandby: false });
  return [...byId.values()];
}

function injectUtilization(cib: Cib, text: string, problems: string[]): Cib {
  const match = /^([^:]+):([^=]+)=(-?\d+)$/.exec(text.trim());
  if (match === null) {
    problems.push(`"${text}" is not NAME:ATTRIBUTE=AMOUNT, such as alpha:memory=4096`);
    return cib;
  }
  const [, owner = '', name = '', value = ''] = match;
  const set = { id: 'simulated-utilization', score: 1_000_000, pairs: [{ name, value }] };
  const { configuration } = cib;
  if (configuration.nodes.some((node) => node.name === owner)) {
    const nodes = configuration.nodes.map((node) =>
      node.name === owner ? { ...node, utilization: [...node.utilization, set] } : node,
    );
    return { ...cib, configuration: { ...configuration, nodes } };
  }
  let isFound = false;
  const withSet = <T>(value_: T): T => {
    if (typeof value_ !== 'object' || value_ === null) return value_;
    if (Array.isArray(value_)) return value_.map(withSet) as T;
    const record = value_ as Readonly<Record<string, unknown>>;
    if (record['kind'] === 'primitive' && record['id'] === owner) {
      isFound = true;
      return { ...record, utilization: [...(record['utilization'] as readonly unknown[]), set] } as T;
    }
    if (record['kind'] === undefined) return value_;
    return Object.fromEntries(
      Object.entries(record).map(([key, inner]) =>
        key === 'members' || key === 'member' || key === 'primitive' ? [key, withSet(inner)] : [key, inner],
      ),
    ) as T;
  };
  const resources = configuration.resources.map(withSet);
  if (!isFound) problems.push(`there is no node or primitive "${owner}"`);
  return { ...cib, configuration: { ...configuration, resources } };
}

/** Edits a CIB as if certain events had happened, to answer "what if" questions. */
import {
  type AttributeSet,
  type Cib,
  INFINITY,
  policyInput,
  type Primitive,
  type Resource,
  type TicketState,
  withAssignment,
  withoutTicketExpiry,
  withQuorum,
} from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import { currentDigest } from '../configuration/digests.ts';
import type { ClusterState, Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import { readClusterState } from '../observe/read-cluster-state.ts';
import { resourceParameters } from '../operations/agent-action.ts';
import { StatusDraft } from './status-draft.ts';

export interface Injections {
  readonly nodesUp?: readonly string[];
  readonly nodesDown?: readonly string[];
  readonly nodesFailed?: readonly string[];
  /** Each is `RESOURCE_OPERATION_INTERVAL@NODE=EXITCODE`. */
  readonly results?: readonly string[];
  readonly hasQuorum?: boolean;
  readonly hasWatchdog?: boolean;
  readonly ticketsGranted?: readonly string[];
  readonly ticketsRevoked?: readonly string[];
  readonly ticketsStandby?: readonly string[];
  readonly ticketsActive?: readonly string[];
  /** Each is `NODE:NAME=AMOUNT` or `PRIMITIVE:NAME=AMOUNT`. */
  readonly utilization?: readonly string[];
}

interface ResultSpec {
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly node: string;
  readonly exitCode: number;
}

export function parseResultSpec(text: string): Result<ResultSpec, string> {
  const [, resource, operation = '', interval, node = '', code] =
    /^(.+?)_(migrate_to|migrate_from|[^_@]+)_(\d+)@([^=]+)=(-?\d+)$/.exec(text) ?? [];
  return resource === undefined
    ? {
        ok: false,
        error: `"${text}" is not RESOURCE_OPERATION_INTERVAL@NODE=EXITCODE, such as web_monitor_10000@alpha=7`,
      }
    : { ok: true, value: { resource, operation, intervalMs: Number(interval), node, exitCode: Number(code) } };
}

/** Returns the edited CIB, or all problems with the injections. */
export function inject(original: Cib, injections: Injections, nowMs: number): Result<Cib, readonly string[]> {
  const { hasQuorum, hasWatchdog, utilization = [] } = injections;
  const state = readClusterState(policyInput(original, 'recorded'), { now: nowMs, timeZone: 'UTC' });
  const problems: string[] = [];
  let cib = withTickets(withEvents(original, state, injections, problems), injections);
  if (hasQuorum !== undefined) cib = withQuorum(cib, hasQuorum);
  if (hasWatchdog !== undefined) {
    const options = overridden(cib.configuration.options, 'have-watchdog', String(hasWatchdog));
    cib = { ...cib, configuration: { ...cib.configuration, options } };
  }
  for (const text of utilization) cib = withUtilization(cib, text, problems);
  return problems.length === 0 ? { ok: true, value: cib } : { ok: false, error: problems };
}

function withEvents(cib: Cib, state: ClusterState, injections: Injections, problems: string[]): Cib {
  const draft = new StatusDraft(cib, state.now);
  const nodesNamed = (names: readonly string[] = []): readonly Node[] =>
    names.flatMap((name) => {
      const node = state.nodeByName.get(name);
      if (node === undefined) problems.push(`there is no node "${name}"`);
      return node ?? [];
    });
  for (const node of nodesNamed(injections.nodesUp)) draft.setMembership(node, 'up');
  for (const node of nodesNamed(injections.nodesDown)) draft.setMembership(node, 'down');
  for (const node of nodesNamed(injections.nodesFailed)) draft.setMembership(node, 'failed');
  for (const parsed of (injections.results ?? []).map(parseResultSpec)) {
    if (!parsed.ok) {
      problems.push(parsed.error);
      continue;
    }
    const { resource, operation } = parsed.value;
    const [node] = nodesNamed([parsed.value.node]);
    const instance = state.instanceById.get(resource) ?? state.instancesByConfigId.get(resource)?.[0];
    const isFatal = operation === 'stop' || (operation === 'start' && state.options.isStartFailureFatal);
    if (instance?.kind !== 'primitive') problems.push(`there is no resource "${resource}"`);
    else if (node !== undefined)
      draft.record(node, {
        ...parsed.value,
        agent: instance.agent,
        expectedExitCode: 0,
        penalty: isFatal ? INFINITY : 1,
        details: { digest: digestFor(state, instance, node, parsed.value) },
      });
  }
  return draft.cib;
}

/** A result without a digest would look like that of an earlier definition, whose failures are cleared. */
function digestFor(state: ClusterState, instance: PrimitiveInstance, node: Node, spec: ResultSpec): string {
  const parameters = resourceParameters({ state, targetOf: () => undefined }, instance, node);
  const operation = { name: spec.operation, intervalMs: spec.intervalMs };
  return currentDigest(state, operation, { definition: instance.definition, node, parameters });
}

function withTickets(cib: Cib, injections: Injections): Cib {
  const tickets = new Map(cib.status.tickets.map((ticket) => [ticket.id, ticket]));
  const change = (ids: readonly string[] | undefined, edit: (ticket: TicketState) => TicketState): void => {
    for (const id of ids ?? []) tickets.set(id, edit(tickets.get(id) ?? { id }));
  };
  change(injections.ticketsGranted, (ticket) => ({ ...withoutTicketExpiry(ticket), isGranted: true }));
  change(injections.ticketsRevoked, (ticket) => ({ ...ticket, isGranted: false }));
  change(injections.ticketsStandby, (ticket) => ({ ...ticket, isStandby: true }));
  change(injections.ticketsActive, (ticket) => ({ ...ticket, isStandby: false }));
  return { ...cib, status: { ...cib.status, tickets: [...tickets.values()] } };
}

/** Also overrides the values in sets with rules. */
const overridden = (sets: readonly AttributeSet[], name: string, value: string): readonly AttributeSet[] =>
  withAssignment(
    sets.map((set) => ({ ...set, pairs: set.pairs.filter((pair) => pair.name !== name) })),
    { name, value },
  );

function withUtilization(cib: Cib, text: string, problems: string[]): Cib {
  const [, owner, name = '', amount = ''] = /^([^:=]+):([^=]+)=(\d+)$/.exec(text) ?? [];
  if (owner === undefined) {
    problems.push(`"${text}" is not NAME:ATTRIBUTE=AMOUNT, such as alpha:memory=4096`);
    return cib;
  }
  let matches = 0;
  const edit = <Owner extends Pick<Primitive, 'utilization'>>(one: Owner, id: string): Owner => {
    if (id !== owner) return one;
    matches++;
    return { ...one, utilization: overridden(one.utilization, name, amount) };
  };
  const within = <Kind extends Resource>(resource: Kind): Kind => {
    const any: Resource = resource;
    if (any.kind === 'group') return { ...resource, members: any.members.map(within) };
    if (any.kind === 'clone') return { ...resource, member: within(any.member) };
    if (any.kind === 'bundle') return { ...resource, ...(any.primitive && { primitive: within(any.primitive) }) };
    return { ...resource, ...edit(any, any.id) };
  };
  const nodes = cib.configuration.nodes.map((node) => edit(node, node.name));
  const resources = matches > 0 ? cib.configuration.resources : cib.configuration.resources.map(within);
  if (matches === 0) problems.push(`there is no node or primitive "${owner}"`);
  return { ...cib, configuration: { ...cib.configuration, nodes, resources } };
}

/** The exit code of each action that is to fail, keyed by `RESOURCE_OPERATION_INTERVAL@NODE`. */
export function parseFailures(specs: readonly string[]): Result<ReadonlyMap<string, number>, string> {
  const failures = new Map<string, number>();
  for (const spec of specs) {
    const parsed = parseResultSpec(spec);
    if (!parsed.ok) return fail(parsed.error);
    const { resource, operation, intervalMs, node, exitCode } = parsed.value;
    failures.set(`${resource}_${operation}_${intervalMs}@${node}`, exitCode);
  }
  return ok(failures);
}

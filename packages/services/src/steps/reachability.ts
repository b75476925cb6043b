/**
 * Asks the client probes whether clients can connect to a service, and reads their verdicts. A health check runs on the service's own
 * node, so it passes even if nobody else can connect.
 */
import {
  checkedPorts,
  type Configuration,
  describeWildcards,
  failsClients,
  type InstanceReachability,
  isPendingVerdict,
  reachabilityIn,
  verdictWaitMaxMs,
  verdictWaitMs,
} from '@systole/cib';
import { describeStall, testReachability } from '@systole/pe';
import { type Failure, isForced } from '@systole/procedures/driven-record';
import { done } from '@systole/procedures/driven-steps';
import { serviceNamed } from '../parts.ts';
import { activeNodeOf, copiesOf, nodesOf } from './copies.ts';
import type { Baseline, ServiceAction, ServiceDecision, ServiceRound } from './memory.ts';

/** Where clients connect to a service. */
export interface Endpoints {
  readonly name: string;
  readonly addresses: readonly string[];
  /** The ports of its health checks. */
  readonly ports: readonly number[];
}

/** A node that probes a service publishes a verdict, possibly a pending one, within a second. */
const firstVerdictMs = 15_000;
/** An open path answers within this time, so a baseline does not wait for a closed one. */
const baselineMs = 3000;
/** A server may open its public socket a moment after another one. Without a health check, it counts as started before it has any. */
const bindMs = { checked: 8000, unchecked: 30_000 };

export function endpointsOf(configuration: Configuration, name: string): Endpoints {
  const service = serviceNamed(configuration, name);
  return { name, addresses: service.addresses.map(({ ip }) => ip), ports: checkedPorts(configuration, service) };
}

interface Verdicts {
  /** Those that are about the running instances. */
  readonly all: readonly InstanceReachability[];
  /** Those of the nodes that have a floating address. */
  readonly holders: readonly InstanceReachability[];
  /** The nodes with an address that have yet to publish a verdict on it for this procedure. */
  readonly silent: readonly string[];
}

function verdictsOn({ cib, state }: ServiceRound, name: string): Verdicts {
  const service = serviceNamed(cib.configuration, name);
  const serving = copiesOf(state, service).filter(
    ({ node, isServing }) => isServing && state.nodeByName.get(node)?.kind === 'member',
  );
  const all = reachabilityIn(cib).filter(
    (one) => one.service === name && serving.some(({ node, callId }) => node === one.node && one.callId >= callId),
  );
  const held = service.addresses.flatMap(({ id, ip }) => {
    // A cloned address is on every node, so a probe would not leave the observer.
    const [node, second] = nodesOf(state, id);
    return node !== undefined && second === undefined && serving.some((one) => one.node === node) ? { node, ip } : [];
  });
  const silent = held.filter(
    ({ node, ip }) => !all.some((one) => one.node === node && one.scope?.addresses.includes(ip)),
  );
  return {
    all,
    holders: all.filter(({ node }) => held.some((one) => one.node === node)),
    silent: [...new Set(silent.map(({ node }) => node))],
  };
}

/** From this step until the procedure ends, the service is probed, even if `client-probes` is off. */
export const askingProbes = ({ name }: Endpoints): ServiceAction => ({
  text: `checking ${name}`,
  decide: () => ({ ...done, memory: { probed: name } }),
});

/** A step that needs a verdict asks for it first, unless an earlier one has. */
const withProbes = ({ name, addresses }: Endpoints, decide: ServiceAction['decide']): ServiceAction => ({
  text: `testing ${name} from other nodes`,
  timeoutMs: verdictWaitMaxMs + bindMs.unchecked + firstVerdictMs,
  decide: (round) => {
    if (addresses.length === 0) return done;
    return round.memory.probed === name ? decide(round) : { isDone: false, memory: { probed: name } };
  },
});

/** Lets the probes observe the service before it changes, because they count only a loss as a failure. */
export const recordingBaseline = (endpoints: Endpoints): ServiceAction =>
  withProbes(endpoints, (round) => {
    const { all, holders, silent } = verdictsOn(round, endpoints.name);
    if (silent.length > 0 && round.lasted('silent') < firstVerdictMs) return undefined;
    if (all.some(isPendingVerdict) && round.lasted('pending') < baselineMs) return undefined;
    const baseline: Baseline = {
      addresses: endpoints.addresses,
      ports: holders.flatMap(({ scope }) => scope?.ports ?? []),
      failing: all.filter(failsClients).map(({ node }) => node),
      wasUnreachable: holders.some((one) => one.state === 'unreachable' || isPendingVerdict(one)),
    };
    return { ...done, memory: { baseline } };
  });

const emptyBaseline: Baseline = { addresses: [], ports: [], failing: [], wasUnreachable: false };

/** The node with the address must serve clients. Beyond that, a change only has to keep what worked before it. */
function failureIn({ all, holders }: Verdicts, before: Baseline, { name, addresses }: Endpoints): Failure | undefined {
  const found = all.find((one) =>
    holders.includes(one)
      ? one.state === 'unreachable' && (!before.wasUnreachable || failsClients(one))
      : failsClients(one) && !before.failing.includes(one.node),
  );
  if (found?.state !== 'unreachable') return undefined;
  const { node, reason, cause } = found;
  const fix =
    reason === 'not-listening'
      ? `Make it listen on all addresses (${describeWildcards(addresses)})`
      : 'Check its log, the addresses that it listens on and the firewall';
  return {
    node,
    cause: `${describeStall(name, { reason: 'unreachable', node: { name: node }, detail: cause })}. ${fix}, or use --force`,
  };
}

function warningsOf({ holders, silent }: Verdicts, before: Baseline, name: string): readonly string[] {
  const scopes = holders.flatMap(({ scope }) => scope ?? []);
  const ports = scopes.flatMap((one) => one.ports);
  const closed = scopes.flatMap((one) => one.closed).filter((address) => !before.addresses.includes(address));
  const dropped = scopes.length === 0 ? [] : [...new Set(before.ports)].filter((port) => !ports.includes(port));
  return [
    ...silent.map(
      (node) => `client access to ${name} is not verified, because ${node} has not reported a probe result`,
    ),
    ...closed.map(
      (address) =>
        `client access to ${name} is not verified, because other nodes cannot connect to ${address}; if they should, check the firewall`,
    ),
    ...dropped.map((port) => `port ${port} was open before ${name} changed, and nothing listens on it now`),
  ];
}

function verify(round: ServiceRound, endpoints: Endpoints): ServiceDecision {
  const { name, ports } = endpoints;
  if (isForced(round.procedure)) return done;
  if (activeNodeOf(round.state, serviceNamed(round.cib.configuration, name)) === undefined) return undefined;
  const { baseline = emptyBaseline } = round.memory;
  const verdicts = verdictsOn(round, name);
  if (verdicts.silent.length > 0 && round.lasted('silent') < verdictWaitMs(undefined)) return undefined;
  const failure = failureIn(verdicts, baseline, endpoints);
  if (failure !== undefined)
    return round.lasted('unreachable') < bindMs[ports.length > 0 ? 'checked' : 'unchecked'] ? undefined : failure;
  const pending = verdicts.holders.find(isPendingVerdict);
  if (pending !== undefined && round.lasted('pending') < verdictWaitMs(pending)) return undefined;
  return { ...done, warnings: warningsOf(verdicts, baseline, name) };
}

/** Waits for the verdict on each floating address. One that is only "not verified" is no failure. */
export const verifyingAddresses = (endpoints: Endpoints): ServiceAction =>
  withProbes(endpoints, (round) => verify(round, endpoints));

/** The previous settings may not restore a service whose files have changed. One that is not running has been reported already. */
export const verifyingRestored = (endpoints: Endpoints): ServiceAction =>
  withProbes(endpoints, (round) =>
    activeNodeOf(round.state, serviceNamed(round.cib.configuration, endpoints.name)) === undefined
      ? done
      : verify(round, endpoints),
  );

/** Returns true once the instance of a clone has passed the test of a rolling restart. */
export function awaitVerdict({ state, procedure }: ServiceRound, name: string, node: string): ServiceDecision | true {
  const clone = state.instancesByConfigId.get(name)?.find((one) => one.kind === 'clone');
  const seat = state.nodeByName.get(node);
  const result = isForced(procedure) ? undefined : clone && seat && testReachability(state, clone, seat);
  if (result === undefined) return true;
  return 'reason' in result ? { node, cause: describeStall(name, result) } : undefined;
}

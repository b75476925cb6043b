/**
 * Verifies a service as a client would: from another node. A health check runs on the service's own node, so it passes even if
 * nobody else can connect. A checked port may be private on purpose, so a change only has to keep what worked before it.
 */
import type { ServiceListener, ServiceSurveyRequest } from '@systole/api';
import {
  allPrimitives,
  answersOn,
  checkedPorts,
  type Configuration,
  describeSockets,
  describeWildcards,
  isLoopback,
  servicesOfConfiguration,
} from '@systole/cib';
import { isComposeAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import { defined } from '@systole/kernel';
import { describeStall, isHotStandby, testReachability } from '@systole/pe';
import { isForced } from '@systole/procedures/driven-record';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import { done } from '@systole/procedures/driven-steps';
import { serviceNamed } from '../parts.ts';
import { activeNodeOf } from './copies.ts';
import { closedPorts, familyOf, nameOf, socketsBefore, withdrawn } from './listeners.ts';
import type { Reachability, ServiceAction, ServiceDecision, ServiceRound } from './memory.ts';
import { missingAfterRestart, missingAtFirstStart, type MissingSockets, servedBefore } from './own-sockets.ts';

/** Where clients connect to a service. */
export interface Endpoints {
  readonly name: string;
  readonly addresses: readonly string[];
  /** The ports of its health checks. It counts as reachable if one of them is. */
  readonly ports: readonly number[];
  /** The unit that listens, if it has one. */
  readonly unit?: string;
}

/** For neighbour discovery after an address has moved, and for a member that is slow to respond. */
const retryMs = 5000;
/** Without a health check on its port, a service counts as started before it has opened its sockets. */
const uncheckedStartMs = 30_000;

export function endpointsOf(configuration: Configuration, name: string): Endpoints {
  const service = serviceNamed(configuration, name);
  const addresses = service.addresses.map(({ ip }) => ip);
  const ports = checkedPorts(configuration, service);
  const agent = allPrimitives(configuration.resources).find(({ id }) => id === service.servers.at(-1))?.agent;
  return { name, addresses, ports, ...defined({ unit: agent && ownUnit(agent) }) };
}

const surveyOf = ({ name, ports }: Endpoints, hosts: readonly string[]): ServiceSurveyRequest => ({
  name,
  connect: hosts.flatMap((host) => ports.map((port) => ({ host, port }))),
});

const ask = (survey: ServiceSurveyRequest): ServiceDecision => ({ request: { type: 'survey', survey } });

/** Repeats a survey that `node` has not answered. An error that persists there ends the step. */
function awaitingSurvey(round: ServiceRound, node: string, survey: ServiceSurveyRequest): ServiceDecision {
  const problem = surveyErrorOn(round, node);
  if (problem === undefined || round.lasted('failing') < retryMs) return ask(survey);
  const cause = `cannot test ${survey.name} from other nodes, because listing its sockets failed on ${node}: ${problem}`;
  return isForced(round.procedure) ? { ...done, warnings: [cause] } : { cause: `${cause}. Fix that, or use --force` };
}

const surveyErrorOn = ({ reply }: ServiceRound, node: string): string | undefined =>
  reply?.failures?.find((one) => one.node === node)?.problem;

/** Whether a node other than `server` could connect to the host. Undefined if none has tried. */
function isOpen(surveys: readonly NodeSurvey[], server: string, host: string | undefined): boolean | undefined {
  const attempts = surveys
    .flatMap(({ node, connections = [] }) => (node === server ? [] : connections))
    .filter((one) => one.host === host);
  return attempts.length === 0 ? undefined : attempts.some((one) => one.isOpen);
}

function listensLocally({ name, addresses }: Endpoints, sockets: readonly string[], node: string): ServiceDecision {
  const listens = sockets.length === 0 ? 'has no listening socket' : `listens only on ${sockets.join(', ')}`;
  return {
    cause: `${name} ${listens} on ${node}, so clients cannot reach it at ${addresses.join(', ')}. Make it listen on all addresses (${describeWildcards(addresses)}), or use --force`,
    node,
  };
}

/** Repeats the survey for a while, because a server may open its socket a moment after its start, or after the address has arrived. */
function awaitingSockets(
  round: ServiceRound,
  endpoints: Endpoints,
  hosts: readonly string[],
  { node, sockets, addresses }: MissingSockets,
): ServiceDecision {
  const limitMs = endpoints.ports.length === 0 ? uncheckedStartMs : retryMs;
  if (round.lasted('unbound') < limitMs) return ask(surveyOf(endpoints, hosts));
  return listensLocally({ ...endpoints, addresses }, sockets.length === 0 ? [] : [describeSockets(sockets)], node);
}

/** NAT may forward the floating address to a socket on another one. */
const missingWithoutPast = (
  holder: NodeSurvey,
  surveys: readonly NodeSurvey[],
  addresses: readonly string[],
): MissingSockets | undefined => {
  const isForwarded = (address: string): boolean =>
    isOpen(surveys, holder.node, address) === true && !answersOn(holder.sockets ?? [], address);
  return addresses.some(isForwarded) ? undefined : missingAtFirstStart(holder, surveys, addresses);
};

function activeNode({ cib, state }: ServiceRound, { name }: Endpoints): string | undefined {
  return activeNodeOf(state, serviceNamed(cib.configuration, name));
}

/** Another service may be restarted or changed meanwhile, so a port that is known not to be this one's says nothing about it. */
function withoutForeignListeners(
  configuration: Configuration,
  { name, ports }: Endpoints,
  survey: NodeSurvey,
): NodeSurvey {
  const { listeners, sockets = [] } = survey;
  const { servers } = serviceNamed(configuration, name);
  // The ports of containers belong to their engine.
  const hasContainers = allPrimitives(configuration.resources).some(
    ({ id, agent }) => servers.includes(id) && agent !== undefined && isComposeAgent(agent),
  );
  const others = servicesOfConfiguration(configuration).flatMap((one) => checkedPorts(configuration, one));
  const own = [...ports, ...[...sockets, ...listeners.filter(({ isOwn }) => isOwn === true)].map(({ port }) => port)];
  const mayBeOwn = (port: number): boolean => (sockets.length === 0 || hasContainers) && !others.includes(port);
  return { ...survey, listeners: listeners.filter(({ port }) => own.includes(port) || mayBeOwn(port)) };
}

/** Records how the node that has the address can be reached. Another one may still run an unreachable release. */
export function recordingReachability(endpoints: Endpoints): ServiceAction {
  const { name, addresses, unit } = endpoints;
  const decide = (round: ServiceRound): ServiceDecision => {
    const holder = activeNode(round, endpoints);
    if (holder === undefined || addresses.length === 0) return done;
    const { surveys = [] } = round.reply ?? {};
    const host = round.addressOf(holder);
    const own = surveys.find(({ node }) => node === holder);
    if (own === undefined) {
      if (surveyErrorOn(round, holder) === undefined && round.lasted('silent') > retryMs)
        return { ...done, warnings: [`${holder} did not respond, so ${name} is not tested from other nodes`] };
      return awaitingSurvey(round, holder, {
        ...surveyOf(endpoints, [host ?? [], addresses].flat()),
        ...defined({ unit }),
      });
    }
    const before: Reachability = {
      ...socketsBefore(withoutForeignListeners(round.cib.configuration, endpoints, own), surveys),
      ...servedBefore(own, surveys, addresses),
      isOpenAtNode: isOpen(surveys, holder, host) === true,
      isOpenAtAddress: addresses.some((address) => isOpen(surveys, holder, address) === true),
    };
    return { ...done, memory: { before } };
  };
  return { text: `testing ${name} from other nodes`, decide };
}

/** Returns true once `node` is as reachable as the service was, at each of the `hosts`. */
function verify(
  round: ServiceRound,
  endpoints: Endpoints,
  node: string,
  hosts: readonly string[],
): ServiceDecision | true {
  const { before } = round.memory;
  const { name, ports } = endpoints;
  const { surveys = [] } = round.reply ?? {};
  const own = surveys.find((one) => one.node === node);
  if (own === undefined) return awaitingSurvey(round, node, surveyOf(endpoints, hosts));
  for (const [family, addresses] of Map.groupBy(endpoints.addresses, familyOf)) {
    const sockets = before === undefined ? [] : withdrawn(before, ports, own, family);
    if (sockets.length > 0) return listensLocally({ ...endpoints, addresses }, sockets, node);
  }
  const missing =
    before === undefined
      ? missingWithoutPast(own, surveys, endpoints.addresses)
      : missingAfterRestart(before, own, endpoints.addresses, activeNode(round, endpoints) === node);
  if (missing !== undefined) return awaitingSockets(round, endpoints, hosts, missing);
  const closed = hosts.filter((host) => isOpen(surveys, node, host) === false);
  if (closed.length === 0) return true;
  if (round.lasted('closed') < retryMs) return ask(surveyOf(endpoints, hosts));
  return {
    cause: `${name} is running on ${node}, but other nodes cannot connect to port ${ports.join(' or ')} of ${closed.join(', ')}. Check the addresses that it listens on and the firewall, or use --force`,
    node,
  };
}

/** Returns true once the instance of a hot standby has passed the test of a rolling restart. */
export function awaitVerdict({ state, procedure }: ServiceRound, name: string, node: string): ServiceDecision | true {
  const [clone, seat] = [state.instancesByConfigId.get(name)?.find(isHotStandby), state.nodeByName.get(node)];
  const result = isForced(procedure) ? undefined : clone && seat && testReachability(state, clone, seat);
  if (result === undefined) return true;
  return 'reason' in result ? { node, cause: describeStall(name, result) } : undefined;
}

/** The same for an instance that the client probes do not judge. */
export function verifyInstance(round: ServiceRound, endpoints: Endpoints, node: string): ServiceDecision | true {
  const { before } = round.memory;
  if (endpoints.addresses.length === 0 || isForced(round.procedure)) return true;
  if (before === undefined) return verifyWithoutBaseline(round, endpoints, node);
  return verify(round, endpoints, node, before.isOpenAtNode ? [round.addressOf(node) ?? []].flat() : []);
}

/** If the earlier sockets could not be recorded, an instance that listens only on loopback still fails. */
function verifyWithoutBaseline(round: ServiceRound, endpoints: Endpoints, node: string): ServiceDecision | true {
  const { surveys } = round.reply ?? {};
  if (surveys === undefined || surveyErrorOn(round, node) !== undefined)
    return awaitingSurvey(round, node, surveyOf(endpoints, []));
  const own = surveys.find((one) => one.node === node);
  if (own?.sockets?.every(({ address }) => isLoopback(address)) !== true) return true;
  const missing = missingAtFirstStart(own, [own], endpoints.addresses);
  return missing === undefined || awaitingSockets(round, endpoints, [], missing);
}

/** `isFirst`: the service had no address before, so there is nothing to compare with, and the address must work. */
export function verifyingAddresses(endpoints: Endpoints, isFirst = false): ServiceAction {
  const { name, addresses } = endpoints;
  const decide = (round: ServiceRound): ServiceDecision => {
    const { before } = round.memory;
    if ((before === undefined && !isFirst) || addresses.length === 0 || isForced(round.procedure)) return done;
    const holder = activeNode(round, endpoints);
    if (holder === undefined) return undefined;
    const result = verify(round, endpoints, holder, (before?.isOpenAtAddress ?? isFirst) ? addresses : []);
    if (result !== true) return result;
    const closed = before === undefined ? [] : closedPorts(before, holder, round.reply?.surveys ?? []);
    const warnings = closed.map(
      (port) => `port ${port} was open before ${name} changed, and nothing listens on it now`,
    );
    return { ...done, warnings };
  };
  return { text: `testing ${name} from other nodes`, decide };
}

/** The previous settings may not restore a service whose files have changed. One that is not running has been reported already. */
export function verifyingRestored(endpoints: Endpoints): ServiceAction {
  const action = verifyingAddresses(endpoints);
  return { ...action, decide: (round) => (activeNode(round, endpoints) === undefined ? done : action.decide(round)) };
}

/** Records the sockets of other programs, before a new service opens its own. */
export const recordingListeners = ({ name, addresses }: Endpoints): ServiceAction => ({
  text: 'listing the open ports',
  decide: ({ reply }) => {
    if (addresses.length === 0) return done;
    if (reply?.surveys === undefined) return ask({ name });
    const entries = reply.surveys.map(({ node, listeners }) => [node, listeners.map(nameOf)] as const);
    return { ...done, memory: { listeners: Object.fromEntries(entries) } };
  },
});

/** The sockets that a new service has opened, if they can be reached only from its own node. */
export function loopbackOnly(before: readonly string[], listeners: readonly ServiceListener[]): readonly string[] {
  const added = listeners.filter((one) => !before.includes(nameOf(one)));
  return added.every(({ address }) => isLoopback(address)) ? added.map(nameOf) : [];
}

/** A new service has no past to compare with, so a port that is closed to other nodes is only a warning. */
export function verifyingNewService(endpoints: Endpoints): ServiceAction {
  const { name, addresses, ports } = endpoints;
  const decide = (round: ServiceRound): ServiceDecision => {
    if (addresses.length === 0) return done;
    const holder = activeNode(round, endpoints);
    if (holder === undefined) return undefined;
    const { surveys = [] } = round.reply ?? {};
    const own = surveys.find(({ node }) => node === holder);
    if (own === undefined) return awaitingSurvey(round, holder, surveyOf(endpoints, addresses));
    const before = round.memory.listeners?.[holder];
    // New sockets are attributed to the service only if its own are not known.
    const local = before === undefined || (own.sockets ?? []).length > 0 ? [] : loopbackOnly(before, own.listeners);
    const isLocal = local.some((one) => ports.length === 0 || ports.some((port) => one.endsWith(`:${port}`)));
    if (isLocal && !isForced(round.procedure)) return listensLocally(endpoints, local, holder);
    const missing = isForced(round.procedure) ? undefined : missingWithoutPast(own, surveys, addresses);
    if (missing !== undefined) return awaitingSockets(round, endpoints, addresses, missing);
    const closed = addresses.filter((host) => (isOpen(surveys, holder, host) ?? isOpen(surveys, '', host)) === false);
    if (closed.length > 0 && round.lasted('closed') < retryMs) return ask(surveyOf(endpoints, addresses));
    const warnings = closed.map(
      (host) =>
        `other nodes cannot connect to port ${ports.join(' or ')} of ${host}; if clients use that port, check the firewall`,
    );
    const { sockets = [] } = own;
    const unserved = addresses
      .filter((host) => sockets.length > 0 && !answersOn(sockets, host))
      .filter((host) => !closed.includes(host) && isOpen(surveys, holder, host) !== true)
      .map((host) => `${name} does not listen on ${host}; it listens on ${describeSockets(sockets)}`);
    return { ...done, warnings: [...warnings, ...unserved] };
  };
  return { text: `testing ${name} from other nodes`, decide };
}

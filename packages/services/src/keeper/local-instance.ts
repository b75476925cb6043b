/** Reads from the CIB what a node's keeper must know about its own instance of a service. */
import {
  allPrimitives,
  type Cib,
  type Configuration,
  fitnessOf,
  hasEnded,
  jobsOf,
  nodeFacts,
  proceduresIn,
  readFact,
  resourceIdOf,
  restartId,
  serviceOf,
  type ServiceParts,
  servicesOfConfiguration,
  versionsOf,
} from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { callsOf, requestRestart } from '@systole/language/edits/restart';
import { type ClusterState, eligibilityOn, isPrimitive } from '@systole/pe';
import { progressOf } from '@systole/procedures/driven-record';
import { editing } from '@systole/procedures/driven-steps';
import { copiesOf, holdersOf, problemsOf } from '../steps/copies.ts';
import type { LocalInstance } from './version-keeper.ts';

/** The exit codes with which a probe reports that a resource is running. */
const runningCodes: ReadonlySet<number> = new Set([0, 8, 190, 191]);

interface Run {
  readonly resource: string;
  /** Undefined if a probe has found it, or its stop is in progress. */
  readonly start: string | undefined;
}

/** Reading the records directly is far cheaper than the cluster's state. */
function runsOn({ status }: Cib, self: string, servers: readonly string[]): readonly Run[] {
  const history = status.nodes.find(({ id, name = id }) => name === self)?.history ?? [];
  return history.flatMap(({ id, operations }) => {
    const once = operations.filter(({ intervalMs, operation }) => intervalMs === 0 && operation !== 'notify');
    const last =
      once.find(({ callId, operation }) => callId < 0 && operation !== 'monitor') ??
      once.toSorted((a, b) => a.callId - b.callId).at(-1);
    const resource = resourceIdOf(id);
    if (last === undefined || !servers.includes(resource)) return [];
    const { operation, callId, exitCode, transitionKey } = last;
    const isRunning = callId < 0 ? operation !== 'monitor' : operation !== 'stop' && runningCodes.has(exitCode);
    return isRunning ? { resource, start: operation === 'start' ? transitionKey : undefined } : [];
  });
}

const isProbedOn = ({ status }: Cib, self: string, resource: string): boolean =>
  status.nodes
    .find(({ id, name = id }) => name === self)
    ?.history.some(
      ({ id, operations }) => resourceIdOf(id) === resource && operations.some(({ callId }) => callId >= 0),
    ) === true;

/** A service whose addition is in progress has no instance yet. */
const absentInstance: LocalInstance = {
  isRunning: false,
  runs: [],
  stillRunning: () => [],
  isEligible: () => true,
  isManaged: () => true,
  isServing: () => false,
  hasClients: () => false,
  awaitsRelief: () => false,
  hasProblems: () => false,
  mayRestart: () => false,
};

/** Whether the constraints and the place of its data allow a service on a node. */
export function isEligibleFor(state: ClusterState, node: string, { servers }: ServiceParts): boolean {
  const isAllowed = eligibilityOn(node, state);
  const instances = servers.flatMap((id) => state.instancesByConfigId.get(id) ?? []);
  return instances.every((one) => isAllowed(one) && (one.meta.get('data-node') || node) === node);
}

const services = new WeakMap<Configuration, readonly ServiceParts[]>();

/** @param state Is called only if it is needed. */
export function localInstance(cib: Cib, state: () => ClusterState, self: string, name: string): LocalInstance {
  const service = services
    .getOrInsertComputed(cib.configuration, servicesOfConfiguration)
    .find((one) => one.name === name);
  if (service === undefined) return absentInstance;
  const { servers } = service;
  const runs = runsOn(cib, self, servers);
  const isScheduled = (id: string): boolean =>
    jobsOf(cib.configuration).some(({ resource, schedule }) => resource === id && schedule !== undefined);
  const isCurrentOn = (node: string): boolean => {
    const reports = readFact(state().nodeByName.get(node)?.attributes ?? new Map(), nodeFacts.versions, name);
    return fitnessOf(versionsOf(cib.configuration).get(name) ?? {}, reports) === 'ready';
  };
  return {
    isRunning: runs.length > 0,
    // A job reads its files at the start of each run, and a restart would interrupt one.
    runs: servers
      .filter((id) => !isScheduled(id))
      .flatMap((id) => {
        const run = runs.find(({ resource }) => resource === id);
        return run === undefined && isProbedOn(cib, self, id) ? [] : `${id} ${run?.start ?? ''}`;
      }),
    stillRunning: (earlier) =>
      earlier.filter((one) => {
        const [resource = ''] = one.split(' ');
        const run = runs.find((each) => each.resource === resource);
        // A cleanup removes the records of a program that keeps running.
        if (run === undefined) return servers.includes(resource) && !isProbedOn(cib, self, resource);
        return run.start === undefined || one === `${resource} ${run.start}`;
      }),
    isEligible: () => isEligibleFor(state(), self, service),
    isManaged: () =>
      state().nodeByName.get(self)?.isMaintenance !== true &&
      servers
        .flatMap((id) => state().instancesByConfigId.get(id) ?? [])
        .filter(isPrimitive)
        .every(({ definition }) => definition.settings.isManaged),
    isServing: () => copiesOf(state(), service).some(({ node, isServing }) => node === self && isServing),
    hasClients: () => (service.isCloned ? holdersOf(state(), service).includes(self) : runs.length > 0),
    awaitsRelief: () => {
      if (!service.isCloned || runs.length === 0) return false;
      const others = copiesOf(state(), service).filter(
        ({ node, isAvailable, isActive }) => node !== self && isAvailable && (isActive || isCurrentOn(node)),
      );
      // An address that is moving away counts until it has been stopped here.
      const isHolder = holdersOf(state(), service).includes(self) || runsOn(cib, self, service.followers).length > 0;
      const hasClients = isHolder || others.every(({ isServing }) => !isServing);
      return hasClients && others.some(({ isServing, hasFailed }) => isServing || !hasFailed);
    },
    hasProblems: () => {
      if (runs.length === servers.length) return false;
      if (problemsOf(state(), servers).some(({ node }) => node === self)) return true;
      return servers.every((id) => isProbedOn(cib, self, id)) ? false : undefined;
    },
    mayRestart: () =>
      !allPrimitives(cib.configuration.resources).some(
        ({ id, meta }) => servers.includes(id) && meta.some((set) => set.id === restartId(id)),
      ) &&
      proceduresIn(cib.status).every(
        (one) => serviceOf(one) !== name || hasEnded(one) || progressOf(one)?.rollback !== undefined,
      ),
  };
}

/** Asks the policy engine to restart this node's instance. */
export function withLocalRestart(cib: Cib, { now }: Present, self: string, service: ServiceParts): Cib {
  const { name, servers, isCloned } = service;
  const request = { calls: callsOf(cib.status, servers, [self]), nodes: [self], isSole: true };
  return editing((draft) => requestRestart(draft, isCloned ? [name] : servers, request, { now }))(cib);
}

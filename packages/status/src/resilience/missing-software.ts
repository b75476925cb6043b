/** Determines which resources could not start on which nodes, from the probes and the nodes' own checks. */
import { postgresqlPairs } from '@systole/admission/lint/postgresql';
import type { WeakPoint } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import {
  type Cib,
  commandFor,
  configuredNames,
  describeUnreachable,
  nodeFacts,
  reachabilityIn,
  readFacts,
  resourceIdOf,
  traitsOf,
  transientAttributes,
} from '@systole/cib';
import { standbysWithoutLibraries } from '@systole/diagnostics/findings/postgresql';
import { unreachableFix } from '@systole/diagnostics/findings/unreachable-services';
import { sh } from '@systole/kernel';
import { serviceDefinitions } from '@systole/services/state/service-rows';
import { standbyProblems } from '../standby/published-problems.ts';
import type { LossFacts } from './loss-facts.ts';
import { bundleProblem } from './unready-bundles.ts';

export interface Missing {
  readonly resource: string;
  readonly node: string;
  /** Absent if only the probe found it, which does not say what is missing. */
  readonly what?: string;
  /** The probe has failed, so the resource stays banned from the node until it is probed again. */
  readonly isProbed?: true;
  /**
   * A standby check fails, a unit is masked, a user is missing or has no access, a port is in use, a bundle could not start, clients cannot connect, or
   * an instance is starting again after a failure.
   */
  readonly failedCheck?: WeakPoint;
  /** The bundle that the resource is a part of. */
  readonly bundle?: string;
  /** For a floating address, the clone whose instance on this node is unreachable. */
  readonly clone?: string;
}

const [exitNotInstalled, statusNotInstalled] = [5, 7];

export function missingSoftware({ cib, report, readiness }: LossFacts): readonly Missing[] {
  const reported = [...readiness].flatMap(([node, { missing = [] }]) =>
    missing.flatMap(({ what, isMasked, isUser, deniedTo, isProgram, agent, resource }) => {
      const rows = report.resources.filter((row) =>
        agent === undefined ? resourceIdOf(row.rsc) === resource : row.agent === agent,
      );
      const noUser = { text: `${what} does not exist on ${node}`, fix: `create ${what} on ${node}` };
      const masked = {
        text: `${what} is masked on ${node}`,
        fix: `on ${node}, run: ${sh`systemctl unmask ${what}`}`,
      };
      const denied = deniedTo !== undefined && {
        text: `the user ${deniedTo} cannot ${isProgram === true ? 'run' : 'enter'} ${what} on ${node}`,
        fix: `correct the permissions on ${node}; to see them, run there: ${sh`namei -l ${what}`}`,
      };
      return rows.map(({ rsc }) => ({
        resource: resourceIdOf(rsc),
        node,
        what,
        ...(isMasked === true && { failedCheck: masked }),
        ...(isUser === true && { failedCheck: noUser }),
        ...(denied && { failedCheck: denied }),
      }));
    }),
  );
  const failed = standbyProblems(cib, report.nodes)
    .filter(({ kind }) => kind === 'command')
    .flatMap(({ primitives, node, text, fix }) =>
      primitives.map((resource) => ({ resource, node, failedCheck: { text, fix } })),
    );
  const containers = [...readiness].flatMap(([node, { unreadyBundles = [] }]) =>
    unreadyBundles.flatMap((unready) => {
      const { bundle } = unready;
      const failedCheck = bundleProblem(cib.configuration, node, unready);
      const parts = report.resources.flatMap((row) => (row.within === bundle ? [row.rsc, ...(row.parts ?? [])] : []));
      return failedCheck === undefined ? [] : parts.map((resource) => ({ resource, node, failedCheck, bundle }));
    }),
  );
  const occupied = [...readiness].flatMap(([node, { portConflicts = [] }]) =>
    portConflicts.map(({ resource, port, holder }) => {
      const text = `port ${port} is in use on ${node} by a process in ${holder}`;
      const fix = `stop that process on ${node}; to find it, run there: ss -ltnp sport = :${port}`;
      return { resource, node, failedCheck: { text, fix } };
    }),
  );
  const merged = new Map<string, Missing>();
  for (const one of [
    ...repeatedStarts(report),
    ...failedProbes(cib),
    ...reported,
    ...occupied,
    ...failed,
    ...lostFiles(cib),
    ...containers,
    ...unreachableStandbys(cib, report),
    ...standbysWithoutLibraries(cib),
  ]) {
    const key = `${one.node} ${one.resource}`;
    merged.set(key, { ...merged.get(key), ...one });
  }
  const hosts = merged.size === 0 ? undefined : dataHostsIn(cib);
  return [...merged.values()].filter(({ resource, node }) => hosts?.get(resource)?.includes(node) ?? true);
}

/** For the parts of services with replicated data: the nodes that have a copy. Installing anything on another node would not help. */
function dataHostsIn({ configuration }: Cib): ReadonlyMap<string, readonly string[]> {
  const volumes = serviceDefinitions(configuration).flatMap(({ ids, volume }) =>
    volume === undefined ? [] : ids.map((id) => [id, volume.copies.map(({ node }) => node)] as const),
  );
  const pairs = postgresqlPairs(configuration).filter(({ nodes }) => nodes.length > 0);
  return new Map([...volumes, ...pairs.map(({ id, nodes }) => [id, nodes] as const)]);
}

/** As a last resort, such an instance would get the floating address, but that would serve nobody. A database's standby has its own verdict. */
const unreachableStandbys = (cib: Cib, { resources }: LossFacts['report']): readonly Missing[] =>
  reachabilityIn(cib).flatMap((verdict) => {
    if (verdict.state !== 'unreachable' || verdict.isAvoided !== true) return [];
    const { service, node, cause } = verdict;
    if (resources.some(({ within, agent }) => within === service && traitsOf(agent).database !== undefined)) return [];
    const failedCheck = {
      text: `${describeUnreachable(service, node, verdict)}: ${cause}`,
      fix: unreachableFix(verdict, configuredNames(cib.configuration)),
    };
    const { addresses = [], isCloned = false } =
      serviceDefinitions(cib.configuration).find(({ name }) => name === service) ?? {};
    return addresses.map(({ id }) => ({ resource: id, node, failedCheck, ...(isCloned && { clone: service }) }));
  });

/** As a last resort, the service would start on such a node, but without its files. */
const lostFiles = ({ configuration, status }: Cib): readonly Missing[] =>
  status.nodes.flatMap((state) =>
    readFacts(transientAttributes(state), nodeFacts.versions).flatMap(([service, { files }]) => {
      if (files?.loss === undefined) return [];
      const node = state.name ?? state.id;
      const failedCheck = {
        text: `${node} has lost the files of ${service}`,
        fix: `mount their disk on ${node}, or run on another node: ${sh`systole --force service publish ${service}`}`,
      };
      const { servers = [] } = serviceDefinitions(configuration).find(({ name }) => name === service) ?? {};
      return servers.map((resource) => ({ resource, node, failedCheck }));
    }),
  );

/** A start can wait for its health check until it times out. After a failure, a clone's other instances cannot rely on it. */
const repeatedStarts = ({ resources, failures }: LossFacts['report']): readonly Missing[] =>
  failures.flatMap(({ resource: instance, node, operation }) => {
    const resource = resourceIdOf(instance);
    const rows = resources.filter(({ rsc }) => rsc === resource);
    const isStarting = rows.some(({ role, nodes }) => role === 'Starting' && nodes.includes(node));
    if (!isStarting || rows.length < 2) return [];
    const outcome =
      operation === 'start' ? `failed to start on ${node}, and its retry` : `failed on ${node}, and its restart`;
    const text = `${namesIn({ resources }).of(resource)} ${outcome} has not succeeded yet`;
    const fix = `fix the failure on ${node}; for details, run: ${commandFor(namesIn({ resources }), 'logs', resource)}`;
    return [{ resource, node, failedCheck: { text, fix } }];
  });

const failedProbes = ({ status }: Cib): readonly Missing[] =>
  status.nodes.flatMap(({ id, name: node = id, history }) =>
    history
      .filter(
        ({ operations }) =>
          operations.length > 0 &&
          operations.every((record) => record.status === statusNotInstalled || record.exitCode === exitNotInstalled),
      )
      .map(({ id: resource }) => ({ resource: resourceIdOf(resource), node, isProbed: true }) as const),
  );

/** Finds the services that are probed, and what runs of them on one node. */
import {
  allPrimitives,
  type Cib,
  type Configuration,
  declaresHotStandby,
  failsClients,
  healthOf,
  isServiceManaged,
  metaAttribute,
  namedResources,
  type OperationRecord,
  pendingOperations,
  portChecks,
  type Primitive,
  reachabilityIn,
  type Resource,
  resourcesWithin,
  serviceFlags,
  type ServiceParts,
  servicesOfConfiguration,
  servicesUnderTest,
  traitsOf,
  unconditionalValues,
} from '@systole/cib';
import { isPending, lastFailureId, newestOf } from '@systole/crm';

export interface ProbedService {
  readonly name: string;
  /** Its instances are also probed on the nodes that have no floating address. */
  readonly hasStandbys: boolean;
  /** Its server, if it is a replicated database. */
  readonly database?: string;
  /** A procedure has asked for verdicts. */
  readonly isUnderTest?: boolean;
  /** The periodic probes would not cover all of its instances. */
  readonly isOnDemand?: boolean;
  /** False during maintenance, when an operator may stop it without being paged. */
  readonly isManaged: boolean;
  readonly servers: readonly string[];
  readonly addresses: readonly { readonly id: string; readonly ip: string }[];
  /** Its addresses are only inferred to be its own, and a server without any is colocated with it. */
  readonly sharesAddresses?: boolean;
  /** The ports that its configuration names, each with its health check if it has one. */
  readonly ports: readonly { readonly port: number; readonly check?: string }[];
}

function agentPort({ agent, parameters }: Primitive): number | undefined {
  const known = traitsOf(agent).port;
  const port = known && Number(unconditionalValues(parameters).get(known.parameter) ?? known.usual);
  return port !== undefined && Number.isInteger(port) && port > 0 && port < 65_536 ? port : undefined;
}

const mayServeClients = ({ agent }: Primitive): boolean => agent?.class !== 'stonith' && !traitsOf(agent).hasNoClients;

/** The resources that are colocated with a service that may have clients, but has no address of its own. */
function companionsIn(
  { constraints, resources }: Configuration,
  services: readonly ServiceParts[],
): ReadonlySet<string> {
  const serving = new Set(
    allPrimitives(resources)
      .filter(mayServeClients)
      .map(({ id }) => id),
  );
  const withoutAddress = new Set(
    services.flatMap(({ addresses, servers, ids }) =>
      addresses.length === 0 && servers.some((id) => serving.has(id)) ? ids : [],
    ),
  );
  const colocated = constraints.filter((one) => one.kind === 'colocation' && (one.score ?? 0) >= 0).map(namedResources);
  return new Set(colocated.filter((ids) => ids.some((id) => withoutAddress.has(id))).flat());
}

/** The names of the services that are probed on every node where they run, whatever their configuration says. */
export interface Demand {
  readonly underTest: readonly string[];
  /** A procedure has left one of their instances unreachable, which the floating address must keep avoiding. */
  readonly failing: readonly string[];
}

export const demandIn = (cib: Cib): Demand => ({
  underTest: servicesUnderTest(cib),
  failing: reachabilityIn(cib).flatMap((one) => (one.isOnDemand === true && failsClients(one) ? one.service : [])),
});

/** The services with a server and a floating address, unless `client-probes` is off and nothing demands a verdict. */
export function probedServices(
  configuration: Configuration,
  { underTest, failing }: Demand = { underTest: [], failing: [] },
): readonly ProbedService[] {
  const restarting = pendingOperations(configuration).flatMap((one) => (one.kind === 'restart' ? one.resources : []));
  const byId = new Map(configuration.resources.flatMap(resourcesWithin).map((one) => [one.id, one]));
  const cloned = new Set(allPrimitives(configuration.resources.filter(isClone)).map(({ id }) => id));
  const services = servicesOfConfiguration(configuration);
  const companions = companionsIn(configuration, services);
  return services.flatMap((service) => {
    const { name, servers } = service;
    // A cloned address is on every node, so a probe would not leave the observer.
    const addresses = service.addresses.filter(({ id }) => !cloned.has(id));
    if (addresses.length === 0 || servers.length === 0) return [];
    const isPeriodic = !serviceFlags(configuration, service, 'client-probes').includes(false);
    const isUnderTest = underTest.includes(name);
    const isDemanded = isUnderTest || failing.includes(name);
    if (!isPeriodic && !isDemanded) return [];
    const meta = unconditionalValues(byId.get(name)?.meta ?? []);
    const isHotStandby = service.isCloned && declaresHotStandby(meta);
    // The policy engine tests each instance of an ordinary clone that it rolls.
    const isRolled =
      service.isCloned &&
      !metaAttribute(meta, 'promotable') &&
      (isDemanded || servers.some((id) => restarting.includes(id)));
    const checks = portChecks(configuration, service);
    const primitives = allPrimitives(servers.flatMap((id) => byId.get(id) ?? []));
    const database = service.isCloned ? primitives.find(isDatabase)?.id : undefined;
    return {
      name,
      hasStandbys: isHotStandby || isRolled || database !== undefined,
      ...(database !== undefined && { database }),
      isUnderTest,
      isOnDemand: !isPeriodic || (isRolled && !isHotStandby),
      isManaged: isServiceManaged(configuration, service),
      servers,
      addresses,
      sharesAddresses: !service.isMarked && service.ids.some((id) => companions.has(id)),
      ports: checks.length > 0 ? checks : primitives.flatMap((one) => agentPort(one) ?? []).map((port) => ({ port })),
    };
  });
}

const isDatabase = ({ agent }: Primitive): boolean => traitsOf(agent).database !== undefined;

const isClone = ({ kind }: Resource): boolean => kind === 'clone';

/** Running, promoted, and their degraded forms. */
const runningCodes: ReadonlySet<number> = new Set([0, 8, 190, 191]);
const endsRun: ReadonlySet<string> = new Set(['stop', 'migrate_to']);

/** The call id of the operation since which a primitive has been running. Undefined unless it runs and passes its health check. */
export function runningSince(resource: string, records: readonly OperationRecord[]): number | undefined {
  const actions = records.filter(({ intervalMs, operation }) => intervalMs === 0 && operation !== 'notify');
  const last = newestOf(actions);
  if (last === undefined || actions.some(isPending) || endsRun.has(last.operation)) return undefined;
  const monitors = records.filter(
    (one) => one.intervalMs > 0 && one.callId > last.callId && !isPending(one) && one.id !== lastFailureId(resource),
  );
  const latest = newestOf(monitors) ?? last;
  return runningCodes.has(latest.exitCode) && healthOf(latest) === undefined ? last.callId : undefined;
}

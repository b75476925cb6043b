/** Services that a failover would separate from their data. */
import type { Loss, LossProblem, ServiceData, ServiceRow, WeakPoint } from '@systole/api';
import { type Cib, dataNodesOf, resourceIdOf } from '@systole/cib';
import { leasesOf } from '@systole/crm';
import { defined } from '@systole/kernel';
import { declarationAdvice, isUnknown, serviceData } from '@systole/services/state/service-data';
import { type ServiceDefinition, serviceDefinitions } from '@systole/services/state/service-rows';
import { listed, type LossFacts } from './loss-facts.ts';
import { readinessIn } from './readiness.ts';

type Rows = LossFacts['report']['resources'];

interface LocatedService extends ServiceDefinition {
  /** The nodes on which its programs run. */
  readonly hosts: readonly string[];
}

/** The configured services, each with the place of its data and its lease. */
export function servicesWithData(cib: Cib, rows: Rows): readonly LocatedService[] {
  const observed = [...readinessIn(cib)].flatMap(([node, { data = [] }]) => data.map((one) => ({ ...one, node })));
  const observations = Map.groupBy(observed, ({ resource }) => resource);
  const rowsOf = Map.groupBy(rows, ({ rsc }) => resourceIdOf(rsc));
  const leases = cib.status.nodes.flatMap(leasesOf);
  return serviceDefinitions(cib.configuration).map((service) => {
    const hosts = [...new Set(service.servers.flatMap((id) => rowsOf.get(id) ?? []).flatMap(({ nodes }) => nodes))];
    // Until the node that runs it has looked, what the previous one has found is the best that is known.
    const current = service.servers.flatMap((id) => {
      const all = observations.get(id) ?? [];
      return all.find(({ node }) => hosts.includes(node)) ?? all;
    });
    const lease = leases.find((one) => one.service === service.name);
    return { ...service, hosts, ...defined({ data: serviceData(cib.configuration, service.name, current), lease }) };
  });
}

const withLocalDataIn = ({ cib, report }: LossFacts): readonly (LocatedService & { readonly data: ServiceData })[] =>
  servicesWithData(cib, report.resources).flatMap(({ data, ...rest }) =>
    data?.storage === 'local' ? { ...rest, data } : [],
  );

/** A service that would not be recovered at all has a problem already. */
export function withLocalData(losses: readonly Loss[], facts: LossFacts): readonly Loss[] {
  const services = withLocalDataIn(facts);
  return losses.map((loss) => {
    const stranded = loss.problems.flatMap(({ resources = [], isDrainOnly }) =>
      isDrainOnly === true ? [] : resources,
    );
    const problems = services
      .filter(({ hosts }) => loss.kind === 'node' && hosts.includes(loss.name))
      .filter(({ servers }) => !servers.some((id) => stranded.includes(id)))
      .map(({ name, data: { directories, fix = '' } }): LossProblem => ({
        kind: 'data',
        text: `${name} keeps data ${directories.length === 0 ? '' : `in ${listed(directories)} `}on a local disk, so another node would start it without that data`,
        fix,
      }));
    return problems.length === 0 ? loss : { ...loss, isSurvived: false, problems: [...loss.problems, ...problems] };
  });
}

/** Why a resource cannot be recovered, if its local data binds it to its node. */
export function localDataObstacle(facts: LossFacts, resource: string): WeakPoint | undefined {
  const { service, node } = dataNodesOf(facts.cib.configuration).get(resource) ?? {};
  const data = node === undefined ? undefined : withLocalDataIn(facts).find(({ name }) => name === service)?.data;
  if (data?.fix === undefined) return undefined;
  const where = data.directories.length === 0 ? '' : ` in ${listed(data.directories)}`;
  return { text: `its data${where} is only on ${node}`, fix: data.fix };
}

/** The analysis treats a service as having no data until some is found. A failover moves no instance of a clone. */
export function dataAssumption(services: readonly ServiceRow[]): WeakPoint | undefined {
  const names = services.flatMap(({ name, state, isCloned, data }) =>
    data !== undefined && isUnknown(data) && !isCloned && state !== 'stopped' ? name : [],
  );
  if (names[0] === undefined) return undefined;
  const text = `${listed(names)} ${names.length === 1 ? 'keeps' : 'keep'} no data on a local disk`;
  return { text, fix: declarationAdvice(names[0]) };
}

/** The services that a planned operation would move away from what they write outside their volume or shared storage. */
export function dataLeftBehind(before: LossFacts, after: LossFacts): readonly WeakPoint[] {
  const services = withLocalDataIn(before);
  const moved = services.length === 0 ? [] : servicesWithData(after.cib, after.report.resources);
  return services.flatMap(({ name, hosts: [from], data: { directories, fix = '' } }) => {
    const { hosts: [to] = [], data } = moved.find((one) => one.name === name) ?? {};
    const isExempt = data === undefined || data.storage === 'replicated' || data.storage === 'shared';
    return from === undefined || to === undefined || to === from || isExempt
      ? []
      : {
          text: `${name} would run on ${to} without ${directories.length === 0 ? 'its data' : `the data in ${listed(directories)}`} on ${from}`,
          fix,
        };
  });
}

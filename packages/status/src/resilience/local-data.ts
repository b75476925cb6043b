/** Services that a failover would separate from their data. */
import type { Loss, LossProblem, ServiceData, ServiceRow, WeakPoint } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { type Cib, resourceIdOf } from '@systole/cib';
import { leasesOf } from '@systole/crm';
import { localDataIn } from '@systole/diagnostics/findings/local-data';
import { defined, sh } from '@systole/kernel';
import { declarationAdvice, hasLocalData, isUnknown, serviceData } from '@systole/services/state/service-data';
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
        text: `${name} keeps data in ${listed(directories)} on a local disk, so another node would start it without that data`,
        fix,
      }));
    return problems.length === 0 ? loss : { ...loss, isSurvived: false, problems: [...loss.problems, ...problems] };
  });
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

/** The services that a planned operation would move or start away from their data. */
export const dataLeftBehind = (before: LossFacts, after: LossFacts): readonly WeakPoint[] => [
  ...movedFromData(before, after),
  ...startedWithoutData(before, after),
];

/** Only a running service can be inspected, so for a stopped one the nodes' marks show where its data is. */
function startedWithoutData(before: LossFacts, after: LossFacts): readonly WeakPoint[] {
  const undeclared = hasLocalData(after.cib.configuration, []);
  const hostsIn = ({ report }: LossFacts, id: string): readonly string[] =>
    report.resources.find((row) => row.id === id)?.nodes ?? [];
  return [...localDataIn(before.cib)].flatMap(([id, holders]) => {
    const [to] = hostsIn(after, id);
    if (to === undefined || holders.includes(to) || hostsIn(before, id).length > 0 || !undeclared.has(id)) return [];
    return {
      text: `${namesIn(after.report).serviceOf(id)} would start on ${to} without the local data that it has left on ${listed(holders)}`,
      fix: `if it needs that data, make sure that it can run there first; to see why it cannot: ${sh`systole explain ${id}`}`,
    };
  });
}

function movedFromData(before: LossFacts, after: LossFacts): readonly WeakPoint[] {
  const services = withLocalDataIn(before);
  const moved = services.length === 0 ? [] : servicesWithData(after.cib, after.report.resources);
  return services.flatMap(({ name, hosts: [from], data: { directories, fix = '' } }) => {
    const { hosts: [to] = [], data } = moved.find((one) => one.name === name) ?? {};
    const isExempt = data === undefined || data.storage === 'replicated' || data.storage === 'shared';
    return from === undefined || to === undefined || to === from || isExempt
      ? []
      : { text: `${name} would run on ${to} without the data in ${listed(directories)} on ${from}`, fix };
  });
}

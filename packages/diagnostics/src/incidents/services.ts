/** The services of a status report, with the other services that each depends on. */
import type { ResourceRow, StatusReport } from '@systole/api';
import type { ResourceNames } from '@systole/api/resource-names';
import { isKnownToRun, isUnavailable, type Service as Observed, servicesOf } from '@systole/pe/services';
import type { FindingFacts } from '../findings/facts.ts';
import { are, distinct, inWords } from './phrases.ts';

export interface Service extends Observed<ResourceRow> {
  /** The group, clone or bundle that contains it, or its own name. */
  readonly top: string;
  /** Unlike `servers`, includes the nodes of unpromoted instances. */
  readonly runsOn: readonly string[];
}

export class Services {
  readonly all: readonly Service[];
  readonly #byName: ReadonlyMap<string, Service>;
  readonly #byTop: ReadonlyMap<string, readonly Service[]>;
  readonly #needs: FindingFacts['needs'];

  constructor(report: StatusReport, { needs }: FindingFacts) {
    this.all = [...servicesOf(report).values()].map((service) => ({
      ...service,
      top: service.rows[0]?.within ?? service.name,
      runsOn: distinct(service.rows.filter(isKnownToRun).flatMap(({ nodes }) => nodes)),
    }));
    // Findings name a bundle's replicas.
    this.#byName = new Map(
      this.all.flatMap((service) => [service.name, ...service.rows.map(({ id }) => id)].map((name) => [name, service])),
    );
    this.#byTop = Map.groupBy(this.all, ({ top }) => top);
    this.#needs = needs;
  }

  named(name: string): Service | undefined {
    return this.#byName.get(name);
  }

  /** The services that `service` cannot run without: its own group first, then through mandatory constraints. */
  prerequisitesOf(service: Service): readonly Service[] {
    const tops = new Set([service.top]);
    for (const top of tops) for (const needed of this.#needs?.(top) ?? []) tops.add(needed);
    return [...tops].flatMap((top) => this.#byTop.get(top) ?? []).filter((one) => one !== service);
  }

  /** Those of them that were stopped on request. */
  disabledPrerequisitesOf(service: Service): readonly Service[] {
    return this.prerequisitesOf(service).filter(({ rows }) => rows.every(({ flags }) => flags.includes('disabled')));
  }
}

/** Whether users of the service notice. Fence devices have no users. */
export const isOutage = (service: Service): boolean => !service.isFenceDevice && isUnavailable(service);

/** Whether every instance is cleanly stopped, although the service would run if the cluster could start it. */
export const isStopped = ({ state, rows }: Service): boolean =>
  (state === 'down' || rows.some(({ flags }) => flags.includes('left-stopped') && !flags.includes('disabled'))) &&
  rows.every(({ role, failed }) => role === 'Stopped' && !failed);

/** One sentence for each distinct result of its failed probes. */
export const probeFailuresOf = ({ name, rows }: Service, names: ResourceNames): readonly string[] =>
  [...Map.groupBy(rows[0]?.failedProbes ?? [], ({ reason }) => reason)].map(
    ([reason, probes]) =>
      `The probe of ${names.of(name)} failed on ${inWords(probes.map(({ node }) => node).toSorted())}: ${reason}`,
  );

export const namesOf = (services: readonly Service[]): readonly string[] => services.map(({ name }) => name);

/** The sentence about the resources that are stopped because of `causes`. The other parts of their own services go without saying. */
export function dependentsText(
  ids: readonly string[],
  causes: readonly string[],
  names: ResourceNames,
): readonly string[] {
  const own = new Set(causes.map((id) => names.serviceOf(id)));
  const others = names.all(ids.filter((id) => !own.has(names.serviceOf(id))));
  return others.length === 0 ? [] : [`As a result, ${are(others)} stopped too.`];
}

export function isAllInStandby({ nodes }: StatusReport): boolean {
  const online = nodes.filter(({ state }) => state === 'online');
  return online.length > 0 && online.every(({ standby }) => standby === true);
}

/** What each resource means for its users: whether it is available, and on which other resources that depends. */
import type { ResourceRow, StatusReport } from '@systole/api';
import { isFenceDevice } from '@systole/api/resource-rows';
import { resourceIdOf } from '@systole/cib';
import type { FindingFacts } from '../findings/facts.ts';
import { isKnownToRun } from '../findings/running.ts';
import { distinct } from './phrases.ts';

export interface Service {
  readonly name: string;
  /** The group, clone or bundle that contains it, or its own name. */
  readonly top: string;
  /** `lost`: it ran on a node whose state is unknown. `unwanted`: it is stopped on purpose. */
  readonly state: 'up' | 'changing' | 'lost' | 'failed' | 'stopped' | 'unwanted';
  readonly isFenceDevice: boolean;
  readonly runsOn: readonly string[];
  readonly rows: readonly ResourceRow[];
}

/** A resource with several instances has the first of these states that any instance has. */
const precedence: readonly Service['state'][] = ['up', 'lost', 'changing', 'failed', 'stopped', 'unwanted'];

function stateOf(row: ResourceRow): Service['state'] {
  const has = (...flags: readonly string[]): boolean => flags.some((flag) => row.flags.includes(flag));
  if (isKnownToRun(row) || row.role === 'Migrating') return 'up';
  if (has('unclean')) return 'lost';
  if (row.role.endsWith('ing')) return 'changing';
  if (row.failed || row.role !== 'Stopped') return 'failed';
  return has('disabled', 'removed', 'awaits-ticket') ? 'unwanted' : 'stopped';
}

export class Services {
  readonly all: readonly Service[];
  readonly #byName: ReadonlyMap<string, Service>;
  readonly #byTop: ReadonlyMap<string, readonly Service[]>;
  readonly #needs: FindingFacts['needs'];

  constructor({ resources, modes = [] }: StatusReport, { needs }: FindingFacts) {
    this.all = [...Map.groupBy(resources, ({ id }) => resourceIdOf(id))].map(([name, rows]): Service => {
      const states = new Set(rows.map(stateOf));
      const state = precedence.find((one) => states.has(one)) ?? 'unwanted';
      return {
        name,
        top: rows[0]?.within ?? name,
        state: state === 'stopped' && modes.includes('stop-all') ? 'unwanted' : state,
        isFenceDevice: rows.some(isFenceDevice),
        runsOn: distinct(rows.filter(isKnownToRun).flatMap(({ nodes }) => nodes)),
        rows,
      };
    });
    this.#byName = new Map(this.all.map((service) => [service.name, service]));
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
}

/** Whether users of the service notice. Fence devices have no users. */
export const isDown = ({ state, isFenceDevice }: Service): boolean =>
  !isFenceDevice && state !== 'up' && state !== 'unwanted';

export const namesOf = (services: readonly Service[]): readonly string[] => services.map(({ name }) => name);

export function isAllInStandby({ nodes }: StatusReport): boolean {
  const online = nodes.filter(({ state }) => state === 'online');
  return online.length > 0 && online.every(({ standby }) => standby === true);
}

/** Chooses the IDs and the defaults for a new definition. A part that stays keeps its own, so that a change restarts no more than it must. */
import { type Configuration, servicesOfConfiguration, unconditionalValues } from '@systole/cib';
import { defined } from '@systole/kernel';
import { databaseKinds } from '../databases/kinds.ts';
import { companionConstraints } from './companion.ts';
import { dataMountsOf } from './data-mounts.ts';
import { withoutNamedMounts } from './named-mounts.ts';
import { type Defaults, surveyedDefaults } from './defaults.ts';
import { isSameOption } from './differences.ts';
import { declarationKeys, declaredStorage } from './effects.ts';
import { layoutOf, parameterOf } from './layout.ts';
import { awaitedBy } from './needs.ts';
import type { Definition, OptionKey } from './options.ts';
import type { SurveyedProgram } from './preflight.ts';
import { isSameIp, isSameProgram, programKeys, programsOf } from './programs.ts';
import type { ServiceRequest } from './request.ts';
import type { Facts, Server } from './resources.ts';
import type { LoadedService } from './stored.ts';
import { couldBeJob, surveyedTimer } from './timers.ts';

export interface Planning {
  readonly configuration: Configuration;
  readonly request: ServiceRequest;
  readonly surveyed: readonly SurveyedProgram[];
  /** What will be stored. It lacks the manual edits that `request.definition` has. */
  readonly stored: Definition;
  /** Undefined for a new service. */
  readonly loaded?: LoadedService;
  readonly freeId: (base: string) => string;
}

function fixedIdsOf({ name, definition: { database } }: ServiceRequest) {
  const ids = database && databaseKinds[database].fixedIds;
  return ids?.service === name ? ids : undefined;
}

/** For each wanted element, the position of the existing one that it keeps or, failing that, replaces. */
function positionsOf<Each>(
  wanted: readonly Each[],
  existing: readonly Each[],
  isSame: (a: Each, b: Each) => boolean,
  isReplaceable: (position: number) => boolean = () => true,
): readonly (number | undefined)[] {
  const free = new Map(existing.entries());
  const take = (fits: (one: Each, position: number) => boolean): number | undefined => {
    const [position] = free.entries().find(([at, one]) => fits(one, at)) ?? [];
    if (position !== undefined) free.delete(position);
    return position;
  };
  const kept = wanted.map((one) => take((other) => isSame(one, other)));
  return kept.map((position) => position ?? take((_, at) => isReplaceable(at)));
}

/** A program that is replaced passes on its primitive, with the monitors and the constraints that the operator has added. */
function serversOf({ request, surveyed, stored, loaded, freeId }: Planning): readonly Server[] {
  const { name, definition, named } = request;
  const { current = {}, facts } = loaded ?? {};
  const [before, after] = [programsOf(current), programsOf(definition)];
  if (definition.database !== undefined)
    return facts?.servers ?? [{ id: freeId(fixedIdsOf(request)?.server ?? `${name}-server`), defaults: {} }];
  const positions = after.length === 0 ? facts?.servers.map((_, at) => at) : positionsOf(after, before, isSameProgram);
  const base = `${name}-${definition.compose !== undefined && !definition.stateless ? 'containers' : 'server'}`;
  // The last program of a new service has the checks, and gets the ID without a number.
  const lastId = loaded === undefined ? freeId(base) : undefined;
  return (positions ?? []).map((position, index) => {
    const [program, old] = [after[index], facts?.servers[position ?? -1]];
    const nodes = surveyed.find((one) => isSameProgram(one.program, program))?.nodes ?? [];
    const isKept = old !== undefined && isSameProgram(program, before[position ?? -1]);
    const source = (key: OptionKey): Defaults => {
      if (stored[key] !== undefined) return {};
      return isKept && !named.has(key) ? old.defaults : surveyedDefaults(program, nodes);
    };
    const [{ start }, { stop }, { files, excluded }] = [
      source('start-timeout'),
      source('stop-timeout'),
      source('standby-files'),
    ];
    // A repeated declaration must not forget a mount that is missing at the moment.
    const kept =
      declaredStorage(definition) === declaredStorage(current) ? withoutNamedMounts(old?.mounts, current) : undefined;
    const isSearched = !isKept || declarationKeys.some((key) => named.has(key));
    const timer = isKept && (!named.has('units') || nodes.length === 0) ? old.timer : surveyedTimer(nodes);
    return {
      ...(timer !== undefined && couldBeJob(definition) && { timer }),
      id: old?.id ?? (index === after.length - 1 ? lastId : undefined) ?? freeId(base),
      defaults: defined({ start, stop, files, excluded }),
      mounts: kept ?? (isSearched ? dataMountsOf(definition, nodes) : undefined),
    };
  });
}

function companionOf({ configuration, request: { name, definition }, loaded, freeId }: Planning): Facts['companion'] {
  if (definition.with === undefined) return [];
  if (definition.with === loaded?.current.with) return loaded.facts.companion;
  return companionConstraints(configuration, [name, definition.with], freeId);
}

/** @throws SystoleError if the service cannot need one of the others. */
export function plannedFacts(planning: Planning): Facts {
  const { configuration, request, loaded, freeId } = planning;
  const { name, definition, named } = request;
  const { ip = [], needs = [] } = definition;
  const { current = {}, facts } = loaded ?? {};
  const service = loaded && servicesOfConfiguration(configuration).find((one) => one.name === name);
  const servers = serversOf(planning);
  const hasSamePrograms = programKeys.every((key) => isSameOption(current, definition, key));
  // An address of a clone is never replaced in place, so that the new one can be tested before the old one is removed.
  const isReplaceable = (position: number): boolean =>
    service?.isCloned === false &&
    parameterOf(layoutOf(configuration, service).addresses[position], 'ip') !== undefined;
  // An order that waits only for the other service's volume has no effect.
  const isRepaired = (id: string): boolean =>
    named.has('needs') && service?.needs.some(({ order, isAfterVolume }) => order === id && isAfterVolume) === true;
  return {
    name,
    servers,
    // The check can pass only when all programs have started.
    checked: hasSamePrograms && facts !== undefined ? facts.checked : servers.at(-1)?.id,
    database: definition.database && {
      found: { ...facts?.database?.found, ...request.installation },
      nodesId: facts?.database?.nodesId ?? freeId(`${name}-nodes`),
      readId: service?.readAddress?.id ?? freeId(`${name}-read-ip`),
      resourceDefaults: unconditionalValues(configuration.resourceDefaults),
    },
    addresses: positionsOf(ip, current.ip ?? [], isSameIp, isReplaceable).map(
      (position) => facts?.addresses[position ?? -1] ?? freeId(fixedIdsOf(request)?.address ?? `${name}-ip`),
    ),
    companion: companionOf(planning),
    needs: needs.flatMap((other) => {
      const orders = facts?.needs.filter((one) => one.service === other) ?? [];
      if (orders.length > 0 && !orders.some(({ id }) => isRepaired(id))) return orders;
      const awaited = awaitedBy(configuration, name, other, 'needs');
      return { id: orders[0]?.id ?? freeId(`${name}-after-${other}`), service: other, awaited };
    }),
  };
}

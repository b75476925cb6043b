/** Applies a definition to the configuration: as a new service, or as a change of an existing one. */
import { type Configuration, diff, emptyCib, type ServiceParts } from '@systole/cib';
import { sh } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { refused } from '@systole/procedures/run';
import { removeOwnBans, withFencingPriority } from './database-resources.ts';
import { serviceNamed } from '../parts.ts';
import { surveyedDefaults } from './defaults.ts';
import { differingKeys } from './differences.ts';
import { assign, edited, idChooser, putItems } from './draft-edits.ts';
import { valuesOf } from './effects.ts';
import { plannedFacts } from './facts.ts';
import { type Layout, layoutOf, metaOf, timeoutOf } from './layout.ts';
import { withMarks } from './marks.ts';
import { merge, takeTimeout } from './merge.ts';
import { type Definition, type OptionKey, withOptions } from './options.ts';
import type { SurveyedProgram } from './preflight.ts';
import { isSameProgram, programsOf } from './programs.ts';
import type { ServiceRequest } from './request.ts';
import { resourcesOf, type ServiceResources } from './resources.ts';
import { type LoadedService, loadService, store } from './stored.ts';

/** @throws SystoleError `refused` if the name is taken. */
export function withNewService(
  configuration: Configuration,
  request: ServiceRequest,
  surveyed: readonly SurveyedProgram[],
): Configuration {
  const { name, definition } = request;
  const added = edited(configuration, (draft) => {
    if (draft.find(name) !== undefined)
      throw refused(
        `${name} already exists with other settings. Choose another name, or edit it (${sh`systole configure edit ${name}`})`,
      );
    const freeId = idChooser(draft);
    const facts = plannedFacts({ configuration, request, surveyed, stored: definition, freeId });
    const {
      top,
      addresses,
      addressGroup,
      colocation,
      orders = [],
      readAddress = [],
      dependencies,
    } = resourcesOf(definition, facts, freeId);
    const followers = addressGroup === undefined ? addresses : [addressGroup];
    if (colocation === undefined) putItems(draft, [top], dependencies);
    else putItems(draft, [top, followers, readAddress].flat(), [colocation, ...orders, ...dependencies]);
    store(draft, definition, facts);
  });
  return withMarks(definition.database === undefined ? added : withFencingPriority(added), name);
}

/**
 * Returns `configuration` itself if nothing changes. Any change also stores the definition and marks the service, but that is never a
 * change by itself, so that a repeated command does nothing.
 *
 * @throws SystoleError `refused` if the service has a shape that the change does not fit.
 */
export function withChangedService(
  configuration: Configuration,
  asked: ServiceRequest,
  surveyed: readonly SurveyedProgram[],
): Configuration {
  const service = serviceNamed(configuration, asked.name);
  const [layout, loaded] = [layoutOf(configuration, service), loadService(configuration, service)];
  needFittingShape(service, layout, loaded.current, asked.definition);
  const request = withUnitsOwnTimeouts(asked, layout, loaded, surveyed);
  const { name, definition, named } = request;
  const stored = withOptions(loaded.stored, definition, named);
  const draft = new Draft(configuration);
  const freeId = idChooser(draft);
  const facts = plannedFacts({ configuration, request, surveyed, stored, loaded, freeId });
  const wanted = resourcesOf(definition, facts, freeId);
  merge(draft, configuration, service, [resourcesOf(loaded.current, loaded.facts), wanted]);
  const changed = differingKeys(loaded.current, definition);
  overrideManualEdits(draft, [service, layout], wanted, [definition, changed]);
  if (definition.database !== undefined && (changed.includes('standby') || changed.includes('data-from')))
    removeOwnBans(draft, configuration, name);
  const hasSameResources =
    diff({ ...emptyCib, configuration }, { ...emptyCib, configuration: draft.finish() }).edits.length === 0;
  if (hasSameResources && (!loaded.isStored || differingKeys(loaded.stored, stored).length === 0)) return configuration;
  store(draft, stored, facts);
  return withMarks(draft.finish(), name);
}

function needFittingShape(
  { name, servers, isCloned }: ServiceParts,
  { top }: Layout,
  current: Definition,
  wanted: Definition,
): void {
  if (programsOf(current).length === 0 && programsOf(wanted).length > 0)
    throw refused(
      `${name} does not run a unit, a command or a Compose project; change it with: systole configure edit`,
    );
  if (servers.length === 0 && current.ip !== undefined && wanted.ip === undefined)
    throw refused(`${name} is only an address; to delete it, run: ${sh`systole service remove ${name}`}`);
  const canFollow = current.stateless === true && metaOf(top, 'hot-standby') !== undefined;
  if (isCloned && current.ip === undefined && wanted.ip !== undefined && !canFollow)
    throw refused(`${name} is a clone without hot-standby=true, so an address could not follow its health check`);
}

/**
 * A timeout that was only read from the resources may be a unit's own. It is dropped if the units ask for it anyway, or a new unit for
 * more, so that it never shortens the time of a later one.
 */
function withUnitsOwnTimeouts(
  request: ServiceRequest,
  { own: [first] }: Layout,
  { stored, current, isStored }: LoadedService,
  surveyed: readonly SurveyedProgram[],
): ServiceRequest {
  const dropped = (['start', 'stop'] as const).flatMap((action): readonly OptionKey[] => {
    const [key, liveMs] = [`${action}-timeout` as const, first && timeoutOf(first, action)];
    const isChosen = request.named.has(key) || (isStored && stored[key] !== undefined);
    if (isChosen || current[key] === undefined || liveMs === undefined || surveyed.length === 0) return [];
    const isAskedFor = ({ program, nodes }: SurveyedProgram): boolean => {
      const ms = surveyedDefaults(program, nodes)[action] ?? 0;
      return programsOf(current).some((one) => isSameProgram(one, program)) ? ms === liveMs : ms >= liveMs;
    };
    return surveyed.every(isAskedFor) ? [key] : [];
  });
  const definition = withOptions(request.definition, {}, dropped);
  return { ...request, definition, named: new Set([...request.named, ...dropped]) };
}

/** A changed option must take effect, even where a manual edit has replaced its value, or put it on another resource. */
function overrideManualEdits(
  draft: Draft,
  [{ name, ids }, { containers }]: readonly [ServiceParts, Layout],
  wanted: ServiceResources,
  [definition, keys]: readonly [Definition, readonly OptionKey[]],
): void {
  const place = (id: string, others: readonly string[], meta: Readonly<Record<string, string | undefined>>): void => {
    for (const [attribute, value] of Object.entries(meta))
      for (const holder of new Set([id, ...others]))
        if (draft.find(holder) !== undefined)
          assign(draft, holder, 'meta', attribute, holder === id ? value : undefined);
  };
  place(name, ids, valuesOf(definition, { kind: 'service' }, keys).meta);
  for (const server of wanted.own) {
    const { meta, timeouts } = valuesOf(definition, wanted.parts.get(server.id) ?? { kind: 'server' }, keys);
    place(
      server.id,
      containers.map(({ id }) => id),
      meta,
    );
    for (const action of Object.keys(timeouts)) takeTimeout(draft, server, action);
  }
}

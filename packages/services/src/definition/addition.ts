/** Plans `service add`: the resources of the new service, and the input of its procedure. */
import type { StatusReport } from '@systole/api';
import { type Cib, type Configuration, diff, maskSecrets, secretsIn, servicesOfConfiguration } from '@systole/cib';
import { indented, sh } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { moveResource } from '@systole/language/edits/placement';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '../parts.ts';
import { fitted } from '../recipes/fitted.ts';
import { endpointsOf } from '../steps/reachability.ts';
import type { OutsideCopies } from '../steps/copies-outside.ts';
import type { ServiceAddition } from '../steps/steps.ts';
import { startupOf } from './change-plan.ts';
import { edited } from './draft-edits.ts';
import { withSettings } from './edit.ts';
import { withMarks } from './marks.ts';
import type { SurveyedProgram } from './preflight.ts';
import { definitionOf } from './recipe.ts';
import type { ServiceRequest } from './request.ts';
import {
  declaredStorage,
  describeDifference,
  differences,
  noSettings,
  readSettings,
  type Setting,
  singleOptions,
  variableName,
} from './settings.ts';

const timeouts = ['startTimeoutMs', 'stopTimeoutMs'] as const;

/** The nodes decide their defaults, or the operator adds them later, so a repeated command compares them only if it names them. */
const derived: readonly string[] = [
  'checkTimeout',
  ...timeouts,
  'standbyCheck',
  'standbyFiles',
  'needs',
  'hasNoData',
  'hasLocalData',
  'hasSharedData',
  'dataNode',
  'fastFailoverMs',
];

/** The recipe defines the last program and the first address. The rest is added as `service set` would add it. */
export function withNewService(
  before: Configuration,
  request: ServiceRequest,
  programs: readonly SurveyedProgram[],
): { readonly configuration: Configuration; readonly text: string } {
  const { name, settings } = request;
  const [last] = programs.slice(-1);
  const text = last === undefined ? '' : definitionOf(name, settings, last, settings.addresses[0]);
  const known = new Draft(before);
  const taken = [...text.matchAll(/^\w+ (\S+)/gm)].find(([, id = '']) => known.find(id) !== undefined)?.[1];
  if (taken !== undefined)
    throw refused(
      `${taken} already exists with other settings. Choose another name, or edit it (${sh`systole configure edit ${taken}`})`,
    );
  const base = fitted(before, name, text);
  const hasOnePart = programs.length === 1 && settings.addresses.length <= 1;
  const fitsRecipe = settings.needs.length === 0 && (settings.fastFailoverMs ?? settings.checkTimeout) === undefined;
  const isRecipe = hasOnePart && fitsRecipe && declaredStorage(settings) === undefined;
  // Each program gets its own defaults, and not those of the last one.
  const named = new Set<Setting>([...request.named, ...timeouts]);
  const configuration = withMarks(isRecipe ? base : withSettings(base, { ...request, named }, programs), name);
  const items = fromConfiguration(configuration);
  const added = items.filter(
    ({ id, kind }) => ['primitive', 'group', 'clone', 'constraint'].includes(kind) && !known.find(id),
  );
  if (isRecipe && secretsIn(added).length === 0) return { configuration, text };
  return {
    configuration,
    text: printItems(maskSecrets(added), items)
      .replaceAll(/ *\\\n\s*/g, ' ')
      .trimEnd(),
  };
}

/** Whether the service exists with these settings. @throws SystoleError if it has others. */
export function isDefinedAs(
  configuration: Configuration,
  request: ServiceRequest,
  programs: readonly SurveyedProgram[],
): boolean {
  const { name, settings } = request;
  const service = servicesOfConfiguration(configuration).find((one) => one.name === name);
  if (service === undefined) return false;
  const current = readSettings(configuration, service);
  const exists = `${name} already exists with other settings`;
  const remove = `Choose another name, or remove it first (${sh`systole service remove ${name}`})`;
  if (current.isStateless !== settings.isStateless || current.programs.length === 0)
    throw refused(`${exists} (see: ${sh`systole service show ${name}`}). ${remove}`);
  const all = Object.keys({ ...noSettings, ...singleOptions }) as Setting[];
  const named = new Set(all.filter((one) => request.named.has(one) || !derived.includes(one)));
  for (const key of timeouts) if (settings[key] === current[key]) named.delete(key);
  const after = withSettings(configuration, { ...request, named }, programs);
  const wanted = readSettings(after, serviceNamed(after, name));
  const found = differences(current, wanted);
  if (found.length === 0) return true;
  const kept = new Set(wanted.environment.map(variableName));
  const unset = [
    ...found.flatMap(({ option, after: values }) => (values.length === 0 && option !== 'env' ? option : [])),
    ...current.environment.map(variableName).flatMap((variable) => (kept.has(variable) ? [] : `env=${variable}`)),
  ].map((option) => ` --unset ${option}`);
  throw refused(
    `${exists}:${indented(found.map(describeDifference))}\n` +
      `To change it, run ${sh`systole service set ${name}`} with the same options${unset.length === 0 ? '' : `, and add${unset.join('')}`}`,
  );
}

/** The service starts where it was running, so that clients which use that node's address still reach it. */
export function whereItRan(
  configuration: Configuration,
  name: string,
  running: readonly string[],
  status: Pick<StatusReport, 'node' | 'nodes'>,
): Configuration {
  const usable = running.filter((node) => status.nodes.some((row) => row.name === node && row.standby !== true));
  const node = usable.includes(status.node) ? status.node : usable[0];
  if (node === undefined) return configuration;
  return edited(configuration, (draft) => void moveResource(draft, name, { node, at: [], isTemporary: true }));
}

/** @param configuration Has the new service. */
export function planAddition(
  cib: Cib,
  configuration: Configuration,
  name: string,
  outside: readonly OutsideCopies[],
): ServiceAddition {
  const { tops, ids } = serviceNamed(configuration, name);
  return {
    ...startupOf(configuration, name),
    change: diff(cib, { ...cib, configuration }),
    tops,
    ids,
    outside,
    canEnable: true,
    endpoints: endpointsOf(configuration, name),
  };
}

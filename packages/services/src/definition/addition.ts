/** Plans `service add`: whether the service exists already, and the input of its procedure. */
import type { StatusReport } from '@systole/api';
import { type Cib, type Configuration, diff, maskSecrets, servicesOfConfiguration } from '@systole/cib';
import { indented, sh } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { moveResource } from '@systole/language/edits/placement';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '../parts.ts';
import { endpointsOf } from '../steps/reachability.ts';
import type { OutsideCopies } from '../steps/copies-outside.ts';
import type { ServiceAddition } from '../steps/steps.ts';
import { readOptions } from './adoption.ts';
import { withChangedService } from './apply.ts';
import { startupOf } from './change-plan.ts';
import { describeDifference, differences, isSameOption } from './differences.ts';
import { edited } from './draft-edits.ts';
import { declarationKeys, declaredStorage } from './effects.ts';
import { refuseIneffectiveOptions } from './ineffective-options.ts';
import { type OptionKey, optionKeys, serviceOptions, withOptions } from './options.ts';
import type { SurveyedProgram } from './preflight.ts';
import { programsOf } from './programs.ts';
import type { ServiceRequest } from './request.ts';
import { definitionOf } from './stored.ts';

/** The statements that `after` adds, one on each line and without secrets. */
export function addedText(before: Configuration, after: Configuration): string {
  const [known, items] = [new Draft(before), fromConfiguration(after)];
  const added = items.filter(
    ({ id, kind }) => ['primitive', 'group', 'clone', 'constraint'].includes(kind) && !known.find(id),
  );
  return printItems(maskSecrets(added), items)
    .replaceAll(/ *\\\n\s*/g, ' ')
    .trimEnd();
}

/**
 * Whether the service exists with these options. It may have gained others since, unless they change what runs. The caller compares
 * the volume.
 *
 * @throws SystoleError `refused` if it has other options.
 */
export function isDefinedAs(
  configuration: Configuration,
  { name, definition, storage }: ServiceRequest,
  programs: readonly SurveyedProgram[],
): boolean {
  if (!servicesOfConfiguration(configuration).some((one) => one.name === name)) return false;
  const current = definitionOf(configuration, name);
  const exists = `${name} already exists with other settings`;
  const remove = `Choose another name, or remove it first (${sh`systole service remove ${name}`})`;
  if (current.stateless !== definition.stateless || programsOf(current).length === 0)
    throw refused(`${exists} (see: ${sh`systole service show ${name}`}). ${remove}`);
  const live = readOptions(configuration, serviceNamed(configuration, name));
  const isCompared = (key: OptionKey): boolean => {
    const { isRecord, restarts } = serviceOptions[key];
    if (isSameOption(live, definition, key)) return false;
    if (isRecord) return storage === undefined && definition[key] !== undefined;
    return definition[key] !== undefined || restarts === true;
  };
  const named = new Set([...optionKeys.filter(isCompared), ...(declaredStorage(definition) ? declarationKeys : [])]);
  const request = { name, definition: withOptions(current, definition, named), named };
  const after = withChangedService(configuration, request, programs);
  refuseIneffectiveOptions(request, after);
  const found = differences(current, definitionOf(after, name));
  if (found.length === 0) return true;
  const unset = [
    ...found.flatMap(({ option, after: values }) => (values.length === 0 && option !== 'env' ? option : [])),
    ...Object.keys(current.env ?? {}).flatMap((one) => (definition.env?.[one] === undefined ? `env=${one}` : [])),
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
    endpoints: endpointsOf(configuration, name),
  };
}

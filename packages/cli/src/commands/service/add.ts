/** `systole service add`: checks the nodes, creates a service from a recipe, and rolls back if it does not start. */
import type { ServiceSurvey, StatusReport } from '@systole/api';
import { type Configuration, diff, recoveryClass, resourceIdOf, servicesOfConfiguration } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { moveResource } from '@systole/language/edits/placement';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '@systole/procedures/service-parts';
import { endpointsOf } from '@systole/procedures/service/clients';
import { labelOf, type OutsideCopies } from '@systole/procedures/service/copies-outside';
import type { ServiceAddition } from '@systole/procedures/service/steps';
import { fitted } from '../../recipes/fitted.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { ignoreRequestError } from '../../shell/failure.ts';
import { startupOf } from './change-plan.ts';
import { checkService, refuseDuplicates } from './checks.ts';
import { definitionOf } from './definition.ts';
import { assign, edited } from './draft-edits.ts';
import { withSettings } from './edit.ts';
import { describeService, serviceRow } from './list.ts';
import { askAboutLocalData, noteUnknownData, warnOfLocalData } from './local-data.ts';
import { survey, surveyNodes, targetOf } from './nodes.ts';
import type { SurveyedProgram } from './preflight.ts';
import { announcing, commandLine, inTurn, runService, type Turn } from './procedure.ts';
import { announce, indented, needSuccess } from './report.ts';
import { readNewService, type ServiceRequest } from './request.ts';
import {
  describeDifference,
  differences,
  noSettings,
  readSettings,
  type Setting,
  singleOptions,
  variableName,
} from './settings.ts';
import { describeOutside, nodesToDisable, nodesWithData, outsideCopies } from './unit-installation.ts';
import { withVolume } from './volume-definition.ts';
import { describeVolume, needSameVolume, onDataNodes, planVolume, setupOf, shownSteps } from './volume-setup.ts';

const explainEveryMs = 5000;

/** The nodes decide their defaults, or the operator adds them later, so a repeated command compares them only if it names them. */
const derived: readonly string[] = [
  'startTimeoutMs',
  'stopTimeoutMs',
  'standbyCheck',
  'standbyFiles',
  'needs',
  'hasNoData',
];

export async function add(context: Context, args: readonly string[]): Promise<void> {
  const requested = readNewService(args);
  await inTurn(context, requested.storage === undefined ? 'service-add' : 'service-replicate', (turn) =>
    addService(context, turn, requested, args),
  );
}

async function addService(
  context: Context,
  turn: Turn,
  requested: ServiceRequest,
  args: readonly string[],
): Promise<void> {
  const cib = await liveCib(context);
  if (cib.header.hasQuorum !== true) throw new SystoleError('noQuorum', '"service add" requires quorum');
  const { request: given, surveys: everywhere } = await surveyNodes(context, requested, cib.configuration);
  const { name, settings } = given;
  if (isDefinedAs(cib.configuration, given, everywhere.programs)) {
    const { volume } = serviceNamed(cib.configuration, name);
    if (given.storage !== undefined) {
      if (volume === undefined)
        throw refused(
          `${name} already exists without a volume. To add it, run ${sh`systole service set ${name}`} with the same options`,
        );
      await needSameVolume(context, volume, given.storage);
    }
    if (!settings.isStateless && recoveryClass(cib.configuration, name) !== 'exclusive')
      context.remark(
        `warning: ${name} has or inherits allow-duplicates=true, so it can run twice; to prevent that, run: ${sh`systole resource meta ${name} set allow-duplicates false`}`,
      );
    return context.answer(
      { service: name, changed: false },
      `${name} already exists with these settings; nothing to change`,
    );
  }
  refuseDuplicates(cib.configuration, given);
  const request = await askAboutLocalData(context, given, everywhere.programs);
  const plan =
    request.storage && (await planVolume(context, cib.configuration, [request, request.storage], everywhere));
  const surveys = plan === undefined ? everywhere : onDataNodes(everywhere, plan.volume);
  const { configuration, text } = withNewService(cib.configuration, request, surveys.programs);
  const final = plan === undefined ? configuration : withVolume(configuration, plan.volume, plan.source.node);
  await checkService(context, request, surveys, [cib, { ...cib, configuration: final }]);

  const outside = everywhere.programs.flatMap(({ program, nodes }) =>
    outsideCopies(targetOf(name, settings, program), nodes),
  );
  const homes =
    settings.isStateless || plan !== undefined ? [] : nodesWithData(name, outside, context.options.isForced);
  const steps = describeSteps(outside, text, turn.isUpgraded, plan?.steps);
  const all = (key: 'running' | 'enabled'): readonly string[] => [...new Set(outside.flatMap((one) => one[key]))];
  if (context.options.isDryRun)
    return context.answer(
      { service: name, changed: true, text, stops: all('running'), disables: all('enabled') },
      `The command would:${indented(steps)}`,
    );
  announce(context, `The command will:${indented(steps)}`);
  const status = await context.client.status();
  const { tops, ids } = serviceNamed(configuration, name);
  const placed = nearItsData(configuration, name, homes, status);
  const input: ServiceAddition = {
    ...startupOf(configuration, name),
    change: diff(cib, { ...cib, configuration: placed }),
    tops,
    ids,
    outside,
    canEnable: turn.isUpgraded,
    endpoints: endpointsOf(configuration, name),
  };
  const command = commandLine('add', args, configuration);
  const claim = { kind: 'service-add', node: status.node, command, input };
  const withData = plan && {
    kind: 'service-replicate',
    node: plan.source.node,
    command,
    input: setupOf(cib, configuration, plan, outside),
  };
  const watcher = {
    progress: announcing(context, plan === undefined ? /^starting / : shownSteps),
    poll: explainingTheWait(context, request, ids),
  };
  const restored = outside
    .filter(({ running }) => running.length > 0)
    .map((one) => `, and ${labelOf(one)} was started again on ${one.running.join(', ')}`);
  await needSuccess(context, name, await runService(context, turn, withData ?? claim, watcher), {
    verb: 'added',
    restored: restored.join(''),
  });
  await warnAfterStart(context, request, surveys.programs, plan?.volume.directories);
  const row = serviceRow(serviceNamed((await context.client.cib()).configuration, name), await context.client.status());
  context.answer(
    { ...row, changed: true, text },
    `${describeService(row)}${plan === undefined ? '' : `\n${describeVolume(plan)}`}`,
  );
}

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
  const plain = fitted(before, name, text);
  const base =
    settings.hasNoData === true ? edited(plain, (draft) => assign(draft, name, 'meta', 'data-storage', 'none')) : plain;
  if (programs.length === 1 && settings.addresses.length <= 1 && settings.needs.length === 0 && base === plain)
    return { configuration: base, text };
  const configuration = withSettings(base, request, programs);
  const items = fromConfiguration(configuration);
  const added = items.filter(
    ({ id, kind }) => ['primitive', 'group', 'clone', 'constraint'].includes(kind) && !known.find(id),
  );
  return {
    configuration,
    text: printItems(added, items)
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

function describeSteps(
  outside: readonly OutsideCopies[],
  text: string,
  disablesFirst: boolean,
  ofVolume: readonly string[] = [],
): readonly string[] {
  const { disable, stop } = describeOutside(outside);
  const start = [
    ...stop,
    ...ofVolume,
    `create these resources:${indented(text.split('\n').map((line) => `  ${line}`))}`,
  ];
  return disablesFirst ? [...disable, ...start] : [...start, ...disable];
}

/** The service stays where it was running, because its data may be there. */
function nearItsData(
  configuration: Configuration,
  name: string,
  running: readonly string[],
  status: StatusReport,
): Configuration {
  const usable = running.filter((node) => status.nodes.some((row) => row.name === node && row.standby !== true));
  const node = usable.includes(status.node) ? status.node : usable[0];
  if (node === undefined) return configuration;
  return edited(configuration, (draft) => void moveResource(draft, name, { node, at: [], isTemporary: true }));
}

/** Reports why the health check of a service that is still starting does not pass. */
function explainingTheWait(context: Context, { name, settings: { check } }: ServiceRequest, ids: readonly string[]) {
  let [explainedAt, explained] = [performance.now(), ''];
  const explain = async (url: string): Promise<void> => {
    const { resources, procedure } = await context.client.status();
    const [node] = resources.flatMap(({ id, role, nodes }) =>
      role === 'Starting' && ids.includes(resourceIdOf(id)) ? nodes : [],
    );
    if (node === undefined || procedure?.step.startsWith('rolling back') === true) return;
    const problem = (await survey(context, { name, url })).nodes.find((one) => one.node === node)?.checkProblem;
    const text = `Waiting for the health check on ${node}${problem === undefined ? '' : ` (${problem})`}. Press Ctrl-C to roll back.`;
    if (text !== explained) announce(context, (explained = text));
  };
  return async (): Promise<void> => {
    if (check === undefined || performance.now() - explainedAt < explainEveryMs) return;
    await explain(check).catch(ignoreRequestError);
    explainedAt = performance.now();
  };
}

async function warnAfterStart(
  context: Context,
  request: ServiceRequest,
  programs: readonly SurveyedProgram[],
  replicated: readonly string[] | undefined,
): Promise<void> {
  const { name, settings } = request;
  const surveys: (readonly ServiceSurvey[])[] = [];
  for (const { program, nodes } of programs) {
    const { skipped } = nodesToDisable(nodes);
    if (program.kind === 'unit' && skipped.length > 0)
      context.remark(
        `warning: ${program.value} is still enabled on ${skipped.join(', ')}: an earlier release would remove the link to its file`,
      );
    // Only a running service shows which files it writes.
    if (settings.isStateless) continue;
    const found = await survey(context, { ...targetOf(name, settings, program), isFull: true });
    warnOfLocalData(context, request, found.nodes, replicated);
    surveys.push(found.nodes);
  }
  noteUnknownData(context, request, surveys);
}

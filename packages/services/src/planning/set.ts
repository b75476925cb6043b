/** Plans the change of a service that has programs. Its procedure restores the previous settings if the service then fails. */
import { dataNodeOf, type ServiceParts } from '@systole/cib';
import { defined, indented } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { changesOf, describeEffects, planChange, stagesOf } from '../definition/change-plan.ts';
import { withKeptDataNode } from '../definition/data-choice.ts';
import { type Difference, describeDifference, differences } from '../definition/differences.ts';
import { declarationKeys } from '../definition/effects.ts';
import { type Definition, optionKeys, serviceOptions, withOptions } from '../definition/options.ts';
import { refuseDuplicates } from '../definition/preflight.ts';
import { allowingPublishedFiles, deferredChecks, filesToPublish } from '../definition/published-files.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { definitionOf } from '../definition/stored.ts';
import { planRollout } from '../keeper/plan-rollout.ts';
import { serviceNamed } from '../parts.ts';
import { summaryOf } from '../state/summary.ts';
import type { RolloutPlan } from '../steps/rollout-plan.ts';
import type { ServiceChange } from '../steps/steps.ts';
import { checkService } from './checks.ts';
import { type Expecting, expecting } from './expected.ts';
import { createFirstFiles, needNoObjection, replacing } from './first-files.ts';
import { type Effect, effectOfLoading, effectOfReconfiguration } from './interruptions.ts';
import { surveyNodes, withPostponedChecks } from './nodes.ts';
import { type ServicePlan, unchanged } from './plan.ts';
import { type ExistingService, needQuorum, type Planner, type Planning } from './planner.ts';
import { planProtection } from './volume-protection.ts';
import { type NewVolume, planGrowth, planNewVolume, planRepeatedVolume } from './volume-set.ts';

/** The change of the options that are not those of a volume. */
interface OptionsChange {
  readonly input: ServiceChange;
  readonly rollout: RolloutPlan | undefined;
  readonly expected: Expecting;
  readonly changes: readonly Difference[];
  /** Follows "The command will". */
  readonly summary: string;
  /** It is costly, and only a dry run shows it. */
  readonly effect: () => Effect;
}

export function* planSet(
  planner: Planner,
  request: ServiceRequest,
  { service, loaded }: ExistingService,
): Planning<ServicePlan> {
  const { name, storage, protection, grows } = request;
  if (storage !== undefined && service.volume === undefined) {
    const volume = yield* planNewVolume(planner, service, storage, protection);
    return yield* withNewVolume(planner, request, loaded.current, volume);
  }
  const parts = [
    storage && (yield* planRepeatedVolume(planner, service, storage)),
    protection && (yield* planProtection(planner, service, loaded.current, protection)),
    grows === true ? yield* planGrowth(planner, service) : undefined,
  ].filter((part) => part !== undefined);
  if (request.named.size > 0 || parts.length === 0) {
    const change = yield* planOptions(planner, request, service, loaded.current);
    const settings = parts.some(({ work }) => work) ? 'the other settings' : 'these settings; nothing to change';
    parts.push(
      change ? ofOptions(planner, service, change) : unchanged({ service: name }, `${name} already has ${settings}`),
    );
  }
  return inSequence(name, parts);
}

/** A volume cannot shrink again, and its protection is changed without a turn, so these are no steps of the procedure. All are checked first. */
export function inSequence(name: string, parts: readonly ServicePlan[]): ServicePlan {
  const [first, second] = parts.filter(({ work }) => work !== undefined);
  const facts = Object.fromEntries(parts.flatMap(({ preview }) => Object.entries(preview.facts)));
  return {
    action: 'unchanged',
    ...first,
    differences: parts.flatMap((part) => part.differences),
    steps: parts.flatMap(({ steps = [] }) => steps),
    preview: {
      facts: { service: name, ...facts, changed: first !== undefined },
      text: parts.map(({ preview }) => preview.text).join('\n'),
    },
    ...(second !== undefined && { hasMore: true }),
  };
}

/** Returns undefined if the service has these options. */
function* planOptions(
  planner: Planner,
  wanted: ServiceRequest,
  service: ServiceParts,
  current: Definition,
): Planning<OptionsChange | undefined> {
  const { cib, status, present } = planner;
  const { name } = wanted;
  if (wanted.named.size === 0) return undefined;
  needQuorum(planner, '"service set"');
  const { nodes: activeNodes } = summaryOf(service, status, present.now);
  const asked = withKeptDataNode(wanted, dataNodeOf(cib.configuration, name) ?? activeNodes[0], status);
  const { request, surveys: found } = yield* surveyNodes(planner, asked, current);
  const files = filesToPublish(request.definition, current);
  const source = files && status.node;
  const surveys = allowingPublishedFiles(found, request.definition, source);
  refuseDuplicates(cib.configuration, request.definition, service.ids);
  const planned = stagesOf(cib.configuration, request, surveys.programs);
  if (planned.final === cib.configuration) return undefined;
  const interim = withPostponedChecks(planner, planned.interim, name, surveys);
  const final =
    planned.final === planned.interim ? interim : withPostponedChecks(planner, planned.final, name, surveys);
  const stages = { interim, final };
  const after = { ...cib, configuration: stages.final };
  yield* checkService(planner, request, surveys, after, { activeNodes });
  const input = planChange(cib, present, request, surveys.programs, stages, planner.isForced);
  const created = files && (yield* createFirstFiles(planner, name, files));
  const rollout = created && {
    ...planRollout(cib, present, service, { kind: 'files', version: created.version, source }),
    ...(service.volume === undefined && deferredChecks(name, request.definition, surveys)),
  };
  if (created && rollout) needNoObjection(planner, created, rollout.planned);
  const copying = files?.read.length
    ? `\nIt first copies ${files.read.join(', ')} from ${source} to the other nodes${replacing(planner)}.`
    : '';
  const changes = changesOf(cib.configuration, stages.final, name);
  const effect = (): Effect => {
    const reconfiguration = effectOfReconfiguration(planner, after);
    if (reconfiguration.text !== '' || copying === '') return reconfiguration;
    const loading = effectOfLoading(planner, service);
    return { text: loading.text, steps: [...reconfiguration.steps, ...loading.steps] };
  };
  const summary = `change ${name}:${indented(changes.map(describeDifference))}${copying}${describeEffects(input)}`;
  return { input, rollout, expected: expecting(planner, request, stages.final), changes, summary, effect };
}

function ofOptions(planner: Planner, { name, ids }: ServiceParts, change: OptionsChange): ServicePlan {
  const { input, rollout, expected, changes, summary } = change;
  const { text, steps } = planner.isDryRun ? change.effect() : { text: '', steps: [] };
  const facts = { service: name, changed: true, changes };
  const claim = {
    kind: 'service-set',
    node: planner.status.node,
    command: planner.commandLine,
    input: { ...input, rollout, ...expected },
  };
  const report = {
    verb: 'changed',
    restored: '; it has its previous settings',
    touched: ids,
    facts,
    text: `${name} was changed.`,
    state: input.running === undefined ? 'facts' : 'service',
    ...defined({ rollout }),
  } as const;
  return {
    action: 'changed',
    differences: changes,
    preview: { facts, text: `The command would ${summary}${text}` },
    steps,
    announcement: `The command will ${summary}`,
    work: { type: 'procedure', claim, report },
  };
}

/** The options that the steps of a volume write. */
const storageKeys = [...declarationKeys, ...optionKeys.filter((key) => serviceOptions[key].isRecord)];

/** The other options are planned for the service as it will be with its volume, and are changed before the procedure's last step. */
function* withNewVolume(
  planner: Planner,
  request: ServiceRequest,
  current: Definition,
  { setup, after, steps, facts, text, closing }: NewVolume,
): Planning<ServicePlan> {
  const { name } = request;
  const [replicated, service] = [definitionOf(after.configuration, name), serviceNamed(after.configuration, name)];
  const rest = {
    ...request,
    definition: withOptions(request.definition, replicated, storageKeys),
    named: request.named.difference(new Set(storageKeys)),
  };
  const change = yield* planOptions({ ...planner, cib: after }, rest, service, replicated);
  if (change !== undefined && !planner.isUpgraded)
    throw refused(
      'until every node has been upgraded, one command cannot both add a volume and change other options; use two commands',
    );
  const { pin: _pin, ...next } = change?.input ?? {};
  const rollout = change?.rollout;
  const expected = change?.expected ?? expecting(planner, rest, after.configuration);
  const input = { ...setup, ...(change && { next, rollout }), ...expected };
  const claim = { kind: 'service-replicate', node: setup.source.node, command: planner.commandLine, input };
  const all = { service: name, ...facts, ...defined({ changes: change?.changes }) };
  const report = {
    verb: 'changed',
    restored: `; its data is in its directories on ${setup.source.node}`,
    touched: service.ids,
    facts: all,
    text,
    closing,
    ...(text === '' && { state: 'service' as const }),
    ...defined({ rollout }),
  };
  const summary = (verb: string): string =>
    `The command ${verb}:${indented(steps)}${change === undefined ? '' : `\nIt ${verb} then ${change.summary}`}`;
  const { storage, protection } = request;
  const disk = storage?.disks.map(({ node, path }) => (node === undefined ? path : `${node}=${path}`));
  const ofVolume = { data: storage?.directories, disk: disk?.length ? disk : undefined, 'data-from': storage?.source };
  return {
    action: 'changed',
    differences: [
      ...differences(current, { ...current, ...defined(ofVolume), ...protection }),
      ...(change?.changes ?? []),
    ],
    preview: { facts: all, text: summary('would') },
    announcement: summary('will'),
    work: { type: 'procedure', claim, report },
  };
}

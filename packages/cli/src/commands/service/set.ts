/** `systole service set`: checks the nodes, changes the named settings, and restores the previous ones if the service then fails. */
import { type Configuration, dataNodeOf } from '@systole/cib';
import { indented, SystoleError } from '@systole/kernel';
import { changesOf, describeEffects, planChange, stagesOf } from '@systole/services/definition/change-plan';
import { needNoLostChange, seenIn, settingsOf } from '@systole/services/definition/concurrent-edit';
import { withKeptDataNode } from '@systole/services/definition/data-choice';
import { describeDifference } from '@systole/services/definition/differences';
import { declarationKeys } from '@systole/services/definition/effects';
import { optionKeys, serviceOptions, withOptions } from '@systole/services/definition/options';
import { refuseDuplicates } from '@systole/services/definition/preflight';
import { allowingPublishedFiles, deferredChecks, filesToPublish } from '@systole/services/definition/published-files';
import { loadService } from '@systole/services/definition/stored';
import { planRollout } from '@systole/services/keeper/plan-rollout';
import { serviceNamed } from '@systole/services/parts';
import { present } from '../../host/time-zone.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { checkService } from './checks.ts';
import { describeLoading, describeReconfiguration } from './interruptions.ts';
import { describeService, serviceRow } from './list.ts';
import { surveyNodes } from './nodes.ts';
import { announcing, commandLine, inTurn, runService } from './procedure.ts';
import { announce, needFulfilled, needSuccess } from './report.ts';
import { type Change, readChange } from './request.ts';
import { createFirstFiles, needNoObjection, replacing, savedCopies } from './versions.ts';
import { protect } from './volume-protection.ts';
import { grow, type Outcome, replicate } from './volume-set.ts';

/** The options that the steps of a volume write. */
const storageKeys = [...declarationKeys, ...optionKeys.filter((key) => serviceOptions[key].isRecord)];

export async function set(context: Context, args: readonly string[]): Promise<void> {
  const { facts, text } = await changeService(context, readChange(args), commandLine('set', args));
  context.answer(facts, text);
}

/** @param command The command line for the history. */
export async function changeService(
  context: Context,
  { name, seen, requestFor, grows }: Change,
  command: string,
): Promise<Outcome> {
  const { configuration } = await context.client.cib();
  const existing = serviceNamed(configuration, name);
  const first = loadService(configuration, existing);
  const { storage, protection, named } = requestFor(first);
  const outcomes: Outcome[] = [];
  let expected = (seen ?? { definition: first.current }).definition;
  const requestIn = (live: Configuration) => {
    const service = serviceNamed(live, name);
    const loaded = loadService(live, service);
    const wanted = requestFor(loaded);
    const result = settingsOf({ ...wanted.definition, ...wanted.protection });
    needNoLostChange(name, expected && settingsOf(expected), settingsOf(loaded.current), result);
    return { service, loaded, wanted };
  };
  // The next step expects what this one has changed, but nothing that others have changed meanwhile.
  const changeVolume = async (change: () => Promise<Outcome>): Promise<void> => {
    requestIn((await context.client.cib()).configuration);
    const outcome = await change();
    outcomes.push(outcome);
    if (!outcome.facts.changed) return;
    const { definition = {} } = seenIn((await context.client.cib()).configuration, name);
    expected = withOptions(expected ?? {}, definition, storageKeys);
  };
  if (storage !== undefined)
    await inTurn(context, 'service-replicate', name, () =>
      changeVolume(() => replicate(context, name, [storage, protection], command)),
    );
  if (protection !== undefined && (storage === undefined || existing.volume !== undefined))
    await changeVolume(() => protect(context, name, protection));
  if (grows === true) outcomes.push(await grow(context, name));
  const hasChangedVolume = outcomes.some(({ facts }) => facts.changed);
  const report = outcomes.map(({ text }) => text).join('\n');
  if (named.size === 0)
    return {
      facts: { service: name, ...outcomes.at(-1)?.facts, changed: hasChangedVolume },
      text: report || `${name} already has these settings; nothing to change`,
    };
  if (hasChangedVolume) context.remark(report);
  return await inTurn(context, 'service-set', name, async (): Promise<Outcome> => {
    const cib = await liveCib(context);
    if (cib.header.hasQuorum !== true) throw new SystoleError('noQuorum', '"service set" requires quorum');
    const { service, loaded, wanted } = requestIn(cib.configuration);
    const status = await context.client.status();
    const { nodes: activeNodes } = serviceRow(service, status);
    const asked = withKeptDataNode(wanted, dataNodeOf(cib.configuration, name) ?? activeNodes[0], status);
    const { request, surveys: found } = await surveyNodes(context, asked, cib.configuration, loaded.current);
    const files = filesToPublish(request.definition, loaded.current);
    const source = files && status.node;
    const surveys = allowingPublishedFiles(found, request.definition, source);
    refuseDuplicates(cib.configuration, request.definition, service.ids);
    const stages = stagesOf(cib.configuration, request, surveys.programs);
    const after = { ...cib, configuration: stages.final };
    if (stages.final === cib.configuration)
      return {
        facts: { service: name, changed: hasChangedVolume },
        text: `${name} already has ${hasChangedVolume ? 'the other settings' : 'these settings; nothing to change'}`,
      };
    await checkService(context, request, surveys, [cib, after], { activeNodes });
    const input = planChange(cib, present(), request, surveys.programs, stages, context.options.isForced);
    const created = files && (await createFirstFiles(context, name, files));
    const rollout = created && {
      ...planRollout(cib, present(), service, { kind: 'files', version: created.version, source }),
      ...(service.volume === undefined && deferredChecks(name, request.definition, surveys)),
    };
    if (created && rollout) needNoObjection(context, created, rollout.planned);
    const copying = files?.read.length
      ? `\nIt first copies ${files.read.join(', ')} from ${source} to the other nodes${replacing(context)}.`
      : '';
    const changes = changesOf(cib.configuration, stages.final, name);
    const summary = `change ${name}:${indented(changes.map(describeDifference))}${copying}${describeEffects(input)}`;
    if (context.options.isDryRun) {
      const effect =
        describeReconfiguration(context, cib, after) || (copying && describeLoading(context, cib, status, service));
      return { facts: { service: name, changed: true, changes }, text: `The command would ${summary}${effect}` };
    }
    announce(context, `The command will ${summary}`);
    const claim = { kind: 'service-set', node: status.node, command, input: { ...input, rollout } };
    const progress = await runService(context, claim, {
      progress: announcing(context),
    });
    await needSuccess(context, name, progress, { verb: 'changed', restored: '; it has its previous settings' });
    for (const line of rollout === undefined ? [] : await savedCopies(context, rollout)) context.remark(line);
    await needFulfilled(context, service, { cib, status });
    const now = await context.client.status();
    const row = serviceRow(serviceNamed((await context.client.cib()).configuration, name), now);
    const restarted = Object.keys(progress.memory?.roll?.restarted ?? {});
    const state = input.running === undefined ? '' : ` ${describeService(row)}`;
    return { facts: { ...row, changed: true, changes, restarted }, text: `${name} was changed.${state}` };
  });
}

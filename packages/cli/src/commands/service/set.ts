/** `systole service set`: checks the nodes, changes the named settings, and restores the previous ones if the service then fails. */
import { dataNodeOf, diff } from '@systole/cib';
import { indented, SystoleError } from '@systole/kernel';
import { describeEffects, planChange, stagesOf } from '@systole/services/definition/change-plan';
import { withKeptDataNode } from '@systole/services/definition/data-choice';
import { refuseDuplicates } from '@systole/services/definition/preflight';
import { describeDifference, differences, readSettings } from '@systole/services/definition/settings';
import { serviceNamed } from '@systole/services/parts';
import { present } from '../../host/time-zone.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { checkService } from './checks.ts';
import { describeService, serviceRow } from './list.ts';
import { needDataNodes } from './local-data.ts';
import { surveyNodes } from './nodes.ts';
import { announcing, commandLine, inTurn, runService } from './procedure.ts';
import { announce, needFulfilled, needSuccess } from './report.ts';
import { readChange } from './request.ts';
import { protect } from './volume-protection.ts';
import { grow, type Outcome, replicate } from './volume-set.ts';

export async function set(context: Context, args: readonly string[]): Promise<void> {
  const [name, apply] = readChange(args);
  const { configuration } = await context.client.cib();
  const existing = serviceNamed(configuration, name);
  const { storage, grows, protection, named } = apply(readSettings(configuration, existing));
  const outcomes: Outcome[] = [];
  if (storage !== undefined)
    outcomes.push(
      await inTurn(context, 'service-replicate', name, (turn) =>
        replicate(context, turn, name, [storage, protection], args),
      ),
    );
  if (protection !== undefined && (storage === undefined || existing.volume !== undefined))
    outcomes.push(await protect(context, name, protection));
  if (grows === true) outcomes.push(await grow(context, name));
  const hasChangedVolume = outcomes.some(({ facts }) => facts.changed);
  const report = outcomes.map(({ text }) => text).join('\n');
  if (named.size === 0 && outcomes.length > 0)
    return context.answer({ service: name, ...outcomes.at(-1)?.facts, changed: hasChangedVolume }, report);
  if (hasChangedVolume) context.remark(report);
  await inTurn(context, 'service-set', name, async (turn) => {
    const cib = await liveCib(context);
    if (cib.header.hasQuorum !== true) throw new SystoleError('noQuorum', '"service set" requires quorum');
    const service = serviceNamed(cib.configuration, name);
    const current = readSettings(cib.configuration, service);
    const status = await context.client.status();
    const { nodes: activeNodes } = serviceRow(service, status);
    const asked = withKeptDataNode(apply(current), dataNodeOf(cib.configuration, name) ?? activeNodes[0], status);
    if (asked.named.has('dataNode')) await needDataNodes(context, name);
    const { request, surveys } = await surveyNodes(context, asked, cib.configuration, current);
    refuseDuplicates(cib.configuration, request, service.ids);
    const stages = stagesOf(cib.configuration, request, surveys.programs);
    const after = { ...cib, configuration: stages.final };
    if (diff(cib, after).edits.length === 0)
      return context.answer(
        { service: name, changed: hasChangedVolume },
        `${name} already has ${hasChangedVolume ? 'the other settings' : 'these settings; nothing to change'}`,
      );
    await checkService(context, request, surveys, [cib, after], { activeNodes });
    const input = planChange(cib, present(), request, surveys.programs, stages, context.options.isForced);
    const changes = differences(current, readSettings(stages.final, serviceNamed(stages.final, name)));
    const summary = `change ${name}:${indented(changes.map(describeDifference))}${describeEffects(input)}`;
    if (context.options.isDryRun)
      return context.answer({ service: name, changed: true, changes }, `The command would ${summary}`);
    announce(context, `The command will ${summary}`);
    const command = commandLine('set', args);
    const claim = { kind: 'service-set', node: status.node, command, input };
    const progress = await runService(context, turn, claim, {
      progress: announcing(context),
    });
    await needSuccess(context, name, progress, { verb: 'changed', restored: '; it has its previous settings' });
    await needFulfilled(context, service, { cib, status });
    const now = await context.client.status();
    const row = serviceRow(serviceNamed((await context.client.cib()).configuration, name), now);
    const restarted = Object.keys(progress.memory?.roll?.restarted ?? {});
    const state = input.running === undefined ? '' : ` ${describeService(row)}`;
    context.answer({ ...row, changed: true, changes, restarted }, `${name} was changed.${state}`);
  });
}

/** `systole service remove`: stops a service with its own timeouts, and only then deletes it. */
import { describeProcedure, resourceIdOf } from '@systole/cib';
import { defined, sh, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { progressOf } from '@systole/procedures/driven-record';
import { stepOrigin } from '@systole/procedures/driven/driver';
import { needNoDependents, planRemoval, withStopped } from '@systole/services/definition/removal';
import { programsOf } from '@systole/services/definition/programs';
import { definitionOf } from '@systole/services/definition/stored';
import { serviceNamed } from '@systole/services/parts';
import { kinds } from '@systole/services/steps/kinds';
import { removeService } from '@systole/services/steps/steps';
import { changeConfiguration, isAgreed, liveCib, serviceCommand } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { warnOfRiskyChange } from '../../shell/resilience.ts';
import { announcing, commandLine, inTurn, runService } from './procedure.ts';
import { needFulfilled, needSuccess } from './report.ts';
import { describeRelease, planRelease } from './volume-removal.ts';

export async function remove(context: Context, name: string): Promise<void> {
  const {
    configuration: current,
    status: { procedure },
  } = await context.client.cib();
  // The resources are deleted before a volume's data has been copied back.
  const isCopying = procedure?.kind === 'service-remove-volume' && progressOf(procedure)?.hasEnded !== true;
  if (isCopying && stepOrigin(procedure, kinds)?.service === name && !current.resources.some(({ id }) => id === name))
    throw new SystoleError(
      'refused',
      `${describeProcedure(procedure)} has not finished yet, and the cluster is continuing it; see: systole status`,
    );
  const named = serviceNamed(current, name);
  if (!context.options.isForced) needNoDependents(current, name);
  if (context.options.isDryRun) {
    if (named.volume !== undefined) await planRelease(context, current, named, await context.client.status());
    const edit = (draft: Draft): void => removeService(draft, named.ids);
    return void (await changeConfiguration(context, serviceCommand('remove', name), edit, named.tops));
  }
  if (context.terminal.isInteractive && !(await context.confirm(`Stop and delete ${named.ids.join(', ')}?`))) return;
  // Work on the disks cannot run beside the procedure of a node.
  const kind = named.volume === undefined ? 'service-remove' : 'service-remove-volume';
  await inTurn(context, kind, name, async () => {
    const [cib, status] = [await liveCib(context), await context.client.status()];
    const service = serviceNamed(cib.configuration, name);
    const { ids } = service;
    const volume = await planRelease(context, cib.configuration, service, status);
    const held = status.resources.find(
      ({ id, managed, nodes }) => ids.includes(resourceIdOf(id)) && !managed && nodes.length > 0,
    );
    if (held !== undefined)
      throw new SystoleError(
        'refused',
        `cannot stop ${held.id}, which is unmanaged, blocked or in maintenance; see systole status`,
      );
    const stopped = withStopped(cib, service);
    const isAsked = context.terminal.isInteractive && !context.options.isForced;
    if (isAsked && !(await isAgreed(context, cib, stopped, ids))) return;
    const rest = new Draft(cib.configuration);
    removeService(rest, ids);
    const configuration = rest.finish();
    if (configuration.resources.length > 0) await warnOfRiskyChange(context, cib, { ...cib, configuration });
    const input = planRemoval(cib, service, volume);
    const command = commandLine('remove', [name]);
    const claim = { kind, node: volume?.newest?.node ?? status.node, command, input };
    const progress = await runService(context, claim, volume && { progress: announcing(context) });
    await needSuccess(context, name, progress, { verb: 'removed' });
    for (const remark of rest.remarks) context.remark(remark);
    const units = programsOf(definitionOf(cib.configuration, name)).filter((program) => program.kind === 'unit');
    for (const { value } of units)
      context.remark(
        `note: ${value} stays disabled if "service add" disabled it; to run it outside the cluster: ${sh`systemctl enable --now ${value}`}`,
      );
    const data = volume && (await describeRelease(context, volume));
    await needFulfilled(context, service, { cib, status }).catch((error: unknown) => {
      if (data !== undefined) context.remark(data);
      throw error;
    });
    context.answer(
      { service: name, removed: ids, ...defined({ data }) },
      `${name} was stopped and removed.${data === undefined ? '' : `\n${data}`}`,
    );
  });
}

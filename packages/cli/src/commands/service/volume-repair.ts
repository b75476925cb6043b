/** `systole service promote`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatMinute } from '@systole/api/resource-rows';
import { soleCopySince } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { startupOf } from '@systole/services/definition/change-plan';
import { needVolume, serviceNamed } from '@systole/services/parts';
import { describeService } from '@systole/services/state/summary';
import { copyStates, pairOf, promotionObstacle } from '@systole/services/volume/copies';
import { recordSoleCopy } from '@systole/services/volume/definition';
import { changeConfiguration, liveCib, serviceCommand } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { announce } from './command.ts';
import { serviceRow } from './list.ts';

export async function promote(context: Context, name: string, node: string): Promise<void> {
  const [{ configuration }, status] = [await liveCib(context), await context.client.status()];
  const service = serviceNamed(configuration, name);
  const volume = needVolume(service);
  const [own, other] = pairOf(name, copyStates(configuration, volume, status), node);
  if (own.isPrimary)
    return context.answer(
      { service: name, changed: false },
      `${node} is already the primary of ${name}; nothing to change`,
    );
  const obstacle = promotionObstacle(name, own, other);
  if (obstacle !== undefined) throw refused(`cannot promote the copy on ${node}: ${obstacle}`);
  if (volume.strict === true)
    throw refused(
      `the volume of ${name} is strict, so it does not run with one copy. To allow that, run ${sh`systole service set ${name} --no-strict`}, and repeat this command if ${name} does not start`,
    );
  const since = other.isSole ? soleCopySince(configuration, volume) : undefined;
  const loss =
    `Everything that ${name} has written on ${other.node} since ${node} was last in sync${since === undefined ? '' : `, at ${formatMinute(since)},`} will be lost permanently` +
    `${other.isSole ? '' : ', if there is any'}. When ${other.node} returns, its copy is overwritten with the one on ${node}.`;
  if (context.options.isDryRun)
    return context.answer(
      { service: name, changed: true, loss },
      `The command would promote the copy on ${node}. ${loss}`,
    );
  if (!(await context.confirm(`${loss}\nPromote the copy on ${node}?`))) return;
  if (context.options.isForced) context.remark(`warning: ${loss}`);
  // The other node may have returned while the question was open.
  const later = promotionObstacle(
    name,
    ...pairOf(name, copyStates((await liveCib(context)).configuration, volume, await context.client.status()), node),
  );
  if (later !== undefined) throw refused(`cannot promote the copy on ${node}: ${later}`);
  await changeConfiguration(
    context.withOptions({ ...context.options, isForced: true }),
    serviceCommand('promote', name, node),
    (draft) => recordSoleCopy(draft, volume, node, 'forced'),
  );
  announce(context, `Starting ${name} on ${node} …`);
  for (const end = performance.now() + startupOf(configuration, name).timeoutMs; ; await sleep(500)) {
    const report = await context.client.status();
    const row = serviceRow(service, report);
    const isStopped = report.resources.some(
      ({ id, flags }) => service.servers.includes(id) && flags.includes('disabled'),
    );
    if (row.nodes.includes(node) || isStopped)
      return context.answer(
        { ...row, changed: true, loss },
        isStopped ? `${name} is stopped, and will start on ${node}.` : describeService(row),
      );
    if (performance.now() > end)
      throw new SystoleError('timedOut', `${name} has not started on ${node} yet; see: systole status`);
  }
}

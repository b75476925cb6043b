/** `systole service promote`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatMinute } from '@systole/api/resource-rows';
import {
  type Cib,
  copyRecordOf,
  declaredSoleCopy,
  recordOfSoleCopy,
  soleCopyConstraint,
  soleCopyOf,
  type Volume,
  volumeRecordKey,
} from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { startupOf } from '@systole/services/definition/change-plan';
import { needVolume, serviceNamed } from '@systole/services/parts';
import { describeService } from '@systole/services/state/summary';
import { copyStates, pairOf, promotionObstacle } from '@systole/services/volume/copies';
import { changeConfiguration, liveCib, serviceCommand } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { announce } from './command.ts';
import { serviceRow } from './list.ts';

/** @throws SystoleError `conflict` if the record is no longer the one in `seen`. */
async function forceCopy(context: Context, seen: Cib, name: string, volume: Volume, node: string): Promise<void> {
  const sole = declaredSoleCopy(node, 'forced');
  // Only for feature set 16, whose daemons have no route for the records.
  if (seen.status.copies === undefined) {
    const value = soleCopyConstraint(volume.name, volume.clone, sole);
    const forced = context.withOptions({ ...context.options, isForced: true });
    await changeConfiguration(forced, serviceCommand('promote', name, node), (draft) =>
      draft.update({ kind: 'constraint', id: value.id, value }),
    );
    return;
  }
  const resource = volumeRecordKey(volume.name);
  const replace = { expected: copyRecordOf(seen, resource), record: recordOfSoleCopy(sole) };
  if ((await context.client.accessCopies({ resource, replace })).hasConflict === true)
    throw new SystoleError('conflict', `the copies of ${name} have changed, so nothing was done; see: systole status`);
}

export async function promote(context: Context, name: string, node: string): Promise<void> {
  const [cib, status] = [await liveCib(context), await context.client.status()];
  const { configuration } = cib;
  const service = serviceNamed(configuration, name);
  const volume = needVolume(service);
  const [own, other] = pairOf(name, copyStates(cib, volume, status), node);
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
  const since = other.isSole ? soleCopyOf(cib, volume)?.since : undefined;
  const loss =
    `Everything that ${name} has written on ${other.node} since ${node} was last in sync${since === undefined ? '' : `, at ${formatMinute(since * 1000)},`} will be lost permanently` +
    `${other.isSole ? '' : ', if there is any'}. When ${other.node} returns, its copy is overwritten with the one on ${node}.`;
  if (context.options.isDryRun)
    return context.answer(
      { service: name, changed: true, loss },
      `The command would promote the copy on ${node}. ${loss}`,
    );
  if (!(await context.confirm(`${loss}\nPromote the copy on ${node}?`))) return;
  if (context.options.isForced) context.remark(`warning: ${loss}`);
  // The other node may have returned while the question was open.
  const seen = await liveCib(context);
  const later = promotionObstacle(name, ...pairOf(name, copyStates(seen, volume, await context.client.status()), node));
  if (later !== undefined) throw refused(`cannot promote the copy on ${node}: ${later}`);
  await forceCopy(context, seen, name, volume, node);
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

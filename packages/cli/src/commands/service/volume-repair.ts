/** `systole service replace-disk`, `replace-node` and `promote`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatMinute } from '@systole/api/resource-rows';
import { clusterOption, soleCopySince } from '@systole/cib';
import { indented, sh, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { startupOf } from '@systole/services/definition/change-plan';
import { programsOf, targetOf } from '@systole/services/definition/programs';
import { needVolume, serviceNamed } from '@systole/services/parts';
import type { CopyReplacement } from '@systole/services/steps/volume-replacement';
import { copyStates, pairOf, promotionObstacle } from '@systole/services/volume/copies';
import { recordSoleCopy } from '@systole/services/volume/definition';
import {
  planReplacement,
  replacedCopy,
  type Replacement,
  replacementNodes,
  replacementObjections,
} from '@systole/services/volume/replacement';
import { changeConfiguration, liveCib, serviceCommand } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { survey } from '../../shell/survey.ts';
import { fencingProblem } from './checks.ts';
import { describeService, serviceRow } from './list.ts';
import { announcing, commandLine, inTurn, runService } from './procedure.ts';
import { announce, needSuccess } from './report.ts';
import { warnOfMountPoints } from './volume-removal.ts';
import { readDevice } from './volume-request.ts';
import { needEsp, needNoProblems } from './volume-setup.ts';
import { firewallProblems, newCopyId, newSuffix, surveyStorage } from './volume-survey.ts';

export async function replaceCopy(
  context: Context,
  verb: string,
  args: readonly string[],
  given: Replacement,
): Promise<void> {
  const request = { ...given, device: readDevice(given.device) };
  await inTurn(context, 'service-replace-copy', request.name, async () => {
    const { input, steps } = await prepare(context, request);
    const facts = { service: request.name, changed: true, node: request.to, disk: input.copy.disk };
    if (context.options.isDryRun) return context.answer(facts, `The command would:${indented(steps)}`);
    announce(context, `The command will:${indented(steps)}`);
    await run(context, commandLine(verb, args), input);
    context.answer(
      facts,
      `${request.name} now has its second copy on ${request.device} of ${request.to}. It can fail over when that has been synchronized; see: systole status`,
    );
  });
}

async function run(context: Context, command: string, input: CopyReplacement): Promise<void> {
  const claim = { kind: 'service-replace-copy', node: input.keeper, command, input };
  const progress = await runService(context, claim, { progress: announcing(context) });
  await needSuccess(context, input.volume.name, progress, { verb: 'changed' });
}

async function prepare(context: Context, request: Replacement) {
  const [cib, status] = [await liveCib(context), await context.client.status()];
  const replaced = replacedCopy(cib.configuration, status, request);
  const { name, from, to, device, volume, definition, old, keeper, isInService } = replaced;
  const found = await surveyStorage(context, name, { directories: volume.directories, disks: [device] }, [
    to,
    keeper.node,
  ]);
  const programs = await Promise.all(
    (isInService ? [] : programsOf(definition)).map(async (program) => {
      const { nodes } = await survey(context, { ...targetOf(name, definition, program), isFull: true });
      return {
        program,
        nodes: nodes.flatMap(({ installation, ...rest }) =>
          installation && rest.node === to ? { ...rest, installation } : [],
        ),
      };
    }),
  );
  const facts = { ...replaced, found, programs };
  const isNewNode = to !== from;
  const fencing = await fencingProblem(
    context,
    isNewNode && clusterOption(cib.configuration, 'fencing-enabled') ? [to] : [],
  );
  const { problems, risks } = replacementObjections(facts, fencing);
  const pair = [keeper, replacementNodes(facts).target];
  const blocked = isNewNode ? await firewallProblems(context, name, volume.port, pair, [to]) : [];
  needNoProblems(context, `replace the copy on ${from}`, problems, [...risks, ...blocked]);
  if (isNewNode && volume.encrypt === true) await needEsp(context, `replace the copy on ${from}`, volume, pair);
  if (isNewNode && !old.isOnline) warnOfMountPoints(context, from);
  const isRunning = serviceRow(serviceNamed(cib.configuration, name), status).nodes.length > 0;
  return planReplacement(cib, facts, { id: newCopyId(), suffix: newSuffix(), isRunning });
}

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

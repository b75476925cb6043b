/** `systole service replace-disk`, `replace-node` and `promote`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { clusterOption, diff } from '@systole/cib';
import { indented, sh, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { byText } from '@systole/services/by-text';
import { startupOf } from '@systole/services/definition/change-plan';
import { withoutReplicatedFiles } from '@systole/services/definition/replicated-files';
import { readSettings, targetOf, unitsOf } from '@systole/services/definition/settings';
import { outsideCopies } from '@systole/services/definition/unit-installation';
import { serviceNamed } from '@systole/services/parts';
import type { CopyReplacement } from '@systole/services/steps/volume-replacement';
import { capacityProblems, copyProblems, describeData, hasData, ownerProblems } from '@systole/services/volume/checks';
import { copyStates, pairOf, promotionObstacle, replacementObstacle } from '@systole/services/volume/copies';
import { pinId, recordSoleCopy, withCopies, withPin } from '@systole/services/volume/definition';
import { changeConfiguration, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { needDrivenProcedures } from '../../shell/driven.ts';
import { fencingProblem } from './checks.ts';
import { describeService, serviceRow } from './list.ts';
import { survey } from './nodes.ts';
import { announcing, commandLine, inTurn, runService, type Turn } from './procedure.ts';
import { announce, needSuccess } from './report.ts';
import { warnOfMountPoints } from './volume-removal.ts';
import { readDevice } from './volume-request.ts';
import { needVolume } from './volume-set.ts';
import { needNoProblems, shownSteps } from './volume-setup.ts';
import { firewallProblems, newCopy, newSuffix, surveyStorage } from './volume-survey.ts';

interface Replacement {
  readonly name: string;
  readonly from: string;
  readonly to: string;
  readonly device: string;
}

export async function replaceCopy(
  context: Context,
  verb: string,
  args: readonly string[],
  given: Replacement,
): Promise<void> {
  const request = { ...given, device: readDevice(given.device) };
  await needDrivenProcedures(context);
  await inTurn(context, 'service-replace-copy', async (turn) => {
    const { input, steps } = await planReplacement(context, request);
    const facts = { service: request.name, changed: true, node: request.to, disk: input.copy.disk };
    if (context.options.isDryRun) return context.answer(facts, `The command would:${indented(steps)}`);
    announce(context, `The command will:${indented(steps)}`);
    await run(context, turn, commandLine(verb, args, (await context.client.cib()).configuration), input);
    context.answer(
      facts,
      `${request.name} now has its second copy on ${request.device} of ${request.to}. It can fail over when that has been synchronized; see: systole status`,
    );
  });
}

async function run(context: Context, turn: Turn, command: string, input: CopyReplacement): Promise<void> {
  const claim = { kind: 'service-replace-copy', node: input.keeper, command, input };
  const progress = await runService(context, turn, claim, { progress: announcing(context, shownSteps) });
  await needSuccess(context, input.volume.name, progress, { verb: 'changed' });
}

async function planReplacement(context: Context, { name, from, to, device }: Replacement) {
  const [cib, status] = [await liveCib(context), await context.client.status()];
  const { configuration } = cib;
  const service = serviceNamed(configuration, name);
  const [before, settings] = [needVolume(service), readSettings(configuration, service)];
  const [old, keeper] = pairOf(name, copyStates(configuration, before, status), from);
  const what = `replace the copy on ${from}`;
  if (to === keeper.node) throw refused(`${to} already has the other copy`);
  const row = status.nodes.find((one) => one.name === to && one.kind === 'member');
  if (row === undefined) throw refused(`${to} is not a member of the cluster; see: systole cluster add --help`);
  needNoProblems(context, what, [replacementObstacle(name, old, keeper) ?? []].flat(), []);

  const found = await surveyStorage(context, name, { directories: before.directories, disks: [device] }, [
    to,
    keeper.node,
  ]);
  const target = found.find(({ node }) => node === to);
  const primary = found.find(({ node }) => node === (old.isPrimary ? from : keeper.node));
  if (target === undefined || primary === undefined) throw refused(`cannot inspect the data on ${from}; try again`);
  const isNewNode = to !== from;
  const [disk] = target.storage.disks;
  // On the primary, the directories are mounted from the volume, and the cluster runs the programs.
  const isInService = old.isPrimary && !isNewNode;
  const programs = await Promise.all(
    (isInService ? [] : settings.programs).map(async (program) => {
      const question = targetOf(name, settings, program);
      const { nodes } = await survey(context, { ...question, isFull: true });
      const own = nodes.flatMap(({ installation, ...rest }) =>
        installation && rest.node === to ? { ...rest, installation } : [],
      );
      return {
        problems: byText(own, ({ installation }) => withoutReplicatedFiles(installation, before.directories).problems),
        outside: outsideCopies(question, own),
      };
    }),
  );
  const deviceBytes = Math.max(...found.map(({ storage }) => storage.attached?.[before.minor]?.deviceBytes ?? 0));
  const isTaken =
    isNewNode && (target.storage.minors.includes(before.minor) || target.listeningPorts.includes(before.port));
  const inspected = isInService ? { ...target, storage: { ...target.storage, directories: [] } } : target;
  const fencing =
    isNewNode && clusterOption(configuration, 'fencing-enabled') ? await fencingProblem(context, [to]) : undefined;
  const problems = byText([inspected], (one) => [
    ...copyProblems(one, disk),
    ...capacityProblems(disk, before.sizeMib, deviceBytes),
    ...(isTaken ? [`/dev/drbd${before.minor} or TCP port ${before.port} is in use`] : []),
    ...(fencing === undefined ? [] : [fencing.text]),
  ]);
  const isCompose = settings.programs.some(({ kind }) => kind === 'compose');
  needNoProblems(context, what, problems, [
    ...programs.flatMap((one) => one.problems),
    ...(isCompose ? [] : ownerProblems(primary, target)),
    ...(isNewNode ? await firewallProblems(context, name, before.port, [keeper, target], [to]) : []),
  ]);

  if (isNewNode && !old.isOnline) warnOfMountPoints(context, from);
  const copy = newCopy(target, disk);
  const volume = { ...before, copies: before.copies.map((one) => (one.node === from ? copy : one)) };
  const [suffix, startup] = [newSuffix(), startupOf(configuration, name)];
  const input: CopyReplacement = {
    volume,
    copy,
    keeper: keeper.node,
    suffix,
    units: unitsOf(settings),
    ...(isNewNode && old.isOnline && { former: from }),
    parents: primary.storage.directories.flatMap(({ parents }) => parents),
    outside: programs.flatMap(({ outside }) => outside).map((one) => ({ ...one, unused: [] })),
    hasMountPoints: isInService || (!isNewNode && target.storage.directories.every(({ isPrepared }) => isPrepared)),
    pin: {
      id: pinId(volume),
      change: diff(cib, { ...cib, configuration: withPin(configuration, volume, keeper.node) }),
    },
    change: diff(cib, { ...cib, configuration: withCopies(configuration, volume) }),
    ...(old.isPrimary && serviceRow(service, status).nodes.length > 0 && { startup }),
    timeoutMs: startup.timeoutMs,
  };
  const steps = [
    ...(old.isPrimary ? [`move ${name} to ${keeper.node}`] : []),
    ...(hasData(inspected)
      ? [`keep the data on ${to} (${describeData(target)}) in directories with the suffix ${suffix}`]
      : []),
    `stop using ${old.disk} on ${from}, without erasing it`,
    `copy the volume from ${keeper.node} to ${device} on ${to}`,
  ];
  return { input, steps };
}

export async function promote(context: Context, name: string, node: string): Promise<void> {
  await needDrivenProcedures(context);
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
  const loss =
    `Everything that ${name} has written on ${other.node} since ${node} was last in sync will be lost permanently` +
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
    sh`service promote ${name} ${node}`,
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

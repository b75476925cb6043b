/** `systole service set --data` and `--grow`: gives an existing service a replicated volume, and enlarges it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cib, dataNodeOf, resourceIdOf, type Volume, type VolumeProtection } from '@systole/cib';
import { defined, formatBytes, indented, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { byText } from '@systole/services/by-text';
import { startupOf } from '@systole/services/definition/change-plan';
import { needSameDataNode } from '@systole/services/definition/data-choice';
import type { Difference } from '@systole/services/definition/differences';
import { assign } from '@systole/services/definition/draft-edits';
import { withOptions } from '@systole/services/definition/options';
import type { StorageRequest } from '@systole/services/definition/request';
import { definitionOf } from '@systole/services/definition/stored';
import { needVolume, serviceNamed } from '@systole/services/parts';
import { mib, sizeOf } from '@systole/services/volume/checks';
import { withVolume } from '@systole/services/volume/definition';
import { describeVolume, onDataNodes, setupOf } from '@systole/services/volume/plan';
import { present } from '../../host/time-zone.ts';
import { changeConfiguration, liveCib, serviceCommand } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { checkService } from './checks.ts';
import { describeService, serviceRow } from './list.ts';
import { surveyNodes } from './nodes.ts';
import { announcing, runService } from './procedure.ts';
import { announce, needFulfilled, needSuccess } from './report.ts';
import { needNoProblems, needSameVolume, planVolume } from './volume-setup.ts';
import { attachedDisks } from './volume-survey.ts';

const growTimeoutMs = 120_000;

export interface Outcome {
  /** The answer with `--json`. */
  readonly facts: {
    readonly changed: boolean;
    readonly changes?: readonly Difference[];
    readonly [field: string]: unknown;
  };
  readonly text: string;
}

export async function replicate(
  context: Context,
  name: string,
  [asked, protection]: readonly [StorageRequest, VolumeProtection | undefined],
  command: string,
): Promise<Outcome> {
  const cib = await liveCib(context);
  const { configuration } = cib;
  const service = serviceNamed(configuration, name);
  const home = dataNodeOf(configuration, name);
  if (asked.source !== undefined) needSameDataNode(name, home, asked.source);
  const storage = { ...asked, ...defined({ source: home }) };
  if (service.volume !== undefined) {
    await needSameVolume(context, service.volume, storage);
    return { facts: { changed: false }, text: `${name} already has this volume; nothing to change` };
  }
  if (service.isCloned)
    throw refused(`${name} runs on several nodes at the same time, but only one node can mount a volume`);
  const current = definitionOf(configuration, name);
  const { request, surveys } = await surveyNodes(
    context,
    { name, definition: withOptions(current, {}, ['data-from']), named: new Set(), ...defined({ protection }) },
    configuration,
    current,
  );
  const status = await context.client.status();
  const rows = status.resources.filter(({ id }) => service.ids.includes(resourceIdOf(id)));
  if (rows.some(({ managed }) => !managed))
    throw refused(`${name} is unmanaged, blocked or in maintenance; see systole status`);
  const activeNodes = [...new Set(rows.flatMap(({ nodes }) => nodes))];
  const plan = await planVolume(context, configuration, [request, storage], surveys, activeNodes);
  const after = { ...cib, configuration: withVolume(configuration, plan.volume, plan.source.node) };
  await checkService(context, { ...request, storage }, onDataNodes(surveys, plan.volume), [cib, after], {
    activeNodes,
  });
  const facts = { changed: true, source: plan.source.node, nodes: plan.volume.copies.map(({ node }) => node) };
  if (context.options.isDryRun) return { facts, text: `The command would:${indented(plan.steps)}` };
  announce(context, `The command will:${indented(plan.steps)}`);
  const isStarted = !rows.every(({ flags }) => flags.includes('disabled'));
  const input = setupOf(cib, configuration, plan, [], { startup: startupOf(configuration, name), isStarted });
  const claim = {
    kind: 'service-replicate',
    node: plan.source.node,
    command,
    input,
  };
  const progress = await runService(context, claim, { progress: announcing(context) });
  await needSuccess(context, name, progress, {
    verb: 'changed',
    restored: `; its data is in its directories on ${plan.source.node}`,
  });
  await needFulfilled(context, service, { cib, status });
  const row = serviceRow(serviceNamed((await context.client.cib()).configuration, name), await context.client.status());
  return { facts, text: `${isStarted ? describeService(row) : `${name} stays stopped.`}\n${describeVolume(plan)}` };
}

/** The agent reports the size of the mounted file system. */
const hasGrown = (cib: Cib, { primitive }: Volume, sizeMib: number): boolean =>
  stateOf(cib, present()).nodes.some(({ attributes }) => Number(attributes.get(`volume-size-${primitive}`)) >= sizeMib);

export async function grow(context: Context, name: string): Promise<Outcome> {
  const volume = needVolume(serviceNamed((await context.client.cib()).configuration, name));
  const { copies, primitive } = volume;
  const nodes = copies.map(({ node }) => node);
  const disks = await attachedDisks(context, volume, nodes);
  const problems = byText(disks, ({ disk }) => (disk ? [] : ['its disk is not attached; see: systole status']));
  needNoProblems(context, `grow the volume of ${name}`, problems, []);
  const sizeMib = sizeOf(disks.map(({ disk }) => disk));
  const [from, to] = [volume.sizeMib, sizeMib].map((size) => formatBytes(size * mib));
  if (sizeMib <= volume.sizeMib) {
    const sizes = byText(disks, ({ disk }) => [`${disk?.path} has ${formatBytes(disk?.bytes ?? 0)}`]);
    return {
      facts: { changed: false },
      text: `The volume of ${name} already fills the smaller disk. To grow it, enlarge the disks on both nodes first:${indented(sizes)}`,
    };
  }
  const facts = { changed: true, sizeMib };
  if (context.options.isDryRun)
    return { facts, text: `The command would grow the volume of ${name} from ${from} to ${to}.` };
  await changeConfiguration(
    context,
    serviceCommand('set', name, '--grow'),
    (draft) => assign(draft, primitive, 'parameters', 'size', String(sizeMib)),
    [volume.clone, primitive],
  );
  announce(context, `Growing the volume from ${from} to ${to} …`);
  for (
    const end = performance.now() + growTimeoutMs;
    !hasGrown(await context.client.cib(), volume, sizeMib);
    await sleep(500)
  )
    if (performance.now() > end)
      throw new SystoleError(
        'timedOut',
        `the volume of ${name} has not grown yet. It does so as soon as it is mounted and both copies are in sync; see: systole status`,
      );
  return { facts, text: `The volume of ${name} has grown to ${to}.` };
}

/** Plans `service set --data` and `--grow`, which give an existing service a replicated volume, and enlarge it. */
import { type Cib, dataNodeOf, resourceIdOf, type ServiceParts, type VolumeProtection } from '@systole/cib';
import { defined, formatBytes, indented } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { byText } from '../by-text.ts';
import { startupOf } from '../definition/change-plan.ts';
import { needSameDataNode } from '../definition/data-choice.ts';
import { withOptions } from '../definition/options.ts';
import type { StorageRequest } from '../definition/request.ts';
import { definitionOf } from '../definition/stored.ts';
import { needVolume } from '../parts.ts';
import type { VolumeSetup } from '../steps/volume-setup.ts';
import { mib, sizeOf } from '../volume/checks.ts';
import { withVolume } from '../volume/definition.ts';
import { describeVolume, onDataNodes, setupOf } from '../volume/plan.ts';
import { checkService } from './checks.ts';
import { surveyNodes } from './nodes.ts';
import { type Answer, type ServicePlan, unchanged } from './plan.ts';
import type { Planner, Planning } from './planner.ts';
import { needNoProblems, needSameVolume, planVolume } from './volume-setup.ts';
import { attachedDisks } from './volume-survey.ts';

/** `text` is empty unless the service stays stopped. */
export interface NewVolume extends Answer {
  readonly setup: VolumeSetup;
  /** The CIB with the volume. */
  readonly after: Cib;
  readonly steps: readonly string[];
  readonly closing: string;
}

function withSource({ cib }: Planner, name: string, asked: StorageRequest): StorageRequest {
  const home = dataNodeOf(cib.configuration, name);
  if (asked.source !== undefined) needSameDataNode(name, home, asked.source);
  return { ...asked, ...defined({ source: home }) };
}

export function* planRepeatedVolume(
  planner: Planner,
  service: ServiceParts,
  asked: StorageRequest,
): Planning<ServicePlan> {
  yield* needSameVolume(planner, needVolume(service), withSource(planner, service.name, asked));
  return unchanged({}, `${service.name} already has this volume; nothing to change`);
}

export function* planNewVolume(
  planner: Planner,
  service: ServiceParts,
  asked: StorageRequest,
  protection: VolumeProtection | undefined,
): Planning<NewVolume> {
  const { cib, status } = planner;
  const [{ configuration }, { name }] = [cib, service];
  const storage = withSource(planner, name, asked);
  if (service.isCloned)
    throw refused(`${name} runs on several nodes at the same time, but only one node can mount a volume`);
  const current = definitionOf(configuration, name);
  const { request, surveys } = yield* surveyNodes(
    planner,
    { name, definition: withOptions(current, {}, ['data-from']), named: new Set(), ...defined({ protection }) },
    current,
  );
  const rows = status.resources.filter(({ id }) => service.ids.includes(resourceIdOf(id)));
  if (rows.some(({ managed }) => !managed))
    throw refused(`${name} is unmanaged, blocked or in maintenance; see systole status`);
  const activeNodes = [...new Set(rows.flatMap(({ nodes }) => nodes))];
  const plan = yield* planVolume(planner, request, storage, surveys, activeNodes);
  const after = { ...cib, configuration: withVolume(configuration, plan.volume) };
  yield* checkService(planner, { ...request, storage }, onDataNodes(surveys, plan.volume), after, { activeNodes });
  const isStarted = !rows.every(({ flags }) => flags.includes('disabled'));
  return {
    setup: setupOf(cib, configuration, plan, [], { startup: startupOf(configuration, name), isStarted }),
    after,
    steps: plan.steps,
    facts: { changed: true, source: plan.source.node, nodes: plan.volume.copies.map(({ node }) => node) },
    text: isStarted ? '' : `${name} stays stopped.`,
    closing: describeVolume(plan),
  };
}

export function* planGrowth(planner: Planner, service: ServiceParts): Planning<ServicePlan> {
  const [{ name }, volume] = [service, needVolume(service)];
  const nodes = volume.copies.map(({ node }) => node);
  const disks = yield* attachedDisks(planner, volume, nodes);
  const problems = byText(disks, ({ disk }) => (disk ? [] : ['its disk is not attached; see: systole status']));
  needNoProblems(planner, `grow the volume of ${name}`, problems, []);
  const sizeMib = sizeOf(disks.map(({ disk }) => disk));
  if (sizeMib <= volume.sizeMib) {
    const sizes = byText(disks, ({ disk }) => [`${disk?.path} has ${formatBytes(disk?.bytes ?? 0)}`]);
    return unchanged(
      {},
      `The volume of ${name} already fills the smaller disk. To grow it, enlarge the disks on both nodes first:${indented(sizes)}`,
    );
  }
  const [from, to] = [volume.sizeMib, sizeMib].map((size) => formatBytes(size * mib));
  return {
    action: 'changed',
    differences: [],
    preview: {
      facts: { changed: true, sizeMib },
      text: `The command would grow the volume of ${name} from ${from} to ${to}.`,
    },
    announcement: `Growing the volume from ${from} to ${to} …`,
    work: { type: 'grow', volume, sizeMib },
  };
}

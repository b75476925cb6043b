/** The warnings about the weak points that an operation would create. The shell prints them, and the console previews them. */
import type { Loss, ResiliencePreview, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import {
  allPrimitives,
  type Cib,
  type Configuration,
  membersOf,
  type Resource,
  servicesOfConfiguration,
} from '@systole/cib';
import { counted } from '@systole/kernel';

const lossesMax = 3;

interface Risks {
  readonly warnings: readonly string[];
  /** A working service would move to a node where it cannot start. */
  readonly outage?: { readonly text: string; readonly fix: string };
  /** What could not be checked. */
  readonly note?: string;
}

/** Without `status`, resources keep their IDs and no outage is found. */
export function risksOf(preview: ResiliencePreview, status: StatusReport | undefined): Risks {
  const { lowered, weakPoints = [], standbyProblems = [], unchecked = [] } = preview;
  const names = namesIn(status ?? { resources: [] });
  const hasStandbys = (resource: string): boolean =>
    status?.services?.some(
      ({ resources, instances }) => resources.includes(resource) && instances.some(({ role }) => role !== undefined),
    ) === true;
  const moves = standbyProblems.map(({ kind, resource, node, text, fix }) => ({
    text: `${names.serviceOf(resource)} would ${hasStandbys(resource) ? 'run on' : 'move to'} ${node}, but ${text}`,
    fix,
    interrupts: kind === 'command' ? resource : undefined,
  }));
  // A move of a service that is already impaired may be its recovery, and a clone keeps its other instances.
  const working = (status?.services ?? []).filter(({ state, isCloned }) => state === 'healthy' && !isCloned);
  const outage = [...moves, ...weakPoints].find(({ interrupts = '' }) =>
    working.some(({ name, resources }) => [name, ...resources].includes(interrupts)),
  );
  const weakened = [...lowered.slice(0, lossesMax).map(describeLoss), ...weakPoints.map(({ text }) => text)];
  const note = `the effect on failover was not checked in time for ${counted(unchecked.length, 'node')}; afterwards, run: systole resilience`;
  return {
    warnings: [...moves.map(({ text }) => text), ...weakened.map((text) => `after this, ${text}`)],
    ...(outage !== undefined && { outage }),
    ...(unchecked.length > 0 && { note }),
  };
}

function describeLoss({ kind, name, isSurvived, problems: [problem] }: Loss): string {
  const lost = kind === 'link' ? `link ${name}` : kind === 'arbiter' ? `the ${name}` : name;
  const risk = isSurvived
    ? `${lost} would have no backup; without it,`
    : `the cluster would not survive the loss of ${lost}:`;
  return `${risk} ${problem?.text ?? ''}`;
}

/** Whether a change touches quorum policy, fencing, or where and whether resources are recovered. */
export function affectsResilience(before: Cib, after: Cib): boolean {
  // A transient standby changes only the status.
  if (before.status !== after.status) return true;
  // Starting or stopping a resource matters only if a service may need it.
  const hasNeeds = servicesOfConfiguration(before.configuration).some(({ needs }) =>
    needs.some((one) => one.isSetting),
  );
  const ignored = hasNeeds ? [] : ['target-role'];
  const relevant = ({
    nodes,
    constraints,
    options,
    fencingLevels,
    resources,
    resourceDefaults,
  }: Configuration): string =>
    JSON.stringify([
      nodes,
      constraints,
      options,
      fencingLevels,
      resourceDefaults,
      allPrimitives(resources).filter(({ agent, utilization }) => agent?.class === 'stonith' || utilization.length > 0),
      resources.flatMap((resource) => metaSettings(resource, ignored)),
    ]);
  return relevant(before.configuration) !== relevant(after.configuration);
}

const metaSettings = (resource: Resource, ignored: readonly string[]): readonly string[] => [
  ...resource.meta
    .flatMap(({ pairs }) => pairs)
    .filter(({ name = '' }) => !ignored.includes(name))
    .map(({ name, value }) => `${resource.id} ${name}=${value}`),
  ...membersOf(resource).flatMap((member) => metaSettings(member, ignored)),
];

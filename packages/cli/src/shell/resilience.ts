/** Asks the daemon what the cluster would survive, now or after a planned operation. */
import type { Loss, Resilience, ResiliencePreviewRequest } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import {
  allPrimitives,
  type Cib,
  type Configuration,
  diff,
  membersOf,
  type Resource,
  servicesOfConfiguration,
} from '@systole/cib';
import { counted, printable, SystoleError } from '@systole/kernel';
import { refuseBrokenPromotion } from './broken-replicas.ts';
import type { Context } from './context.ts';
import { ignoreRequestError } from './failure.ts';

const warningsMax = 3;

/**
 * The analysis is advisory, and must not make a command fail: the user may
 * read only part of the configuration. If the daemon is unavailable, the command's own request reports that.
 */
const ifOffered = <T>(answer: Promise<T>): Promise<T | undefined> => answer.catch(ignoreRequestError);

/** Does not wait for the analysis of a large cluster. */
export const knownResilience = (context: Context): Promise<Resilience | undefined> =>
  ifOffered(context.client.getResilience({ wait: false }));

/** Whether a change touches quorum policy, fencing, or where and whether resources are recovered. */
function affectsResilience(before: Cib, after: Cib): boolean {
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

/**
 * Prints a warning for each weak point that the operation creates, unless this command has printed it already.
 *
 * @param refusesOutages Throw `refused` instead if a working service would move to a node where it cannot start.
 */
export async function warnOfLowerResilience(
  context: Context,
  planned: ResiliencePreviewRequest,
  refusesOutages = false,
): Promise<void> {
  const {
    lowered = [],
    weakPoints = [],
    standbyProblems = [],
    unchecked = [],
  } = (await ifOffered(context.client.previewResilience(planned))) ?? {};
  const warnings = [...lowered.slice(0, warningsMax).map(describeLoss), ...weakPoints.map(({ text }) => text)];
  const hasMoves = standbyProblems.length > 0 || weakPoints.some(({ interrupts }) => interrupts !== undefined);
  const status = hasMoves ? await ifOffered(context.client.status()) : undefined;
  const names = namesIn(status ?? { resources: [] });
  const moves = standbyProblems.map(({ kind, resource, node, text, fix }) => ({
    text: `${names.serviceOf(resource)} would move to ${node}, but ${text}`,
    fix,
    interrupts: kind === 'command' ? resource : undefined,
  }));
  // A move of a service that is already impaired may be its recovery, and a clone keeps its other instances.
  const working = (status?.services ?? []).filter(({ state, isCloned }) => state === 'healthy' && !isCloned);
  const outage = [...moves, ...weakPoints].find(({ interrupts = '' }) =>
    working.some(({ name, resources }) => [name, ...resources].includes(interrupts)),
  );
  if (refusesOutages && outage !== undefined)
    throw new SystoleError(
      'refused',
      printable(`${outage.text}; nothing was changed. To continue, ${outage.fix}, or use --force`),
    );
  const lines = [
    ...moves.map(({ text }) => `warning: ${text}`),
    ...warnings.map((text) => `warning: after this, ${text}`),
  ];
  if (unchecked.length > 0)
    lines.push(
      `note: the effect on failover was not checked in time for ${counted(unchecked.length, 'node')}; afterwards, run: systole resilience`,
    );
  for (const line of lines) if (!context.remarks.includes(line)) context.remark(printable(line));
}

/** The weak points that draining a node creates, such as a service that leaves its data behind. Lost redundancy is not among them. */
export async function drainWarnings(context: Context, stoppedNode: string): Promise<readonly string[]> {
  const { weakPoints = [] } = (await ifOffered(context.client.previewResilience({ stoppedNode }))) ?? {};
  return weakPoints.map(({ text }) => `after this, ${text}`);
}

function describeLoss({ kind, name, isSurvived, problems: [problem] }: Loss): string {
  const lost = kind === 'link' ? `link ${name}` : kind === 'arbiter' ? `the ${name}` : name;
  const risk = isSurvived
    ? `${lost} would have no backup; without it,`
    : `the cluster would not survive the loss of ${lost}:`;
  return `${risk} ${problem?.text ?? ''}`;
}

/** A change that needs confirmation is checked before the question, and not again when it is committed. */
const previewed = new WeakSet<Cib>();

/** The same for a change of the live configuration. @throws SystoleError `refused` if it would promote a broken replica, or move a service to where it cannot start. */
export async function warnOfRiskyChange(context: Context, before: Cib, after: Cib): Promise<void> {
  if (context.copy !== undefined || previewed.has(after)) return;
  previewed.add(after);
  await refuseBrokenPromotion(context, before, after);
  // A transient standby changes only the status.
  if (before.status !== after.status || affectsResilience(before, after))
    await warnOfLowerResilience(
      context,
      { change: diff(before, after) },
      !context.options.isForced && !context.options.isDryRun,
    );
}

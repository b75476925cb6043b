/** What speaks against a new or changed service, from the surveys of its nodes and from the configuration. */
import { slowStop, stopLimit, stopLimitNote } from '@systole/admission/lint/stop-limit';
import type { FencingMeans, StatusReport } from '@systole/api';
import { clusterOption, type Configuration } from '@systole/cib';
import { formatDiagnostic } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '../parts.ts';
import { comparisonWarnings } from './comparison-warnings.ts';
import { unsharedData } from './data-mounts.ts';
import { durationMs } from './effects.ts';
import { fastFailoverWarnings } from './fast-failover.ts';
import { preflight, type Surveys } from './preflight.ts';
import { programKeys } from './programs.ts';
import { allowingReplicatedFiles } from './replicated-files.ts';
import type { ServiceRequest } from './request.ts';
import { repeatingTimers } from './timers.ts';

export type FencingProblem = FencingMeans['problem'];

/** A service that is being changed. */
export interface Existing {
  readonly activeNodes: readonly string[];
}

export interface Objections {
  /** They prevent the command, unless it is forced. */
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

export const surveyedNodes = ({ programs }: Surveys): readonly string[] =>
  (programs[0]?.nodes ?? []).map(({ node }) => node);

/** A change does not make a service depend on fencing any more than it did. */
const startsToNeedFencing = (
  { definition }: ServiceRequest,
  surveys: Surveys,
  existing: Existing | undefined,
): boolean =>
  existing === undefined &&
  !definition.stateless &&
  [surveyedNodes(surveys), surveys.unchecked, surveys.postponed ?? []].flat().length > 1;

/** The nodes about whose fencing `objectionsTo` must be told. */
export const nodesToFence = (
  request: ServiceRequest,
  surveys: Surveys,
  before: Configuration,
  existing?: Existing,
): readonly string[] =>
  startsToNeedFencing(request, surveys, existing) && clusterOption(before, 'fencing-enabled')
    ? surveyedNodes(surveys)
    : [];

/** @throws SystoleError `refused` in maintenance mode. */
export function objectionsTo(
  request: ServiceRequest,
  surveys: Surveys,
  [before, after]: readonly [Configuration, Configuration],
  fencing: FencingProblem,
  existing?: Existing,
): Objections {
  const { name, definition, named } = request;
  if (clusterOption(before, 'maintenance-mode'))
    throw refused('the cluster is in maintenance mode, and starts nothing; run: systole maintenance off');
  const { volume } = serviceNamed(after, name);
  // The first copy of a new volume is on the node that has the data.
  const source = request.storage && volume?.copies[0]?.node;
  const holders = source === undefined ? (existing?.activeNodes ?? []) : [source];
  const expected = allowingReplicatedFiles(surveys, volume?.directories ?? [], holders);
  const found = preflight(definition, expected, existing?.activeNodes);
  const problems = [
    ...surveys.unchecked,
    ...found.problems,
    ...unsharedData(request, surveys.programs),
    ...repeatingTimers(request, surveys.programs),
  ];
  const warnings = [
    ...(surveys.postponed ?? []).map((node) => `${node} is offline, and will be checked when it returns`),
    ...found.warnings,
    ...fastFailoverWarnings(request, after),
  ];
  if (fencing !== undefined) {
    const stateless =
      definition.ip === undefined ? '' : 'If a second copy of the service does no harm, add --stateless.\n    → ';
    problems.push(
      `a service that runs on one node at a time needs fencing, but ${fencing.text}.\n    → ${stateless}${fencing.fix}`,
    );
  }
  if (startsToNeedFencing(request, surveys, existing) && !clusterOption(before, 'fencing-enabled'))
    warnings.push(`fencing is disabled, so ${name} can run twice if a node hangs or is cut off`);
  if (programKeys.some((key) => named.has(key)) && definition['standby-files'] === undefined)
    warnings.push(...surveys.programs.flatMap((one) => comparisonWarnings(name, one)));
  return { problems, warnings };
}

/**
 * An explicit `--stop-timeout` is evidence that the service needs that long. A unit's timeout is usually systemd's default, and the
 * limit belongs to the cluster, so only the first service that exceeds it gets a note.
 */
export function stopLimitRemark(
  { name, definition }: ServiceRequest,
  configuration: Configuration,
  status: Pick<StatusReport, 'selfFencing' | 'quorum'>,
): string | undefined {
  const limit = definition.stateless ? undefined : stopLimit(configuration, status);
  if (limit === undefined) return undefined;
  const slow = slowStop(name, durationMs(definition['stop-timeout']) ?? 0, 'may take', limit);
  if (slow !== undefined) return formatDiagnostic(slow);
  const { tops } = serviceNamed(configuration, name);
  if (stopLimitNote(configuration, limit, (id) => !tops.includes(id)) !== undefined) return undefined;
  const note = stopLimitNote(configuration, limit, (id) => id === name);
  return note && `note: ${note}`;
}

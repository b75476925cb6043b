/** How the units of a new or changed service are installed: their aliases, and the copies that the cluster takes over. */
import type { ServiceSurveyRequest } from '@systole/api';
import { allPrimitives, type Configuration } from '@systole/cib';
import { ownUnit } from '@systole/diagnostics/findings/service-units';
import { indented, SystoleError } from '@systole/kernel';
import { byText } from '../by-text.ts';
import { labelOf, type OutsideCopies } from '../steps/copies-outside.ts';
import type { SurveyedNode } from './preflight.ts';

/**
 * The real name if `unit` is an alias on any node. An alias may exist only while its unit is enabled, so a new resource cannot use it.
 * One that a resource already uses is not resolved, so that the command finds that resource instead of adding a second one.
 */
export function aliasedUnit(
  unit: string,
  nodes: readonly SurveyedNode[],
  { resources }: Configuration,
): string | undefined {
  if (allPrimitives(resources).some(({ agent }) => agent !== undefined && ownUnit(agent) === unit)) return undefined;
  const [id, ...others] = new Set(
    nodes.map(({ installation }) => installation.unitId ?? unit).filter((one) => one !== unit),
  );
  if (others.length === 0) return id;
  const meanings = byText(nodes, ({ installation }) => [installation.unitId ?? unit]);
  throw new SystoleError(
    'refused',
    `${unit} is an alias of different units; specify one with --unit:${indented(meanings)}`,
  );
}

/** Nothing is known about the copies of a command. */
export function outsideCopies(target: ServiceSurveyRequest, nodes: readonly SurveyedNode[]): readonly OutsideCopies[] {
  if (target.command !== undefined) return [];
  const isUnit = target.unit !== undefined;
  const where = (holds: (found: SurveyedNode['installation']) => boolean): readonly string[] =>
    nodes.filter(({ installation }) => holds(installation)).map(({ node }) => node);
  const copies = {
    target,
    running: where(({ isRunning }) => isRunning),
    enabled: isUnit ? where(({ isSetUp }) => isSetUp) : [],
    unused: where(({ isRunning, isSetUp }) => !isRunning && (isUnit || !isSetUp)),
    problems: [...new Set(nodes.flatMap(({ installation }) => installation.problems))],
  };
  return [copies];
}

/**
 * The nodes on which everything that is running runs, and may have its data. `home` is the node of an existing service.
 *
 * @throws SystoleError `refused` if there is none, unless the command is forced.
 */
export function nodesWithData(
  name: string,
  outside: readonly OutsideCopies[],
  isForced: boolean,
  home?: string,
): readonly string[] {
  const places = [
    ...(home === undefined ? [] : [{ label: name, running: [home] }]),
    ...outside
      .filter(({ running }) => running.length > 0)
      .map((one) => ({ label: labelOf(one), running: one.running })),
  ];
  const all = [...new Set(places.flatMap(({ running }) => running))];
  const common = all.filter((node) => places.every(({ running }) => running.includes(node)));
  if (common.length > 0 || all.length === 0) return common;
  if (isForced) return all;
  const lines = places.map(({ label, running }) => `${label} is running on ${running.join(', ')}`);
  throw new SystoleError(
    'refused',
    `${name} runs on one node at a time, so one of its programs would start without its data:${indented(lines)}\n` +
      'Move the data to one node and start them there, or use --force.',
  );
}

/** What a command does to the copies outside the cluster, for its announcement. */
export function describeOutside(outside: readonly OutsideCopies[]): {
  readonly disable: readonly string[];
  readonly stop: readonly string[];
} {
  const each = (key: 'running' | 'enabled', describe: (label: string, nodes: string) => string): readonly string[] =>
    outside.filter((one) => one[key].length > 0).map((one) => describe(labelOf(one), one[key].join(', ')));
  return {
    disable: each('enabled', (unit, nodes) => `disable ${unit} on ${nodes}, so that it does not start at boot`),
    stop: each('running', (unit, nodes) => `stop ${unit} on ${nodes}, so that the cluster can start it`),
  };
}

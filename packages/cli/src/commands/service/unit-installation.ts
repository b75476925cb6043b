/** The parts of `service add` that depend on how a unit is installed: resolving an alias, and disabling the unit. */
import { allPrimitives, type Configuration } from '@systole/cib';
import { ownUnit } from '@systole/diagnostics/findings/service-units';
import { sh, SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';
import { order, survey } from './nodes.ts';
import { byText, type SurveyedNode } from './preflight.ts';
import { indented } from './report.ts';
import type { NewService } from './request.ts';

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

/** The nodes on which the unit is enabled. Earlier releases would uninstall a linked unit, so they are `skipped`. */
export function nodesToDisable(nodes: readonly SurveyedNode[]): {
  readonly enabled: readonly string[];
  readonly skipped: readonly string[];
} {
  const isLinked = nodes.some(({ installation }) => installation.isLinked === true);
  const { safe = [], unsafe = [] } = Object.groupBy(
    nodes.filter(({ installation }) => installation.isSetUp),
    ({ installation }) => (isLinked && installation.unitId === undefined ? 'unsafe' : 'safe'),
  );
  return { enabled: safe.map(({ node }) => node), skipped: unsafe.map(({ node }) => node) };
}

/** The problems that the nodes did not have `before`. */
export const newProblems = (
  before: readonly SurveyedNode[],
  after: readonly { readonly node: string; readonly installation?: SurveyedNode['installation'] }[],
): readonly string[] =>
  byText(after, ({ node, installation }) => {
    const known = before.find((one) => one.node === node)?.installation.problems ?? [];
    return (installation?.problems ?? []).filter((problem) => !known.includes(problem));
  });

/** @throws SystoleError if the service could no longer start on a node. */
export async function disableUnit(
  context: Context,
  { target }: NewService,
  nodes: readonly SurveyedNode[],
  timeoutMs: number,
): Promise<void> {
  const { name, unit } = target;
  if (unit === undefined) return;
  const { enabled, skipped } = nodesToDisable(nodes);
  const old =
    skipped.length === 0 ? [] : [`on ${skipped.join(', ')}: an earlier release would remove the link to its file`];
  for (const problem of [...old, ...(await order(context, target, 'disable', enabled, timeoutMs))])
    context.remark(`warning: ${unit} is still enabled ${problem}`);
  if (enabled.length === 0) return;
  const problems = newProblems(nodes, (await survey(context, { ...target, isFull: true })).nodes);
  if (problems.length > 0)
    throw new SystoleError(
      'failed',
      `${name} was added, but cannot be restarted or moved since ${unit} was disabled:${indented(problems)}\n` +
        `Install the unit file again without enabling it (systemctl link FILE), and run ${sh`systole resource cleanup ${name}`}.`,
    );
}

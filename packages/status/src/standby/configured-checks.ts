/** Determines which standby checks a member has to run. */
import {
  checkSettings,
  type Cib,
  INFINITY,
  isTemporary,
  metaAttribute,
  policyInput,
  resourceIdOf,
  standbyMeta,
} from '@systole/cib';
import { mayRun, nodeState } from '@systole/crm';
import type { Present } from '@systole/diagnostics/decision/plan';
import {
  type ClusterState,
  type Instance,
  isHotStandby,
  isPrimitive,
  readClusterState,
  readConstraints,
  topOf,
} from '@systole/pe';

export interface ConfiguredCheck {
  readonly resource: string;
  readonly primitives: readonly string[];
  /** On this node. A resource whose state is uncertain counts as running. */
  readonly isRunning: boolean;
  readonly command?: string;
  /** A hot standby is never stopped on a standby, so its command runs beside the instance. */
  readonly isHotStandby?: boolean;
  readonly paths?: readonly string[];
  readonly excluded?: readonly string[];
}

export const hasStandbyChecks = ({ configuration }: Cib): boolean =>
  checkSettings(configuration, standbyMeta).length > 0;

/** One check for each meta attribute, however many members or instances inherit it. */
export function checksOn(node: string, cib: Cib, present: Present): readonly ConfiguredCheck[] {
  if (!hasStandbyChecks(cib)) return [];
  // Operation histories are most of the policy engine's work, and say nothing about where a resource is allowed.
  const nodes = cib.status.nodes.map((one) => ({ ...one, history: [] }));
  const state = readClusterState(policyInput({ ...cib, status: { ...cib.status, nodes } }, true), present);
  const isEligible = eligibilityOn(node, state);
  const running = new Set(
    nodeState(cib, node)
      ?.history.filter(mayRun)
      .map(({ id }) => resourceIdOf(id)),
  );
  return standbyMeta.flatMap((name) => {
    const checked = state.instances.filter(
      (one) => isPrimitive(one) && (one.meta.get(name) ?? '').trim() !== '' && isEligible(one),
    );
    return [...Map.groupBy(checked, (one) => ownerOf(one, name).configId)].map(([resource, instances]) => {
      const primitives = [...new Set(instances.map(({ configId }) => configId))];
      const meta = instances[0]?.meta ?? new Map<string, string>();
      return {
        resource,
        primitives,
        isRunning: primitives.some((id) => running.has(id)),
        ...(name === 'standby-check'
          ? { command: meta.get(name) ?? '', isHotStandby: instances.some(isInHotStandby) }
          : {
              paths: metaAttribute(meta, name) ?? [],
              excluded: instances.flatMap((one) => metaAttribute(one.meta, 'standby-files-exclude') ?? []),
            }),
      };
    });
  });
}

const isInHotStandby = (instance: Instance): boolean => isHotStandby(topOf(instance, true));

/** The outermost resource with the same value. */
const ownerOf = (instance: Instance, name: string): Instance =>
  instance.parent !== undefined && instance.parent.meta.get(name) === instance.meta.get(name)
    ? ownerOf(instance.parent, name)
    : instance;

/** Whether the constraints allow a resource on the node. Standby and the bans of a move are temporary, and do not count. */
function eligibilityOn(node: string, state: ClusterState): (instance: Instance) => boolean {
  const { locations, colocations } = readConstraints(state);
  const scores = Map.groupBy(
    locations
      .filter(({ role, constraintId }) => role === undefined && !isTemporary(constraintId))
      .flatMap((rule) => rule.scores.filter((one) => one.node.name === node).map(({ score }) => ({ rule, score }))),
    ({ rule }) => topOf(rule.resource, true),
  );
  const primaries = Map.groupBy(
    colocations.filter(
      ({ score, nodeAttribute, dependentRole }) =>
        score >= INFINITY && nodeAttribute === '#uname' && dependentRole !== 'Promoted',
    ),
    ({ dependent }) => topOf(dependent, true),
  );
  const isAllowed = (top: Instance, visited: Set<Instance>): boolean => {
    if (visited.has(top)) return true;
    visited.add(top);
    const own = (scores.get(top) ?? []).map(({ score }) => score);
    return (
      own.every((score) => score > -INFINITY) &&
      (state.options.isSymmetric || own.length > 0) &&
      (primaries.get(top) ?? []).every(({ primary }) => isAllowed(topOf(primary, true), visited))
    );
  };
  // A primitive inside a bundle has its files in the container.
  const isInContainer = (instance: Instance): boolean =>
    topOf(instance, true).kind === 'bundle' && topOf(instance, false).kind === 'clone';
  return (instance) => !isInContainer(instance) && isAllowed(topOf(instance, true), new Set());
}

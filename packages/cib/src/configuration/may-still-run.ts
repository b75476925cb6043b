/** Tells whether an offline member may still be running resources. Removing or replacing it would start them twice. */
import { sh } from '@systole/kernel';
import type { AttributeSet } from '../model/attributes.ts';
import { parseBoolean } from '../model/boolean.ts';
import type { Cib } from '../model/cib.ts';
import type { Configuration } from '../model/configuration.ts';
import { resourcesWithin } from '../model/resources.ts';
import type { NodeState } from '../model/status.ts';
import { resourceIdOf } from '../model/instance-name.ts';
import { clusterOption } from '../options/read.ts';

/** The resources that an offline member left running when its daemon was stopped gracefully. */
export function leftRunning({ inCluster, expected, history }: NodeState): readonly string[] {
  if (inCluster === 'true' || expected !== 'down') return [];
  return [...new Set(history.filter(({ operations }) => operations.length > 0).map(({ id }) => resourceIdOf(id)))];
}

export function mayStillRun(
  { configuration, status }: Cib,
  node: string,
): { readonly text: string; readonly advice: string } | undefined {
  const state = status.nodes.find(({ id, name = id }) => name === node);
  if (state?.inCluster === 'true') return undefined;
  const confirm = sh`power it off and run: systole node clearstate ${node}`;
  // A state that says nothing about the membership comes from disk, and marks a node that left resources running.
  const isMarked = state !== undefined && state.inCluster === undefined;
  const left = state === undefined ? [] : leftRunning(state);
  if (isMarked || left.length > 0) {
    const resources = left.join(', ') || 'resources';
    return {
      text: `${node} may still be running ${resources}, because its daemon was stopped in maintenance or with unmanaged resources`,
      advice: `start its daemon and end the maintenance, or ${confirm}`,
    };
  }
  const isConfigured = configuration.nodes.some(({ name }) => name === node);
  const isUnseen = state === undefined && isConfigured && clusterOption(configuration, 'startup-fencing');
  if (!isUnseen && state?.expected !== 'member') return undefined;
  // Without fencing, the resources of a lost node have been started elsewhere anyway, unless they are unmanaged.
  if (!clusterOption(configuration, 'fencing-enabled'))
    return state !== undefined && mayLeaveServices(configuration)
      ? {
          text: `${node} was lost, and may still be running resources that are unmanaged or in maintenance`,
          advice: confirm,
        }
      : undefined;
  return {
    text: `${node} is unclean and must be fenced before it can be removed or replaced`,
    advice: `if it cannot be fenced, ${confirm}`,
  };
}

/**
 * Whether a daemon that shuts down may leave resources running, because something is in maintenance or unmanaged. Rules
 * are assumed to apply.
 */
export function mayLeaveServices({ options, nodes, resourceDefaults, resources }: Configuration): boolean {
  const hasValue = (sets: readonly AttributeSet[], name: string, wanted: boolean): boolean =>
    sets.some(({ pairs }) =>
      pairs.some(({ name: one, value }) => one === name && (parseBoolean(value ?? '') === true) === wanted),
    );
  const isHandsOff = (meta: readonly AttributeSet[]): boolean =>
    hasValue(meta, 'maintenance', true) || hasValue(meta, 'is-managed', false);
  return (
    hasValue(options, 'maintenance-mode', true) ||
    nodes.some(({ attributes }) => hasValue(attributes, 'maintenance', true)) ||
    isHandsOff(resourceDefaults) ||
    resources.flatMap(resourcesWithin).some(({ meta }) => isHandsOff(meta))
  );
}

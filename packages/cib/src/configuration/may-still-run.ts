/** Tells whether an offline member may still be running resources. Removing or replacing it would start them twice. */
import { sh } from '@systole/kernel';
import type { Cib } from '../model/cib.ts';
import { resourceIdOf } from '../model/instance-name.ts';
import { clusterOption } from '../options/read.ts';

export function mayStillRun(
  { configuration, status }: Cib,
  node: string,
): { readonly text: string; readonly advice: string } | undefined {
  const state = status.nodes.find(({ id, name = id }) => name === node);
  if (state?.inCluster === 'true') return undefined;
  const confirm = sh`power it off and run: systole node clearstate ${node}`;
  // A state that says nothing about the membership comes from disk, and marks a node that left resources running.
  const isMarked = state !== undefined && state.inCluster === undefined;
  const left = state?.expected === 'down' ? state.history.filter(({ operations }) => operations.length > 0) : [];
  if (isMarked || left.length > 0) {
    const resources = [...new Set(left.map(({ id }) => resourceIdOf(id)))].join(', ') || 'resources';
    return {
      text: `${node} may still be running ${resources}, because its daemon was stopped in maintenance or with unmanaged resources`,
      advice: `start its daemon and end the maintenance, or ${confirm}`,
    };
  }
  const isConfigured = configuration.nodes.some(({ name }) => name === node);
  const isUnseen = state === undefined && isConfigured && clusterOption(configuration, 'startup-fencing');
  if (!(isUnseen || state?.expected === 'member') || !clusterOption(configuration, 'fencing-enabled')) return undefined;
  return {
    text: `${node} is unclean and must be fenced before it can be removed or replaced`,
    advice: `if it cannot be fenced, ${confirm}`,
  };
}

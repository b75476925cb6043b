/** Edits that change node attributes and cluster-wide maintenance mode. */
import type { Draft } from '../draft.ts';
import { defaultSetIds } from '../items.ts';
import { withValue } from '../values.ts';
import { nodeItem } from './find.ts';

export function setNodeAttribute(
  draft: Draft,
  nodes: readonly string[],
  name: 'standby' | 'maintenance',
  value: string | undefined,
): void {
  for (const node of nodes) draft.update(withValue(nodeItem(draft, node), 'attributes', name, value));
}

/** Turns cluster-wide maintenance mode on or off. */
export function setMaintenance(draft: Draft, isOn: boolean): void {
  const id = defaultSetIds.options;
  draft.add({ kind: 'options', id, value: { id, pairs: [{ name: 'maintenance-mode', value: String(isOn) }] } });
}

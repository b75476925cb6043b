/** The logs that this node has last read for a procedure. They are kept for its command, because the CIB must not contain them. */
import type { ResourceLogs } from '@systole/api';
import type { Backend } from './backend.ts';

/** A command reads them within seconds of its procedure's end. */
const resourcesMax = 32;

const byNode = new WeakMap<Backend['node'], Map<string, ResourceLogs['logs']>>();

export function keepProcedureLogs(node: Backend['node'], resource: string, logs: ResourceLogs['logs']): void {
  const kept = byNode.getOrInsertComputed(node, () => new Map());
  kept.delete(resource);
  kept.set(resource, logs);
  for (const oldest of [...kept.keys()].slice(0, -resourcesMax)) kept.delete(oldest);
}

export const procedureLogs = (node: Backend['node'], resource: string): ResourceLogs['logs'] =>
  byNode.get(node)?.get(resource) ?? [];

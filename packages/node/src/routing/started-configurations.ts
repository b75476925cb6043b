/**
 * Records the configuration with which each resource was started, on this node and on the remote nodes that it holds,
 * and the last operation requested. The Pacemaker-compatible programs need both to answer an agent that is stopping a
 * changed or deleted resource.
 */
import { type Configuration, resourceIdOf } from '@systole/cib';
import type { CrmEffect } from '@systole/crm';

export interface StartedConfiguration {
  readonly configuration: Configuration;
  /** Whether the last operation requested was a demote or a stop. */
  readonly isStopping: boolean;
}

const starts: ReadonlySet<string> = new Set(['start', 'migrate_from', 'reload', 'reload-agent']);

/** Strips the instance number, which agents see but the history omits for anonymous clones. */
const keyOf = (node: string, resource: string): string => `${node} ${resourceIdOf(resource)}`;

export class StartedConfigurations {
  readonly #known = new Map<string, StartedConfiguration>();

  of(node: string, resource: string): StartedConfiguration | undefined {
    return this.#known.get(keyOf(node, resource));
  }

  /** Call with each effect of the controller and the configuration at that moment. */
  see(effect: CrmEffect, self: string, current: Configuration): void {
    const [node, order] = effect.type === 'relay' ? [effect.node, effect.order] : [self, effect];
    if (order.type === 'forget') {
      if (this.of(node, order.resource)?.isStopping === true) this.#known.delete(keyOf(node, order.resource));
      return;
    }
    if (order.type !== 'execute' || order.operation === 'notify') return;
    const { resource, operation, intervalMs } = order;
    const before = this.of(node, resource);
    // Skip probes, most of which find nothing. An adopted resource is recorded at its first recurring monitor.
    if (before === undefined && operation === 'monitor' && intervalMs === 0) return;
    this.#known.set(keyOf(node, resource), {
      configuration: before === undefined || starts.has(operation) ? current : before.configuration,
      isStopping: operation === 'stop' || operation === 'demote',
    });
  }
}

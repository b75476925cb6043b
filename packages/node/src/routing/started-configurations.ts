/**
 * Remembers the configuration that each resource was started with, on this node and on the remote nodes that it holds, and the
 * operation that was ordered last. The helper programs need both to answer an agent that stops a changed or deleted resource.
 */
import type { Configuration } from '@systole/cib';
import type { CrmEffect } from '@systole/crm';

export interface StartedConfiguration {
  readonly configuration: Configuration;
  /** The last order for it was a demotion or a stop. */
  readonly isStopping: boolean;
}

const starts: ReadonlySet<string> = new Set(['start', 'migrate_from', 'reload', 'reload-agent']);

/** An agent knows its instance with a number, which the history omits for anonymous clones. */
const keyOf = (node: string, resource: string): string => `${node} ${resource.replace(/:\d+$/, '')}`;

export class StartedConfigurations {
  readonly #known = new Map<string, StartedConfiguration>();

  of(node: string, resource: string): StartedConfiguration | undefined {
    return this.#known.get(keyOf(node, resource));
  }

  /** Called with each effect of the controller, and the configuration at that moment. */
  see(effect: CrmEffect, self: string, current: Configuration): void {
    const [node, order] = effect.type === 'relay' ? [effect.node, effect.order] : [self, effect];
    if (order.type === 'forget') {
      if (this.of(node, order.resource)?.isStopping === true) this.#known.delete(keyOf(node, order.resource));
      return;
    }
    if (order.type !== 'execute' || order.operation === 'notify') return;
    const { resource, operation, intervalMs } = order;
    const before = this.of(node, resource);
    // Most probes find nothing. A resource that is taken over is noted with its first monitor.
    if (before === undefined && operation === 'monitor' && intervalMs === 0) return;
    this.#known.set(keyOf(node, resource), {
      configuration: before === undefined || starts.has(operation) ? current : before.configuration,
      isStopping: operation === 'stop' || operation === 'demote',
    });
  }
}

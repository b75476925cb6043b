/** Accessors for the transition actions that the controller executes. */
import type { AgentName } from '@systole/cib';
import type { TransitionAction } from '@systole/pe';

/**
 * The name of an action's resource in the history and towards its agent. All instances of an anonymous clone use the
 * configured name, since there is one per node and its number may vary; unique instances keep their number. With a
 * number in an anonymous clone's name, a failure counted on one instance would be cleared on another, endlessly.
 */
export const historyName = ({ key, operation, resource }: TransitionAction): string => {
  if (resource !== undefined) return resource;
  const head = /^(.*)_(\d+)$/.exec(key)?.[1] ?? key;
  return head.endsWith(`_${operation}`) ? head.slice(0, -operation.length - 1) : head;
};

/** Parses the action's `class:provider:type`. */
export function agentName({ agent }: TransitionAction): AgentName | undefined {
  const parts = agent?.split(':') ?? [];
  const [agentClass, second, third] = parts;
  if (agentClass === undefined || second === undefined) return undefined;
  return third === undefined
    ? { class: agentClass, type: second }
    : { class: agentClass, provider: second, type: parts.slice(2).join(':') };
}

const interval = /_(\d+)$/;

/** The operation that a `cancel` action refers to. */
export function cancelled(action: TransitionAction): {
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
} {
  const { key, meta } = action;
  const intervalMs = Number(meta['interval'] ?? interval.exec(key)?.[1] ?? 0);
  const operation = meta['operation'] ?? 'monitor';
  const head = key.replace(interval, '');
  const known = [`_${operation}`, '_cancel'].find((ending) => head.endsWith(ending));
  return { resource: known === undefined ? head : head.slice(0, -known.length), operation, intervalMs };
}

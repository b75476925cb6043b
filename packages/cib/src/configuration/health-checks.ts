/** Resolves the meta attribute `health-check`: which primitive each check belongs to, and how it reaches the executor. */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Resource } from '../model/resources.ts';
import { membersOf } from './primitives.ts';

/**
 * The keys in an action's meta attributes. Configured operation attributes with a colon are never passed on, so a user
 * who may only edit operations cannot supply a command.
 */
export const healthCheckMeta = {
  target: 'health:target',
  timeoutMs: 'health:timeout',
  /** Present only if `health-check-tolerance` is set. */
  toleranceMs: 'health:tolerance',
  /** The least tolerance if `health-check-tolerance` is not set. */
  toleranceMinMs: 'health:tolerance-min',
  /** On a start or promotion: if the check does not pass, the service is recorded as running but unhealthy. */
  keepsRunning: 'health:keeps-running',
  /** On a start: how long the service took to start before, on any node. */
  usualStartMs: 'health:usual-start',
  /** On a start: the wait for the check ends after this time, even if the operation's timeout is longer. */
  waitMs: 'health:wait',
  /** On a monitor: the previous member of the group and its agent's type, if that is a systemd unit. */
  backend: 'health:backend',
  backendType: 'health:backend-type',
} as const;

/**
 * Maps the ID of each checked primitive to the value of `health-check`. The attribute is not inherited as others are: a
 * group's check can pass only when all members run, so it belongs to the last one. An empty value disables the check.
 */
export function healthChecks(
  { resources }: Configuration,
  valueIn: (sets: readonly AttributeSet[]) => string | undefined,
): ReadonlyMap<string, string> {
  const own = ({ meta }: Resource): string | undefined => (meta.length === 0 ? undefined : valueIn(meta)?.trim());
  const templates = new Map(resources.filter(({ kind }) => kind === 'template').map((one) => [one.id, own(one)]));
  const checks = new Map<string, string>();
  const visit = (resource: Resource, inherited: string | undefined): void => {
    if (resource.kind === 'primitive') {
      const target = own(resource) ?? templates.get(resource.template ?? '') ?? inherited ?? '';
      if (target !== '') checks.set(resource.id, target);
      return;
    }
    const members = membersOf(resource);
    for (const member of members) visit(member, member === members.at(-1) ? (own(resource) ?? inherited) : undefined);
  };
  for (const resource of resources) visit(resource, undefined);
  return checks;
}

/** Explains why a move would stop and start a resource instead of live-migrating it. */
import { present } from '../../host/time-zone.ts';
import { type Cib, configuredNames, policyInput, resourceIdOf } from '@systole/cib';
import { type PrimitiveInstance, schedule, summarize } from '@systole/pe';
import { type AgentDescription, formatAgentName } from '@systole/ra';

type Describe = (agent: PrimitiveInstance['agent']) => AgentDescription | undefined;

/**
 * Returns one explanation for each resource that `after` would move and that supports or is configured for live
 * migration.
 */
export function whyNoMigration(after: Cib, describe: Describe): readonly string[] {
  const decision = schedule(policyInput(after, 'recorded'), present());
  const names = configuredNames(after.configuration);
  return summarize(decision).flatMap(({ change, rsc = '' }) => {
    const instance = change === 'move' ? decision.clusterState.instanceById.get(rsc) : undefined;
    if (instance?.kind !== 'primitive') return [];
    const hasAction = describe(instance.agent)?.actions.some(({ name }) => name === 'migrate_to');
    const { allowsMigration } = instance.definition.settings;
    if (hasAction !== true && !allowsMigration) return [];
    // The service commands decide how the parts of a service move.
    if (!allowsMigration && names.partOf(rsc) !== undefined) return [];
    const base = resourceIdOf(rsc);
    const failedOn = decision.clusterState.nodes.filter((node) =>
      node.failures.get(base)?.some(({ operation, count }) => operation.startsWith('migrate_') && count > 0),
    );
    const why =
      hasAction === false
        ? `its agent, ${formatAgentName(instance.agent)}, does not support migrate_to`
        : !allowsMigration
          ? `allow-migrate is not set: systole resource meta ${base} set allow-migrate true`
          : failedOn.length > 0
            ? `a migration failed on ${failedOn.map(({ name }) => name).join(', ')}: systole resource cleanup ${base}`
            : 'a resource that it depends on is also being stopped or moved';
    return [`${names.of(rsc)} would be stopped and started instead of live-migrated: ${why}`];
  });
}

/**
 * Lint checks for configurations that are valid but harmful. Each finding states the risk and the fix. The checks read
 * only the configuration and, for a live cluster, its quorum settings.
 */
import {
  allPrimitives,
  checkXPath,
  clusterOption,
  clusterRecoveryClass,
  commandFor,
  type Configuration,
  configuredNames,
  fenceDevicesIn,
  metaAttribute,
  temporaryConstraint,
  unconditionalValues,
} from '@systole/cib';
import { itemProblems } from '@systole/language/draft/checks';
import { type Item, fromConfiguration, isOptions } from '@systole/language/model/items';
import { connections } from './connections.ts';
import { constraints } from './constraints.ts';
import { unsafeDuplicates } from './duplicates.ts';
import { outletViolations } from './fence-outlets.ts';
import { conflictingPlugs, unconfirmedCycles } from './fence-parameters.ts';
import { addedFindings, type Finding } from './finding.ts';
import { grace } from './grace.ts';
import { configuredChecks, unusedChecks } from './health-checks.ts';
import { isPlainPair, pairFencingAdvice, watchdogInPair } from './pair.ts';
import { manualRejoins } from './postgresql.ts';
import { probes } from './probes.ts';
import { noLongerStateless, recoveryWaits } from './recovery.ts';
import { fencing, migrations, ignoredStopFailures, promotable, quorum } from './resources.ts';
import { configurationViolations } from './rules.ts';
import { staleRedisReplicas } from './stale-replicas.ts';
import { serviceHazards } from './services.ts';
import { type QuorumFacts, split } from './split.ts';
import { sharedLocks } from './storage.ts';
import { tickets } from './tickets.ts';
import { unfencedWait } from './unfenced-wait.ts';
import { error, warning } from './violation.ts';
import { volumeHazards } from './volumes.ts';

/** Facts about the cluster that are not in the configuration. */
export interface LintFacts extends QuorumFacts {
  /** The time zone for dates in rules that have no offset; defaults to UTC. */
  readonly timeZone?: string;
}

const worstFirst = (findings: readonly Finding[]): readonly Finding[] =>
  findings.toSorted((a, b) => Number(a.level === 'warning') - Number(b.level === 'warning'));

export function lint(configuration: Configuration, now: number, facts: LintFacts = {}): readonly Finding[] {
  const found = traps(configuration, now, facts);
  const violations = addedFindings(found, configurationViolations(configuration));
  return worstFirst([
    ...violations,
    ...outletViolations(configuration),
    ...found,
    ...leftovers(configuration, fromConfiguration(configuration)),
  ]);
}

function traps(configuration: Configuration, now: number, facts: LintFacts): readonly Finding[] {
  const items = fromConfiguration(configuration);
  const checks = configuredChecks(configuration);
  const pairAdvice = isPlainPair(configuration, facts.hasDevice) ? pairFencingAdvice(configuration) : undefined;
  const primitives = allPrimitives(configuration.resources);
  return [
    ...itemProblems(items).map(({ item, name, message }) =>
      error(['reference.invalid', item.id, name], message, 'correct the name, or define the missing element'),
    ),
    ...(clusterRecoveryClass(configuration) === 'stateless' ||
    (clusterRecoveryClass(configuration) !== 'exclusive' && !clusterOption(configuration, 'fencing-enabled'))
      ? []
      : fencing(items, fenceDevicesIn(configuration.resources), pairAdvice)),
    ...watchdogInPair(configuration, facts.hasDevice),
    ...unsafeDuplicates(configuration),
    ...recoveryWaits(configuration),
    ...unfencedWait(configuration, facts),
    ...grace(configuration),
    ...unconfirmedCycles(configuration),
    ...conflictingPlugs(configuration),
    ...quorum(items),
    ...split(configuration, items, facts),
    ...primitives.flatMap(ignoredStopFailures),
    ...unusedChecks(configuration, checks),
    ...migrations(items, primitives),
    ...sharedLocks(items, primitives),
    ...serviceHazards(configuration),
    ...volumeHazards(configuration, facts),
    ...promotable(configuration.resources),
    ...staleRedisReplicas(configuration),
    ...manualRejoins(configuration),
    ...constraints(configuration, now, facts.timeZone ?? 'UTC'),
    ...connections(configuration),
    ...probes(configuration),
    ...tickets(configuration, items),
    ...permissions(configuration),
  ];
}

function permissions({ acls }: Configuration): readonly Finding[] {
  return acls.roles.flatMap(({ id, permissions: list }) =>
    list.flatMap(({ kind, xpath }): readonly Finding[] => {
      const parsed = xpath === undefined ? undefined : checkXPath(xpath);
      if (parsed === undefined || parsed.ok) return [];
      const effect = kind === 'deny' ? 'users with this role are denied all access' : 'the permission grants nothing';
      return [
        {
          code: 'acl.invalidXpath',
          fields: [kind, xpath ?? ''],
          level: kind === 'deny' ? 'error' : 'warning',
          id,
          text: `role ${id}: ${parsed.error}, so ${effect}`,
          advice: 'correct the XPath 1.0 expression, or use ref:ID or type:NAME',
        },
      ];
    }),
  );
}

/**
 * Finds temporary settings that may have been forgotten: constraints from move and ban, maintenance mode, and disabled
 * or unmanaged resources.
 */
function leftovers(configuration: Configuration, items: readonly Item[]): readonly Finding[] {
  const found: Finding[] = [];
  const names = configuredNames(configuration);
  for (const { id } of configuration.constraints) {
    const resource = temporaryConstraint(id)?.resource;
    if (resource === undefined) continue;
    const text = names.isOfService(resource)
      ? `an earlier move of ${names.serviceOf(resource)} is still in effect`
      : `${id} is left over from resource move or ban`;
    found.push(warning(['move.leftover', id], text, commandFor(names, 'clear', resource)));
  }
  if (clusterOption(configuration, 'maintenance-mode'))
    found.push({
      code: 'cluster.maintenance',
      level: 'warning',
      text: 'the cluster is in maintenance mode, so no resource is recovered',
      advice: 'systole maintenance off',
    });
  for (const item of items) {
    if (isOptions(item) || item.kind === 'constraint' || !('meta' in item.value)) continue;
    const meta = unconditionalValues(item.value.meta);
    if (metaAttribute(meta, 'target-role') === 'Stopped')
      found.push(
        warning(
          ['resource.disabled', item.id],
          `${names.of(item.id)} is disabled (target-role=Stopped)`,
          commandFor(names, 'start', item.id),
        ),
      );
    if (!metaAttribute(meta, 'is-managed'))
      found.push(
        warning(
          ['resource.unmanaged', item.id],
          `${item.id} is unmanaged, so it is not recovered`,
          `systole resource manage ${item.id}`,
        ),
      );
  }
  return found;
}

/** Returns the pitfalls that a change introduces. Rule violations are reported by `admitChange`. */
export function newFindings(
  before: Configuration,
  after: Configuration,
  now: number,
  facts: LintFacts = {},
): readonly Finding[] {
  const added = addedFindings(traps(before, now, facts), traps(after, now, facts));
  return worstFirst([...noLongerStateless(before, after), ...added]);
}

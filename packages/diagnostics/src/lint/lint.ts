/**
 * Known traps in a configuration: what is valid and still does harm. Each finding says what may happen, and what to do.
 * Only the configuration is looked at and, where a cluster runs it, how that votes.
 */
import {
  allPrimitives,
  clusterOption,
  type Configuration,
  metaAttribute,
  parseXPath,
  unconditionalValues,
} from '@systole/cib';
import { problemsOf } from '@systole/language/checks';
import { type Item, fromConfiguration, isOptions } from '@systole/language/items';
import { connections } from './connections.ts';
import { constraints } from './constraints.ts';
import { addedFindings, type Finding } from './finding.ts';
import { grace } from './grace.ts';
import { probes } from './probes.ts';
import { fencing, migrations, monitors, promotable, quorum } from './resources.ts';
import { configurationViolations } from './rules.ts';
import { type QuorumFacts, split } from './split.ts';
import { sharedLocks } from './storage.ts';
import { tickets } from './tickets.ts';

/** What a configuration does not tell of its cluster. */
export interface LintFacts extends QuorumFacts {
  /** In which dates of rules without an offset are read; absent: UTC. */
  readonly timeZone?: string;
}

const worstFirst = (findings: readonly Finding[]): readonly Finding[] =>
  findings.toSorted((a, b) => Number(a.level === 'warning') - Number(b.level === 'warning'));

export function lint(configuration: Configuration, now: number, facts: LintFacts = {}): readonly Finding[] {
  const found = traps(configuration, now, facts);
  const violations = addedFindings(found, configurationViolations(configuration));
  return worstFirst([...violations, ...found, ...leftovers(configuration, fromConfiguration(configuration))]);
}

function traps(configuration: Configuration, now: number, facts: LintFacts): readonly Finding[] {
  const items = fromConfiguration(configuration);
  const primitives = allPrimitives(configuration.resources);
  return [
    ...problemsOf(items).map((problem): Finding => ({
      level: 'error',
      text: problem.message,
      advice: 'correct the name, or define what is missing',
    })),
    ...fencing(items, primitives),
    ...grace(configuration, items, primitives),
    ...quorum(items),
    ...split(configuration, items, facts),
    ...primitives.flatMap(monitors),
    ...migrations(items, primitives),
    ...sharedLocks(items, primitives),
    ...promotable(configuration.resources),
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
      const parsed = xpath === undefined ? undefined : parseXPath(xpath);
      if (parsed === undefined || parsed.ok) return [];
      const effect = kind === 'deny' ? 'whoever has the role may do nothing at all' : 'it grants nothing';
      return [
        {
          level: kind === 'deny' ? 'error' : 'warning',
          id,
          text: `role ${id}: ${parsed.error}, so ${effect}`,
          advice: 'write it with steps, names and conditions on attributes, or with ref:ID or type:NAME',
        },
      ];
    }),
  );
}

/** What may have been forgotten: leftovers of moves, and modes that were meant for a while. */
function leftovers(configuration: Configuration, items: readonly Item[]): readonly Finding[] {
  const found: Finding[] = [];
  for (const { id } of configuration.constraints) {
    const resource = /^cli-(?:prefer|ban)-(.+?)(?:-on-.+)?$/.exec(id)?.[1];
    if (resource !== undefined)
      found.push({
        level: 'warning',
        id,
        text: `${id} is left over from resource move or ban`,
        advice: `systole resource clear ${resource}`,
      });
  }
  if (clusterOption(configuration, 'maintenance-mode'))
    found.push({
      level: 'warning',
      text: 'the whole cluster is in maintenance: nothing is recovered',
      advice: 'systole maintenance off',
    });
  for (const item of items) {
    if (isOptions(item) || item.kind === 'constraint' || !('meta' in item.value)) continue;
    const meta = unconditionalValues(item.value.meta);
    if (metaAttribute(meta, 'target-role') === 'Stopped')
      found.push({
        level: 'warning',
        id: item.id,
        text: `${item.id} is stopped on purpose`,
        advice: `systole resource start ${item.id}`,
      });
    if (!metaAttribute(meta, 'is-managed'))
      found.push({
        level: 'warning',
        id: item.id,
        text: `${item.id} is not managed: it is not recovered`,
        advice: `systole resource manage ${item.id}`,
      });
  }
  return found;
}

/** The traps that a change introduces. Broken rules are reported by `admitChange`. */
export function newFindings(
  before: Configuration,
  after: Configuration,
  now: number,
  facts: LintFacts = {},
): readonly Finding[] {
  return worstFirst(addedFindings(traps(before, now, facts), traps(after, now, facts)));
}

/**
 * Expresses a VRRP election as location scores. A node scores a base plus ten times its effective priority, so the
 * node that keepalived would elect has the highest score.
 */
import { activeElsewhereAttribute } from '@systole/pe';
import { quote } from '@systole/language/text/quote';
import { duration, onNode } from '../output.ts';
import type { Instance } from './instances.ts';
import type { FailoverUnit } from './pairing.ts';
import type { Tracker } from './trackers.ts';

/** Keeps the score positive whatever weights are subtracted, because a negative score bans a node. */
const baseScore = 10_000;
/** Leaves room for a stickiness of 1, which decides a tie in favor of the current node. */
const pointsPerPriority = 10;
/** Withheld from a node that would take the address from another before its `preempt_delay` has passed. It exceeds any difference in priority. */
const settledScore = 20_000;
/** The stickiness for `nopreempt`. It exceeds all other scores, but still yields to `resource move`. */
const noPreemptStickiness = 100_000;

/** One node's part in the election. */
export interface Candidate {
  readonly node: string;
  /** The first instance, which decides for a sync group. */
  readonly lead: Instance;
  readonly instances: readonly Instance[];
  readonly trackers: readonly Tracker[];
}

/** Whether the node is ineligible while the check fails. */
export const isRequired = ({ effect, when }: Tracker): boolean => effect === 'fault' && when === 'failing';

/** `vip` tracks the links of its own addresses, so they need no check. */
const hasAddressOn = ({ instances }: Candidate, link: string | undefined): boolean =>
  link !== undefined && instances.some(({ addresses }) => addresses.some(({ nic }) => nic === link));

/** Returns the node attribute that holds a check's result, and ensures that the check runs on the node. */
export type AttributeOf = (node: string, check: Pick<Tracker, 'name' | 'parameters'>) => string;

export function candidatesOf(unit: FailoverUnit): readonly Candidate[] {
  return [...unit].flatMap(([node, instances]) => {
    const [lead] = instances;
    if (lead === undefined) return [];
    const all = instances.flatMap(({ trackers }) => trackers);
    const trackers = [
      ...new Map(all.map((one) => [`${one.name} ${one.when} ${one.effect === 'fault'}`, one])).values(),
    ];
    for (const other of instances.filter(({ priority }) => priority !== lead.priority)) {
      other.source.report.add(
        'known',
        other.source,
        `the sync group uses the priority of ${lead.name} (${lead.priority}) for all its instances`,
      );
    }
    const candidate = { node, lead, instances, trackers };
    for (const { source, effect, parameters } of trackers) {
      if (effect === 'fault' || !hasAddressOn(candidate, parameters['link'])) continue;
      source.report.add(
        'different',
        source,
        `${source.keyword} carries an address, so the loss of its link causes a failover whatever the weight`,
      );
    }
    return [candidate];
  });
}

/** The priority assumed for the other nodes when only one file is imported. */
export const assumedPriority = ({ state, priority, preempts }: Instance): number =>
  state === 'BACKUP' && preempts && priority <= 100 ? priority + 1 : priority - 1;

/** The lowest and highest priority that a node's weights can produce. */
function priorityRange({ lead, trackers }: Candidate): { readonly low: number; readonly high: number } {
  const weights = trackers.flatMap(({ effect }) => (effect === 'fault' ? [] : [effect]));
  const sum = (some: readonly number[]): number => some.reduce((total, weight) => total + weight, lead.priority);
  return { low: sum(weights.filter((weight) => weight < 0)), high: sum(weights.filter((weight) => weight > 0)) };
}

const canOvertake = (a: Candidate, b: Candidate): boolean => a !== b && priorityRange(a).high > priorityRange(b).low;

/** The priority while all checks pass. */
const healthyPriority = ({ lead, trackers }: Candidate): number =>
  trackers.reduce(
    (total, { when, effect }) => total + (when === 'passing' && effect !== 'fault' ? effect : 0),
    lead.priority,
  );

export function stickinessOf(candidates: readonly Candidate[]): number {
  const best = Math.max(...candidates.map(healthyPriority));
  const isSticky = candidates.every(
    (one) => !one.lead.preempts || (healthyPriority(one) < best && candidates.some((other) => !other.lead.preempts)),
  );
  // Stickiness is the same on all nodes, so it cannot express that only some of them preempt.
  for (const candidate of candidates) {
    const { source, preempts } = candidate.lead;
    if (preempts !== isSticky || !candidates.some((other) => canOvertake(candidate, other))) continue;
    source.report.add(
      'different',
      source,
      `nopreempt is set on only some nodes; the import applies it to ${isSticky ? 'all, so a higher priority alone never moves the address' : 'none'}`,
    );
  }
  return isSticky ? noPreemptStickiness : 1;
}

/** Reports elections that probably do not work as their author intended, or that scores cannot reproduce exactly. */
export function reportElection(candidates: readonly Candidate[]): void {
  const [first, second] = candidates.toSorted((a, b) => healthyPriority(b) - healthyPriority(a));
  if (first === undefined) return;
  const { source } = first.lead;
  const { report } = source;
  const weighted = first.trackers.flatMap(({ effect, ...rest }) => (effect === 'fault' ? [] : [{ ...rest, effect }]));
  if (weighted.length > 0 && candidates.every(({ lead }) => !lead.preempts)) {
    report.add(
      'known',
      source,
      'with nopreempt, a weighted check never moves the address, as in keepalived; remove the weight if it should',
    );
  }
  if (weighted.length > 0 && first.lead.preemptDelay > 0) {
    report.add('different', source, 'preempt_delay does not apply when a weighted check recovers');
  }
  if (second === undefined) return;
  const lead = healthyPriority(first) - healthyPriority(second);
  if (lead === 0) {
    report.add(
      'different',
      source,
      `${first.node} and ${second.node} have the same priority; if both start together, keepalived prefers the higher IP address, and Systole may choose either`,
    );
  }
  for (const { source: entry, effect } of weighted.filter((one) => Math.abs(one.effect) <= lead)) {
    report.add(
      'known',
      entry,
      `the weight of ${entry.keyword} (${effect}) does not exceed the difference in priority (${lead}), so its failure alone moves nothing, as in keepalived; this is probably not intended`,
    );
  }
  const ranges = candidates.map(priorityRange);
  if (ranges.filter(({ low }) => low <= 1).length > 1 || ranges.filter(({ high }) => high >= 254).length > 1) {
    if (weighted.length > 0)
      report.add(
        'different',
        source,
        'keepalived limits the effective priority to the range 1 to 254, which can cause a tie; the import has no such limit',
      );
  }
}

/** The checks that must have passed for `preempt_delay` before the node takes the address from another. */
function delayedChecks({ lead, trackers }: Candidate): readonly Pick<Tracker, 'name' | 'parameters'>[] {
  const delay = duration(lead.preemptDelay);
  const required = trackers.filter(isRequired);
  return (required.length > 0 ? required : [{ name: 'uptime', parameters: {} }]).map(({ name, parameters }) => ({
    name: `${name}-for-${delay}`,
    parameters: { ...parameters, 'up-delay': delay },
  }));
}

/**
 * The rules of the location constraint.
 *
 * @param isAlone Only one file was given, and the rules also apply to the nodes that it assumes.
 */
export function electionRules(
  candidates: readonly Candidate[],
  isAlone: boolean,
  attributeOf: AttributeOf,
): readonly string[] {
  const scoreOf = (priority: number): number => baseScore + pointsPerPriority * priority;
  const rules = candidates.flatMap(({ node, lead }) => [
    `rule ${scoreOf(lead.priority)}: ${onNode(node)}`,
    ...(isAlone ? [`rule ${scoreOf(assumedPriority(lead))}: #uname ne ${quote(node)}`] : []),
  ]);
  const hasDelay = candidates.some(({ lead }) => lead.preemptDelay > 0);
  const conditional = candidates.flatMap((candidate) => {
    const { node, lead, trackers } = candidate;
    const needed = trackers.filter(
      (tracker) => !isRequired(tracker) || !hasAddressOn(candidate, tracker.parameters['link']),
    );
    const own = needed.map((tracker) => ({ node, ...trackerRule(tracker, attributeOf(node, tracker)) }));
    if (!hasDelay) return own;
    const settled =
      lead.preemptDelay === 0 ? [] : delayedChecks(candidate).map((check) => `${attributeOf(node, check)} eq 1`);
    const score = String(settledScore);
    return [
      ...own,
      { node, score, tests: [`${activeElsewhereAttribute} ne true`] },
      { node, score, tests: [`${activeElsewhereAttribute} eq true`, ...settled] },
    ];
  });
  for (const same of Map.groupBy(conditional, (rule) => `${rule.score} ${rule.tests.join(' ')}`).values()) {
    const isCommon = same.length === candidates.length;
    for (const rule of isCommon ? same.slice(0, 1) : same) {
      rules.push(`rule ${rule.score}: ${[...(isCommon ? [] : [onNode(rule.node)]), ...rule.tests].join(' and ')}`);
    }
  }
  return rules;
}

/** A check without a result yet never counts in the node's favor, so a node that has just started cannot take the address. */
function trackerRule(
  { when, effect }: Tracker,
  attribute: string,
): { readonly score: string; readonly tests: readonly string[] } {
  const [value, opposite] = when === 'passing' ? [1, 0] : [0, 1];
  const isBonus = effect !== 'fault' && effect > 0;
  return {
    score: effect === 'fault' ? '-inf' : String(pointsPerPriority * effect),
    tests: [isBonus ? `${attribute} eq ${value}` : `${attribute} ne ${opposite}`],
  };
}

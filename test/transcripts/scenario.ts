/**
 * Runs a fault on three simulated nodes with one service, and collects the events. Timestamps and duplicates from
 * several nodes are dropped, so that the result changes only if the behaviour does.
 */
import { type Fault, type FaultPlan, type PlanEntry, run, shipped } from '@systole/simulator';

export interface ScenarioResult {
  /** The violated invariant, if any. */
  readonly violation: string | undefined;
  /** Events from the first fault on, as `NODE text`, or `text` for cluster-wide events. */
  readonly lines: readonly string[];
  /** Milliseconds from the first fault to the first line that contains `text`. */
  after(text: string): number | undefined;
}

const clusterEvent = /^(?:node|dc|quorum|fencing|transition|operation|resource|cluster)\./;

export function scenario(...faults: readonly Fault[]): ScenarioResult {
  const entries: readonly PlanEntry[] = faults.map((fault, index) => ({ at: 5000 + index * 50, fault }));
  const plan: FaultPlan = {
    seed: 1,
    settings: {
      nodes: 3,
      links: 1,
      multicast: true,
      fencing: true,
      noQuorumPolicy: 'stop',
      quorum: 'majority',
      resources: [{ id: 'web', kind: 'primitive', members: [], stickiness: 100, migrationThreshold: 3, prefers: 1 }],
      loadMs: 0,
      isSealed: false,
    },
    faultsMs: 20_000,
    entries,
  };
  const { transcript, violation } = run(plan, shipped);
  const rows = transcript.lines().map((line) => {
    const [, at = '0', who = '', text = ''] = /^\s*([\d.]+)s {2}(\S*)\s+(.*)$/.exec(line) ?? [];
    return { at: Number(at) * 1000, who, text };
  });
  const begin = rows.findIndex(({ text }) => text.startsWith('FAULT'));
  const since = rows.slice(Math.max(0, begin));
  const lines: string[] = [];
  const seen = new Set<string>();
  for (const { who, text } of since) {
    const isClusterEvent = clusterEvent.test(text);
    const line = isClusterEvent ? text : `${who} ${text}`.trim();
    if (isClusterEvent && seen.has(line)) continue;
    seen.add(line);
    lines.push(line);
  }
  return {
    violation: violation === undefined ? undefined : `${violation.law}: ${violation.text}`,
    lines,
    after: (text) => {
      const found = since.find((row) => row.text.includes(text));
      return found && found.at - (since[0]?.at ?? 0);
    },
  };
}

/** Checks that the patterns match in order. Returns a description of the first mismatch, or an empty list. */
export function missing({ lines }: ScenarioResult, ...patterns: readonly RegExp[]): readonly string[] {
  let from = 0;
  for (const pattern of patterns) {
    const found = lines.findIndex((line, at) => at >= from && pattern.test(line));
    if (found < 0) return [`${pattern.source} does not come after line ${from} of:`, ...lines.slice(0, 80)];
    from = found + 1;
  }
  return [];
}

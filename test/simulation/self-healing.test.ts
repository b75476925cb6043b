/** Applications crash or cannot start, and no operator helps. */
import type { Cib } from '@systole/cib';
import { failingApplicationsPlan, type Fault, run, shipped, type Subject } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

test.for([1, 3])('failing applications keep every law in seed %i', (seed) => {
  const { violation, transcript } = run(failingApplicationsPlan(seed), shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});

const dies = (where: { readonly machine?: number } = {}): Fault => ({
  kind: 'agent',
  fault: { kind: 'dies', resource: 'web0', operation: 'monitor', ...where },
  forMs: 200_000,
});
const fails = (operation: string): Fault => ({
  kind: 'agent',
  fault: { kind: 'fails', resource: 'web0', operation },
  forMs: 200_000,
});
const settings = { selfHealing: true, loadMs: 5000 };

/** A policy engine that does not see the attributes with this name. */
const blindTo = (name: string): Subject => ({
  ...shipped,
  schedule: (cib, at) => shipped.schedule(JSON.parse(JSON.stringify(cib).replaceAll(name, 'other')) as Cib, at),
});

test('L7 catches an engine that does not retry', () => {
  const outage = plan(
    [
      [2, dies()],
      [2, fails('start')],
    ],
    settings,
  );
  expect(run(outage, blindTo('self-healing')).violation?.law).toBe('L7');
});

test('S71 catches an engine that fails back', () => {
  expect(run(plan([[2, dies({ machine: 2 })]], settings), blindTo('#moved')).violation?.law).toBe('S71');
});

test('a crashing service whose stop fails gets two nodes fenced, even without self-healing', () => {
  const { violation, transcript } = run(
    {
      ...plan(
        [
          [2, dies()],
          [2, fails('stop')],
        ],
        { loadMs: 5000 },
      ),
      faultsMs: 70_000,
    },
    shipped,
  );
  expect(violation).toBeUndefined();
  const lines = transcript.lines(0, Number.MAX_SAFE_INTEGER);
  expect(lines.filter((line) => line.includes('(reboot): the stop'))).toHaveLength(2);
  expect(lines.join('\n')).toContain('fencing has not helped');
});

describe.for([true, false])('a promotion that fails once, with self-healing=%s', (selfHealing) => {
  const db = { id: 'db', kind: 'promotable', members: [], stickiness: 100, migrationThreshold: 0 } as const;
  const failsOnce = plan(
    [[0, { kind: 'agent', fault: { kind: 'fails', resource: 'db-p', operation: 'promote' }, forMs: 600 }]],
    { nodes: 1, fencing: false, resources: [db], hasFixedScores: true, selfHealing, loadMs: 0 },
  );

  test('is retried although no promotion score changes', () => {
    expect(run(failsOnce, shipped).violation).toBeUndefined();
  });

  test('breaks S24 if the recovery is not followed by another plan', () => {
    const schedule: Subject['schedule'] = (cib, at) => {
      const outcome = shipped.schedule(cib, at);
      if (outcome.type === 'failed') return outcome;
      const { needsFollowUp: _ignored, ...transition } = outcome.transition;
      return { ...outcome, transition };
    };

    expect(run(failsOnce, { ...shipped, schedule }).violation?.text).toMatch(/next plan has db-p_promote_0/u);
  });
});

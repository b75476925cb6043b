import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  applyChange,
  type Cib,
  diff,
  emptyCib,
  formerSubjectsMax,
  outcomeOfRun,
  type Procedure,
  withOutcome,
} from '../src/index.ts';
import { checkChangedCib } from '../src/schema/check.ts';

const cluster: Cib = {
  ...emptyCib,
  configuration: { ...emptyCib.configuration, nodes: [{ id: '1', name: 'n1', attributes: [], utilization: [] }] },
};

const procedureOf = (runId: string, service?: string, command = 'node reboot'): Procedure => ({
  runId,
  kind: service === undefined ? 'reboot' : 'service-remove',
  node: 'n1',
  holder: 'n1',
  user: 'root',
  command,
  startedAt: 0,
  step: 'finished',
  data: service === undefined ? {} : { service },
});

test('the newest outcome and that of every member are kept, and those of removed services are limited', async () => {
  const subjects = fc.array(fc.option(fc.nat(60), { nil: undefined, freq: 30 }), { maxLength: 120, size: 'max' });
  await fc.assert(
    fc.property(subjects, (all) => {
      let cib = cluster;
      for (const [index, subject] of all.entries()) {
        const procedure = procedureOf(`run${index}`, subject === undefined ? undefined : `s${subject}`);
        const next = withOutcome(cib, procedure, { result: 'succeeded', now: index * 1000 });
        const applied = applyChange(cib, diff(cib, next));
        expect(applied.ok && applied.value.status).toEqual(next.status);
        expect(outcomeOfRun(next.status, procedure.runId)?.endedAt).toBe(index);
        cib = next;
      }
      const outcomes = cib.status.outcomes ?? [];
      expect(checkChangedCib(cluster, cib).ok).toBe(true);
      expect(new Set(outcomes.map(({ id }) => id)).size).toBe(outcomes.length);
      expect(outcomes.filter(({ service }) => service !== undefined).length).toBeLessThanOrEqual(formerSubjectsMax);
      expect(outcomes.find(({ node }) => node === 'n1')?.runId ?? 'run-1').toBe(`run${all.lastIndexOf(undefined)}`);
    }),
    { numRuns: 30 },
  );
});

test('an outcome contains no secrets', () => {
  const procedure = procedureOf('a', 'web', 'service add web --env DB_PASSWORD=hunter22');
  const cause = `cannot connect to postgres://app:hunter22@db/shop: ${'x'.repeat(5000)}`;
  const text = JSON.stringify(withOutcome(cluster, procedure, { result: 'rolledBack', cause, now: 0 }).status);
  expect(text).toContain('cannot connect to postgres://app:');
  expect(text).not.toContain('hunter22');
  expect(text.length).toBeLessThan(1000);
});

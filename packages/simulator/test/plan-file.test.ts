import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readPlan } from '../src/plan/plan-file.ts';

const read = (plan: object): ReturnType<typeof readPlan> => readPlan(JSON.stringify(plan));
const power = { at: 4000, fault: { kind: 'power', node: 1, forMs: 3000 } };

test('a hand-written plan needs only the settings that differ from the defaults', () => {
  expect(read({ settings: { nodes: 5 }, entries: [power] })).toMatchObject({
    ok: true,
    value: { seed: 1, settings: { nodes: 5, quorum: 'majority' }, faultsMs: 14_000, entries: [power] },
  });
});

test('every scenario is a valid plan', () => {
  const folder = join(import.meta.dirname, '../../../test/simulation/scenarios');
  const files = readdirSync(folder);
  expect(files.length).toBeGreaterThan(0);
  for (const file of files) {
    const text = readFileSync(join(folder, file), 'utf8');
    expect(readPlan(text), file).toEqual({ ok: true, value: JSON.parse(text) as unknown });
  }
});

test.for([
  [{ settings: { quorm: 'majority' } }, 'settings must NOT have additional properties: quorm'],
  [
    { entries: [{ at: 1, fault: { kind: 'pow' } }] },
    'entries/0: unknown fault kind pow; valid kinds are crash, power,',
  ],
  [{ entries: [{ at: 1, fault: { kind: 'power', node: 1 } }] }, "entries/0 must have required property 'forMs'"],
  [{ entries: [{ ...power, fault: { ...power.fault, node: 4 } }] }, 'entries/0: there is no node 4; the cluster has 3'],
  [
    { entries: [{ at: 1, fault: { kind: 'operator', command: { type: 'standby' } } }] },
    "entries/0/command must have required property 'node'",
  ],
] as const)('rejects %j', ([plan, problem]) => {
  const result = read(plan);
  expect(result.ok ? '' : result.error).toContain(problem);
});

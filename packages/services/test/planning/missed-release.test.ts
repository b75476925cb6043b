import { type Cib, nodeFacts } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { inject } from '@systole/pe';
import { stateOf } from '@systole/procedures/services';
import { expect, test } from 'vitest';
import { cluster, fence, names, present } from '../../../status/test/resilience-support.ts';
import { checkRetirement } from '../../src/planning/missed-release.ts';
import type { Planner } from '../../src/planning/planner.ts';
import { withCurrentVersion } from '../../src/steps/current-versions.ts';
import { kinds } from '../../src/steps/kinds.ts';
import { planOf } from './support.ts';

const version = 'bbbbbbbbbbbb';
const services = ['web', 'worker'];

function reporting(cib: Cib, node: string, installed: string): Cib {
  const report = JSON.stringify({ release: { state: 'ready', version: installed } });
  const values = Object.fromEntries(services.map((name) => [nodeFacts.versions.name + name, report]));
  return withAttributeUpdate(cib, { node, values });
}

const stored = services.reduce(
  (cib, name) => withCurrentVersion(name, 'release', version)(cib),
  cluster([fence, 'primitive web systemd:web', 'primitive worker systemd:worker']),
);
const current = names.reduce((cib, node) => reporting(cib, node, version), stored);
const injected = inject(current, { nodesDown: ['n3'] }, present.now);
const down = settled(injected.ok ? injected.value : expect.unreachable(), present);
const behind = reporting(current, 'n3', 'aaaaaaaaaaaa');

function remarksOf(cib: Cib, deployed: readonly string[], replaced: readonly string[], isForced = false): string[] {
  const remarks: string[] = [];
  const planner = { cib, present, isForced, isDryRun: false, remark: (text: string) => void remarks.push(text) };
  checkRetirement(planner as Planner, deployed, replaced);
  return remarks;
}

test.for([
  ['is offline', down],
  ['has an earlier release', behind],
] as const)('while a node %s, only --force retires the commands', ([, cib]) => {
  const command = { verb: 'deploy', name: 'worker', commandLine: 'service deploy worker' } as const;
  expect(() => planOf(cib, command)).toThrow('--run of web, worker, which n3 may still need');
  const release = { run: 'install', undo: 'true' };
  expect(() => planOf(cib, { ...command, release })).toThrow(/--run of web, which n3.*together with worker/);
  expect(remarksOf(cib, ['worker'], [], true)).toEqual([expect.stringContaining('on n3 and new nodes yourself')]);
  expect(remarksOf(cib, services, services)).toEqual([]);
});

test('once every node has the release, a deploy retires it, and names each service', () => {
  expect(remarksOf(current, ['worker'], [])).toEqual([expect.stringContaining('--run of web, worker is retired')]);
});

test('a restart needs no node that is offline, and keeps the commands', () => {
  const { work } = planOf(down, { verb: 'restart', name: 'worker', commandLine: 'service restart worker' });
  const { kind, input } = work?.type === 'deploy' ? work.claim : expect.unreachable();
  const [first] = kinds.stepsOf(kind, input, 'n1') ?? [];
  const round = { cib: down, state: stateOf(down, present) };
  const decision = first && 'decide' in first ? first.decide(round as never) : undefined;
  expect(decision).toEqual({ isDone: true, memory: { probed: 'worker' } });
});

/** When a node may change its disk, and what it must verify afterwards. */
import type { VersionKind } from '@systole/cib';
import { expect, test } from 'vitest';
import { type Demand, keeperTiming, type LocalInstance, VersionKeeper } from '../../src/keeper/version-keeper.ts';

const serving: LocalInstance = {
  isRunning: true,
  runs: ['first'],
  stillRunning: (runs) => runs,
  isEligible: () => true,
  isManaged: () => true,
  isServing: () => true,
  hasClients: () => true,
  awaitsRelief: () => false,
  hasProblems: () => false,
  mayRestart: () => true,
};

/** Performs the actions that are due, and returns their types. */
function actionsOf(keeper: VersionKeeper, more: Partial<Demand> = {}, own: Partial<LocalInstance> = {}) {
  const instance = { ...serving, ...own };
  const demand = { self: 'n1', now: 0, hasQuorum: true, current: 'new', rollout: undefined, instance, ...more };
  const types: string[] = [];
  for (let { action } = keeper.decide(demand); action !== undefined; { action } = keeper.decide(demand)) {
    keeper.begin(action, demand);
    keeper.finish(action, { loadsBy: 'reload' }, demand);
    types.push(action.type);
  }
  return types;
}

const outdated = (kind: VersionKind): VersionKeeper => new VersionKeeper(kind, { version: 'old' });

test('files are checked before they are loaded, and a release is tested once it runs', () => {
  expect(actionsOf(outdated('files'))).toEqual(['fetch', 'install', 'check', 'reload']);
  expect(actionsOf(outdated('release'), {}, { runs: [] })).toEqual(['fetch', 'install', 'test']);
});

test.for(['files', 'release'] as const)('a node in maintenance or without quorum keeps its %s', (kind) => {
  expect(actionsOf(outdated(kind), {}, { isManaged: () => false })).toEqual(['fetch']);
  expect(actionsOf(outdated(kind), { hasQuorum: false })).toEqual(['fetch']);
});

test('without quorum, a node finishes an interrupted installation of files, and remembers its trial', () => {
  const interrupted = new VersionKeeper('files', { version: 'old', pending: 'new' });
  expect(actionsOf(interrupted, { hasQuorum: false })).toContain('install');
  const trial = { version: 'tried', base: 'old', before: { version: 'old' }, untouched: [] };
  const keeper = new VersionKeeper('release', { version: 'tried', trial });
  actionsOf(keeper, { hasQuorum: false, current: 'older' });
  expect(actionsOf(keeper, { current: 'old' })).toContain('undo');
});

test('a release waits for the clients to move, but not forever', () => {
  const [keeper, withClients] = [outdated('release'), { awaitsRelief: () => true }];
  expect(actionsOf(keeper, {}, withClients)).toEqual(['fetch']);
  expect(actionsOf(keeper, { now: keeperTiming.reliefMs }, withClients)).toContain('install');
});

const turn = {
  service: 'web',
  kind: 'release',
  version: 'new',
  planned: ['n1'],
  nodes: ['n1'],
  loading: ['n1'],
} as const;
const demandIn = (rollout: Demand['rollout'], now = 0, own: Partial<LocalInstance> = {}): Demand => ({
  self: 'n1',
  now,
  hasQuorum: true,
  current: 'old',
  rollout,
  instance: { ...serving, ...own },
});

test('--once follows the installation on its node, and runs nowhere else', () => {
  const actionsWith = (onceOn: string) => actionsOf(outdated('release'), demandIn({ ...turn, onceOn }));
  expect(actionsWith('n1').slice(0, 3)).toEqual(['fetch', 'install', 'once']);
  expect(actionsWith('n2')).not.toContain('once');
  expect(actionsOf(outdated('release'))).not.toContain('once');
});

test('a --once that was interrupted is reported, and is not repeated', () => {
  const trial = { version: 'new', base: 'old', before: { version: 'old' }, untouched: [], once: 'begun' } as const;
  const [keeper, demand] = [
    new VersionKeeper('release', { version: 'new', trial }),
    demandIn({ ...turn, onceOn: 'n1' }),
  ];
  expect(actionsOf(keeper, demand)).not.toContain('once');
  expect(keeper.decide(demand).report).toMatchObject({ state: 'updating', problem: { isInterrupted: true } });
});

test.for([true, false])('the failure of --once states whether it was interrupted: %s', (isInterrupted) => {
  const trial = { version: 'new', base: 'old', before: { version: 'old' }, untouched: [] };
  const [keeper, demand] = [
    new VersionKeeper('release', { version: 'new', trial }),
    demandIn({ ...turn, onceOn: 'n1' }),
  ];
  const action = keeper.decide(demand).action ?? expect.unreachable();
  keeper.begin(action, demand);
  keeper.finish(action, { problem: '--once failed', isInterrupted }, demand);
  keeper.finish({ type: 'fetch', version: 'new' }, { problem: 'no archive' }, demand);
  const { problem } = keeper.decide(demand).report ?? {};
  expect(problem?.text).toMatch(/^--once failed/);
  expect(problem?.isInterrupted ?? false).toBe(isInterrupted);
});

test('a node keeps the instance whose release it replaces, but no longer than a start waits', () => {
  const stopped = { isRunning: false, runs: [], isServing: () => false };
  const keeper = outdated('release');
  const keeps = (demand: Demand) => keeper.decide(demand).report?.keepsInstance;
  expect(keeps(demandIn({ ...turn, nodes: [], loading: [] }))).toBeUndefined();
  expect(keeps(demandIn(turn))).toBe(true);
  expect(keeps(demandIn(turn, 1000, stopped))).toBe(true);
  expect(keeps(demandIn(turn, keeperTiming.startWaitMs, stopped))).toBeUndefined();
  expect(keeps(demandIn({ ...turn, onceOn: 'n1' }, keeperTiming.startWaitMs, stopped))).toBe(true);
  expect(outdated('release').decide(demandIn(turn, 0, stopped)).report?.keepsInstance).toBeUndefined();
});

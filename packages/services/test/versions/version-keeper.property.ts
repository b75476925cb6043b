/** A node never claims a version that its disk lacks, and reaches the current one, whatever is interrupted or fails. */
import { fitnessOf, type VersionKind, type VersionReport } from '@systole/cib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type Demand,
  type Installed,
  keeperTiming,
  type VersionAction,
  VersionKeeper,
} from '../../src/keeper/version-keeper.ts';
import type { Rollout } from '../../src/versions/rollouts.ts';

const happenings = [
  'step',
  'step',
  'step',
  'step',
  'fail',
  'powerCut',
  'begin',
  'turn',
  'commit',
  'withdraw',
  'quorum',
  'start',
] as const;

/** One node, and the part of the cluster that it sees. */
class Node {
  readonly kind: VersionKind;
  keeper: VersionKeeper;
  stored: Installed = {};
  active: VersionAction | undefined;
  disk: string | undefined;
  readonly snapshots = new Map<string, string | undefined>();
  /** The running instance, with the version that it has loaded. */
  instance: { readonly run: string; readonly loaded: string | undefined } | undefined;
  current: string | undefined;
  rollout: Rollout | undefined;
  hasQuorum = true;
  /** The versions whose `--once` has begun. */
  readonly migrated: string[] = [];
  now = 0;

  constructor(kind: VersionKind) {
    this.kind = kind;
    this.keeper = new VersionKeeper(kind);
  }

  get demand(): Demand {
    const { now, hasQuorum, current, rollout } = this;
    const runs = this.instance === undefined ? [] : [this.instance.run];
    const instance = {
      isRunning: runs.length > 0,
      runs,
      stillRunning: (earlier: readonly string[]) => earlier.filter((run) => runs.includes(run)),
      isEligible: () => true,
      isManaged: () => true,
      isServing: () => true,
      hasClients: () => true,
      awaitsRelief: () => false,
      hasProblems: () => false,
      mayRestart: () => true,
    };
    return { self: 'n1', now, hasQuorum, current, rollout, instance };
  }

  get report(): VersionReport | undefined {
    return this.keeper.decide(this.demand).report;
  }

  step(problem?: string): void {
    const { active } = this;
    if (active === undefined) return this.#begin();
    this.active = undefined;
    if (problem === undefined) this.#perform(active);
    const loadsBy = this.kind === 'files' ? 'reload' : 'restart';
    this.keeper.finish(active, problem === undefined ? { loadsBy } : { problem }, this.demand);
  }

  #begin(): void {
    const { action } = this.keeper.decide(this.demand);
    if (action !== undefined) this.keeper.begin(action, this.demand);
    [this.active, this.stored] = [action, this.keeper.installed];
    if (action?.type === 'undo') expect(action.version).not.toBe(this.current);
    if (action?.type === 'once') this.migrated.push(action.version);
    if (action?.type === 'once') expect([this.disk, this.rollout?.version]).toEqual([action.version, action.version]);
    if (action?.type === 'install') this.snapshots.getOrInsert(action.version, this.disk);
    if (action?.type === 'install' || action?.type === 'undo') this.disk = 'mixed';
  }

  #perform({ type, version }: VersionAction): void {
    if (type === 'install') this.disk = version;
    if (type === 'undo') this.disk = this.snapshots.get(version);
    if (type === 'reload' && this.instance) this.instance = { ...this.instance, loaded: this.disk };
    if (type === 'restart') this.instance = { run: `${this.now}`, loaded: this.disk };
  }

  happen(what: (typeof happenings)[number]): void {
    const { rollout, kind } = this;
    this.now += 1000;
    if (what === 'step' || what === 'fail') this.step(what === 'fail' ? 'it failed' : undefined);
    if (what === 'powerCut')
      [this.keeper, this.active, this.instance] = [new VersionKeeper(kind, this.stored), undefined, undefined];
    if (what === 'quorum') this.hasQuorum = !this.hasQuorum;
    if (what === 'start') this.instance ??= { run: `${this.now}`, loaded: this.disk };
    if (what === 'begin')
      this.rollout ??= { service: 'web', kind, version: `v${this.now}`, planned: ['n1'], nodes: [], loading: [] };
    if (what === 'turn' && rollout)
      this.rollout = { ...rollout, nodes: ['n1'], loading: ['n1'], ...(kind === 'release' && { onceOn: 'n1' }) };
    if (what === 'commit' && rollout) this.current = rollout.version;
    if (what === 'commit' || what === 'withdraw') this.rollout = undefined;
  }
}

test.for(['files', 'release'] as const)('the report about the %s is true, and the node catches up', async (kind) => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...happenings), { minLength: 30, maxLength: 120 }), (all) => {
      const node = new Node(kind);
      for (const what of all) {
        node.happen(what);
        const { report, current, rollout } = node;
        const fitness = fitnessOf({ [kind]: current }, { [kind]: report });
        if (fitness === 'ready' || fitness === 'untested')
          expect([current, rollout?.version ?? current]).toContain(node.disk);
      }
      [node.rollout, node.hasQuorum] = [undefined, true];
      node.happen('start');
      for (let count = 0; count < 30; count += 1) {
        node.now += keeperTiming.retryMaxMs;
        node.step();
      }
      expect(node.migrated).toEqual([...new Set(node.migrated)]);
      expect(node.disk).toBe(node.current);
      expect(node.instance?.loaded).toBe(node.current);
      expect(fitnessOf({ [kind]: node.current }, { [kind]: node.report })).toBe('ready');
    }),
    { seed: 121, numRuns: 300 },
  );
});

test('a start stops waiting for an installation that hangs', () => {
  const node = new Node('release');
  node.current = 'v1';
  for (let count = 0; count < 3; count += 1) node.step();
  expect([node.active?.type, node.report?.state]).toEqual(['install', 'updating']);
  node.now += keeperTiming.startWaitMs;
  expect(node.report?.state).toBe('overdue');
});

test('a node that lost power during a release does not undo it once that was committed', () => {
  const node = new Node('release');
  for (const what of [
    'begin',
    'turn',
    'step',
    'step',
    'step',
    'powerCut',
    'commit',
    'begin',
    'commit',
    'step',
    'step',
    'step',
  ] as const)
    node.happen(what);
  expect(node.active).toMatchObject({ type: 'install', version: node.current });
});

import { type Cib, importCib, type OperationRecord, policyInput, withQuorum } from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { applyDepartures, applyMessage, type Applied } from '../src/replication/apply-message.ts';
import type { ControllerMessage } from '../src/contract/messages.ts';
import { movingResources } from '../src/dc/moving-resources.ts';
import { nodeState } from '../src/status/node-state.ts';
import { mayReceive } from '../src/status/open-migrations.ts';
import { action } from './bus.ts';
import { schedule } from '../../../test/support/engine.ts';

const agent = { class: 'ocf', provider: 'systole', type: 'vm' };
/** The digest of an empty parameter set. */
const digest = 'f2317cad3d54cec5d7d7aa7d0bf35cf8';

/** Three members, a fence device, and `vm`, which can migrate and now prefers n3. */
function configured(): Cib {
  const imported = importCib(`<cib validate-with="pacemaker-3.9"><configuration>
    <crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
    <resources><primitive id="power" class="stonith" type="fence_test"/>
      <primitive id="vm" class="ocf" provider="systole" type="vm"><meta_attributes id="m"><nvpair id="m1" name="allow-migrate" value="true"/></meta_attributes></primitive>
      <primitive id="db" class="ocf" provider="systole" type="dummy"/></resources>
    <constraints><rsc_location id="l" rsc="vm" node="n3" score="INFINITY"/></constraints></configuration><status/></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return withQuorum(imported.value.cib, true);
}

/** Applies messages to a CIB one by one. */
class Scenario {
  cib = configured();
  forgotten: Applied['forgotten'] = [];
  #calls = 0;

  constructor() {
    for (const [index, name] of ['n1', 'n2', 'n3'].entries()) this.join(name, index + 1);
    for (const name of ['n1', 'n2', 'n3']) {
      for (const resource of ['vm', 'db', 'power']) this.ended(name, 'monitor', { exitCode: 7 }, resource);
    }
    this.ended('n1', 'start');
  }

  say(from: string, message: ControllerMessage): void {
    const applied = applyMessage(this.cib, from, message);
    if (!applied.ok) throw new Error('does not fit');
    this.cib = applied.value.cib;
    this.forgotten = applied.value.forgotten;
  }

  join(name: string, incarnation: number, running: readonly string[] = []): void {
    const history = running.map((id) => ({ id, agent, operations: [this.record('monitor', { exitCode: 0 }, id)] }));
    this.say(name, { type: 'join', incarnation, history, attributes: {} });
  }

  record(operation: string, more: Partial<OperationRecord> = {}, resource = 'vm'): OperationRecord {
    this.#calls += 1;
    const isMigration = operation.startsWith('migrate');
    return {
      id: isMigration ? `${resource}_${operation}_0` : `${resource}_last_0`,
      key: `${resource}_${operation}_0`,
      operation,
      intervalMs: 0,
      callId: this.#calls,
      exitCode: 0,
      status: 0,
      transitionKey: `${this.#calls}:1:${operation === 'monitor' ? 7 : 0}:t`,
      lastChange: 1000 + this.#calls,
      digest,
      ...(isMigration ? { migrateSource: 'n1', migrateTarget: 'n2' } : {}),
      ...more,
    };
  }

  ended(from: string, operation: string, more: Partial<OperationRecord> = {}, resource = 'vm'): void {
    const record = this.record(operation, more, resource);
    const type = resource === 'power' ? { class: 'stonith', type: 'fence_test' } : agent;
    this.say(from, {
      type: 'result',
      operationId: '',
      resource,
      agent: type,
      record,
      alsoChanged: [],
      removed: [],
      hasSucceeded: record.exitCode === 0 || operation === 'monitor',
      expectedExitCode: 0,
    });
  }

  ordered(to: string, operation: string, target = 'n2', by = 'n2'): void {
    const ordered: TransitionAction = { ...action(to, operation, 'vm'), source: 'n1', target };
    this.say(by, { type: 'perform', to, operationId: 'o', transitionKey: `0:9:0:${by}`, action: ordered });
  }

  fenced(target: string): void {
    this.say('n2', { type: 'fenced', requestId: 'f', target, action: 'off', devices: ['power'], at: 1 });
  }

  knowsVmOn(node: string): boolean {
    return nodeState(this.cib, node)?.history.some(({ id }) => id === 'vm') === true;
  }
}

/** Whether `vm` is probed on n2 before it starts anywhere. Also true for a plan without a start. */
function isProbedFirst({ cib }: Scenario): boolean {
  const { actions, orderings } = schedule(cib, { now: 10_000_000 }).transition;
  const find = (isIt: (one: TransitionAction) => boolean): readonly number[] =>
    [...actions.entries()].filter(([, one]) => one.resource === 'vm' && isIt(one)).map(([index]) => index);
  const starts = find(({ operation, kind }) => operation === 'start' && kind === 'rsc');
  const [probe] = find(({ operation, node }) => operation === 'monitor' && node === 'n2');
  if (probe === undefined) return starts.length === 0;
  const later = new Set([probe]);
  for (const at of later) for (const [first, then] of orderings) if (first === at) later.add(then);
  return starts.every((start) => later.has(start));
}

/** The four ways to lose the only record of the migration to n2. */
const ways: readonly (readonly [string, (scenario: Scenario) => void])[] = [
  [
    'another DC migrates it elsewhere',
    (scenario) => {
      scenario.ordered('n1', 'migrate_to', 'n3', 'n3');
      scenario.ended('n1', 'migrate_to', { exitCode: 1, migrateTarget: 'n3' });
    },
  ],
  ["the source's daemon is killed, comes back and finds it gone", (scenario) => scenario.join('n1', 9)],
  ['the source is fenced by an operator', (scenario) => scenario.fenced('n1')],
  [
    'it is cleaned up on the source only',
    (scenario) => scenario.say('n2', { type: 'cleaned', resource: 'vm', node: 'n1', isWhole: true }),
  ],
  [
    "the source is fenced for another resource's failed stop",
    (scenario) => {
      scenario.ended('n1', 'stop', { exitCode: 1 }, 'db');
      scenario.fenced('n1');
    },
  ],
];

describe('a migrating virtual machine is not started twice when', () => {
  test.for(ways)('%s during the migration', ([, lose]) => {
    const scenario = new Scenario();
    scenario.ordered('n1', 'migrate_to');
    lose(scenario);
    // Either the migration is still known and `vm` is left alone, or `vm` is probed first.
    expect(movingResources(scenario.cib).length > 0 || (!scenario.knowsVmOn('n2') && isProbedFirst(scenario))).toBe(
      true,
    );
  });

  test.for(ways)('%s after it has left the source', ([, lose]) => {
    const scenario = new Scenario();
    scenario.ordered('n1', 'migrate_to');
    scenario.ended('n1', 'migrate_to');
    scenario.ordered('n2', 'migrate_from');
    lose(scenario);
    expect(isProbedFirst(scenario)).toBe(true);
  });

  test('a monitor on the source finishes after the migration command', () => {
    const scenario = new Scenario();
    scenario.ordered('n1', 'migrate_to');
    scenario.ended('n1', 'monitor', { id: 'vm_monitor_10000', intervalMs: 10_000, exitCode: 1 });
    expect(
      nodeState(scenario.cib, 'n1')
        ?.history.find(({ id }) => id === 'vm')
        ?.operations.map(({ id }) => id),
    ).toContain('vm_pending_0');
  });
});

const omit = (record: OperationRecord, name: string): OperationRecord =>
  Object.fromEntries(Object.entries(record).filter(([key]) => key !== name)) as unknown as OperationRecord;

test.for([
  ['has not left', (): void => undefined],
  ['has left', (scenario: Scenario): void => scenario.ended('n1', 'migrate_to')],
] as const)('a node that leaves gracefully may be running an incoming migration: it %s its source', ([, happens]) => {
  const scenario = new Scenario();
  scenario.ordered('n1', 'migrate_to');
  happens(scenario);
  const { cib } = applyDepartures(scenario.cib, [{ name: 'n2', incarnation: 2, cause: 'left' }]);
  const { actions, orderings } = schedule(cib, { now: 10_000_000 }).transition;
  const fencing = actions.findIndex(({ kind, node }) => kind === 'fence' && node === 'n2');
  const start = actions.findIndex(({ key, kind }) => key === 'vm_start_0' && kind === 'rsc');
  expect(fencing).toBeGreaterThanOrEqual(0);
  expect(start < 0 || orderings.some(([first]) => first === fencing)).toBe(true);
});

describe("a migration target's history", () => {
  test('is ignored during the migration', () => {
    const scenario = new Scenario();
    scenario.ordered('n1', 'migrate_to');
    scenario.ended('n2', 'stop');
    expect(scenario.knowsVmOn('n2')).toBe(false);
    scenario.join('n2', 9, ['vm']);
    expect(scenario.knowsVmOn('n2')).toBe(false);
    scenario.ended('n1', 'migrate_to', { exitCode: 1 });
    expect(isProbedFirst(scenario)).toBe(true);
  });

  test('is cleared together with that of a node from which the resource may have migrated on', () => {
    const scenario = new Scenario();
    scenario.ended('n1', 'migrate_to');
    scenario.ended('n2', 'migrate_to', { migrateSource: 'n2', migrateTarget: 'n3' });
    scenario.ended('n1', 'migrate_to'); // and back, as reported by n1
    scenario.fenced('n1');
    expect([scenario.knowsVmOn('n2'), scenario.knowsVmOn('n3')]).toEqual([false, false]);
  });

  test('is kept if the target has reported the resource before the source departs', () => {
    const scenario = new Scenario();
    scenario.ordered('n1', 'migrate_to');
    scenario.ended('n1', 'migrate_to');
    scenario.ended('n2', 'migrate_from');
    scenario.ended('n1', 'stop');
    scenario.fenced('n1');
    expect(scenario.knowsVmOn('n2')).toBe(true);
    expect(scenario.forgotten).toEqual([]);
  });

  test('is kept if the source rejoins with the record of a completed migration', () => {
    const scenario = new Scenario();
    scenario.ended('n1', 'migrate_to');
    scenario.ended('n2', 'migrate_from');
    const history = nodeState(scenario.cib, 'n1')?.history ?? [];
    const asTold = history.map((entry) => ({
      ...entry,
      operations: entry.operations.map((record) => omit(record, 'isClosed')),
    }));
    scenario.say('n1', { type: 'join', incarnation: 9, history: asTold, attributes: {} });
    scenario.fenced('n1');
    expect(scenario.knowsVmOn('n2')).toBe(true);
  });

  test('is discarded if a source rejoins with a previously unknown migration', () => {
    const scenario = new Scenario();
    const sent = scenario.record('migrate_to', { exitCode: 1, status: 2 });
    const stopped = scenario.record('stop');
    scenario.say('n2', { type: 'cleaned', resource: 'vm', node: 'n1', isWhole: true });
    scenario.ended('n2', 'stop', { lastChange: 5000 });
    const history = [{ id: 'vm', agent, operations: [stopped, sent] }];
    scenario.say('n1', { type: 'join', incarnation: 9, history, attributes: {} });
    const { actions } = schedule(policyInput(scenario.cib, true), { now: 10_000_000 }).transition;
    expect(actions.some(({ key, node }) => key === 'vm_stop_0' && node === 'n2')).toBe(true);
  });

  test("is also cleared in the target's LRM, which would otherwise restore it after a restart", () => {
    const scenario = new Scenario();
    scenario.ordered('n1', 'migrate_to');
    scenario.fenced('n1');
    expect(scenario.forgotten).toEqual([{ node: 'n2', resource: 'vm' }]);
  });

  test('is kept if the target cannot be probed and may be running the resource', () => {
    const scenario = new Scenario();
    scenario.ordered('n1', 'migrate_to');
    scenario.ended('n1', 'migrate_to');
    scenario.ordered('n2', 'migrate_from');
    scenario.cib = {
      ...scenario.cib,
      status: {
        ...scenario.cib.status,
        nodes: scenario.cib.status.nodes.map((state) =>
          state.name === 'n2' ? { ...state, inCluster: 'false' } : state,
        ),
      },
    };
    scenario.fenced('n1');
    expect(scenario.knowsVmOn('n2')).toBe(true);
  });

  test.for(ways)('is discarded when the target rejoins with it, if in the meantime %s', ([, lose]) => {
    const scenario = new Scenario();
    const history = [{ id: 'vm', agent, operations: [scenario.record('monitor', { exitCode: 7 })] }];
    scenario.ordered('n1', 'migrate_to');
    scenario.cib = applyDepartures(scenario.cib, [{ name: 'n2', incarnation: 2, cause: 'lost' }]).cib;
    scenario.ended('n1', 'migrate_to');
    lose(scenario);

    scenario.say('n2', { type: 'join', incarnation: 20, history, attributes: {} });

    expect(scenario.forgotten).toEqual([{ node: 'n2', resource: 'vm' }]);
    expect(isProbedFirst(scenario)).toBe(true);
  });
});

test('a target may receive the resource until it has reported it', () => {
  const scenario = new Scenario();
  const isExpected = (): readonly boolean[] =>
    ['n1', 'n2', 'n3'].map((node) => mayReceive(scenario.cib, node, () => true));
  expect(isExpected()).toEqual([false, false, false]);
  scenario.ordered('n1', 'migrate_to');
  expect(isExpected()).toEqual([false, true, false]);
  // The source may still be sending, so "not running" here is not conclusive.
  scenario.cib = applyDepartures(scenario.cib, [{ name: 'n1', incarnation: 1, cause: 'lost' }]).cib;
  scenario.ended('n2', 'stop');
  expect(isExpected()).toEqual([false, true, false]);
  scenario.join('n1', 1);
  expect(isExpected()).toEqual([false, false, false]);

  scenario.ended('n1', 'migrate_to');
  expect(isExpected()).toEqual([false, true, false]);
  scenario.ended('n2', 'migrate_from');
  expect(isExpected()).toEqual([false, false, false]);
});

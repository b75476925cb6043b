import { type Cib, importCib, type OperationRecord, withClusterFacts, withQuorum } from '@systole/cib';
import { schedule, type TransitionAction } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { applyDepartures, applyMessage, type Applied } from '../src/replication/apply-message.ts';
import type { ControllerMessage } from '../src/contract/messages.ts';
import { movingResources } from '../src/dc/moving-resources.ts';
import { nodeState } from '../src/status/node-state.ts';
import { mayReceive } from '../src/status/open-migrations.ts';
import { action } from './bus.ts';

const agent = { class: 'ocf', provider: 'systole', type: 'vm' };
/** The digest of no parameters. */
const digest = 'f2317cad3d54cec5d7d7aa7d0bf35cf8';

/** Three members, a fence device, and `vm`, which may migrate and is wanted on n3 from now on. */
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

/** A cluster to which messages are told one after another. */
class Told {
  cib = configured();
  forgotten: Applied['forgotten'] = [];
  #calls = 0;
  readonly #features: number | undefined;

  constructor(features?: number) {
    this.#features = features;
    for (const [index, name] of ['n1', 'n2', 'n3'].entries()) this.join(name, index + 1);
    for (const name of ['n1', 'n2', 'n3']) {
      for (const resource of ['vm', 'db', 'power']) this.ended(name, 'monitor', { exitCode: 7 }, resource);
    }
    this.ended('n1', 'start');
  }

  say(from: string, message: ControllerMessage): void {
    const applied = applyMessage(this.cib, from, message, this.#features);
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

/** Whether `vm` is looked for on n2 before it starts anywhere; a plan without a start is well, too. */
function isLookedForFirst({ cib }: Told): boolean {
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

/** The four ways to lose the only record that names n2, where `vm` is by then. */
const ways: readonly (readonly [string, (told: Told) => void])[] = [
  [
    'another DC orders it to migrate elsewhere',
    (told) => {
      told.ordered('n1', 'migrate_to', 'n3', 'n3');
      told.ended('n1', 'migrate_to', { exitCode: 1, migrateTarget: 'n3' });
    },
  ],
  ["the source's daemon is killed, comes back and finds it gone", (told) => told.join('n1', 9)],
  ['the source is fenced by an operator', (told) => told.fenced('n1')],
  [
    'it is cleaned up on the source alone',
    (told) => told.say('n2', { type: 'cleaned', resource: 'vm', node: 'n1', isWhole: true }),
  ],
  [
    "the source is fenced for another resource's failed stop",
    (told) => {
      told.ended('n1', 'stop', { exitCode: 1 }, 'db');
      told.fenced('n1');
    },
  ],
];

describe('a virtual machine that migrates is not started a second time when', () => {
  test.for(ways)('%s while it is on its way', ([, lose]) => {
    const told = new Told();
    told.ordered('n1', 'migrate_to');
    lose(told);
    // Either it is still known that it is on its way, and nothing is done with it; or it is looked for.
    expect(movingResources(told.cib).length > 0 || (!told.knowsVmOn('n2') && isLookedForFirst(told))).toBe(true);
  });

  test.for(ways)('%s after it has left', ([, lose]) => {
    const told = new Told();
    told.ordered('n1', 'migrate_to');
    told.ended('n1', 'migrate_to');
    told.ordered('n2', 'migrate_from');
    lose(told);
    expect(isLookedForFirst(told)).toBe(true);
  });

  test('a monitor of the source ends after the order to migrate', () => {
    const told = new Told();
    told.ordered('n1', 'migrate_to');
    told.ended('n1', 'monitor', { id: 'vm_monitor_10000', intervalMs: 10_000, exitCode: 1 });
    expect(
      nodeState(told.cib, 'n1')
        ?.history.find(({ id }) => id === 'vm')
        ?.operations.map(({ id }) => id),
    ).toContain('vm_pending_0');
  });
});

const omit = (record: OperationRecord, name: string): OperationRecord =>
  Object.fromEntries(Object.entries(record).filter(([key]) => key !== name)) as unknown as OperationRecord;

test.for([
  ['has not left', (): void => undefined],
  ['has left', (told: Told): void => told.ended('n1', 'migrate_to')],
] as const)('a node that leaves in order may run what is on its way there: it %s its source', ([, happens]) => {
  const told = new Told();
  told.ordered('n1', 'migrate_to');
  happens(told);
  const { cib } = applyDepartures(told.cib, [{ name: 'n2', incarnation: 2, cause: 'left' }]);
  const { actions, orderings } = schedule(cib, { now: 10_000_000 }).transition;
  const fencing = actions.findIndex(({ kind, node }) => kind === 'fence' && node === 'n2');
  const start = actions.findIndex(({ key, kind }) => key === 'vm_start_0' && kind === 'rsc');
  expect(fencing).toBeGreaterThanOrEqual(0);
  expect(start < 0 || orderings.some(([first]) => first === fencing)).toBe(true);
});

describe('what is known of a target', () => {
  test('is nothing while the resource is on its way there, whatever it says', () => {
    const told = new Told();
    told.ordered('n1', 'migrate_to');
    told.ended('n2', 'stop');
    expect(told.knowsVmOn('n2')).toBe(false);
    told.join('n2', 9, ['vm']);
    expect(told.knowsVmOn('n2')).toBe(false);
    told.ended('n1', 'migrate_to', { exitCode: 1 });
    expect(isLookedForFirst(told)).toBe(true);
  });

  test('goes with that of the node from which it may have gone on', () => {
    const told = new Told();
    told.ended('n1', 'migrate_to');
    told.ended('n2', 'migrate_to', { migrateSource: 'n2', migrateTarget: 'n3' });
    told.ended('n1', 'migrate_to'); // and back, as n1 tells it
    told.fenced('n1');
    expect([told.knowsVmOn('n2'), told.knowsVmOn('n3')]).toEqual([false, false]);
  });

  test('stays when it has told how the resource is there, and the source then goes', () => {
    const told = new Told();
    told.ordered('n1', 'migrate_to');
    told.ended('n1', 'migrate_to');
    told.ended('n2', 'migrate_from');
    told.ended('n1', 'stop');
    told.fenced('n1');
    expect(told.knowsVmOn('n2')).toBe(true);
    expect(told.forgotten).toEqual([]);
  });

  test('stays when the source comes back with the record of a migration that was over', () => {
    const told = new Told();
    told.ended('n1', 'migrate_to');
    told.ended('n2', 'migrate_from');
    const history = nodeState(told.cib, 'n1')?.history ?? [];
    const asTold = history.map((entry) => ({
      ...entry,
      operations: entry.operations.map((record) => omit(record, 'isClosed')),
    }));
    told.say('n1', { type: 'join', incarnation: 9, history: asTold, attributes: {} });
    told.fenced('n1');
    expect(told.knowsVmOn('n2')).toBe(true);
  });

  test('counts for nothing when a source comes back with a migration that nobody knew of', () => {
    const told = new Told();
    const sent = told.record('migrate_to', { exitCode: 1, status: 2 });
    const stopped = told.record('stop');
    told.say('n2', { type: 'cleaned', resource: 'vm', node: 'n1', isWhole: true });
    told.ended('n2', 'stop', { lastChange: 5000 });
    const history = [{ id: 'vm', agent, operations: [stopped, sent] }];
    told.say('n1', { type: 'join', incarnation: 9, history, attributes: {} });
    const { actions } = schedule(withClusterFacts(told.cib), { now: 10_000_000 }).transition;
    expect(actions.some(({ key, node }) => key === 'vm_stop_0' && node === 'n2')).toBe(true);
  });

  test('is forgotten by its resource manager as well, whose next run would bring it back', () => {
    const told = new Told();
    told.ordered('n1', 'migrate_to');
    told.fenced('n1');
    expect(told.forgotten).toEqual([{ node: 'n2', resource: 'vm' }]);
  });

  test('stays where nobody can look, if it may run there', () => {
    const told = new Told();
    told.ordered('n1', 'migrate_to');
    told.ended('n1', 'migrate_to');
    told.ordered('n2', 'migrate_from');
    told.cib = {
      ...told.cib,
      status: {
        ...told.cib.status,
        nodes: told.cib.status.nodes.map((state) => (state.name === 'n2' ? { ...state, inCluster: 'false' } : state)),
      },
    };
    told.fenced('n1');
    expect(told.knowsVmOn('n2')).toBe(true);
  });

  test.for(ways)('counts for nothing when it comes back with it, and meanwhile %s', ([, lose]) => {
    const told = new Told();
    const history = [{ id: 'vm', agent, operations: [told.record('monitor', { exitCode: 7 })] }];
    told.ordered('n1', 'migrate_to');
    told.cib = applyDepartures(told.cib, [{ name: 'n2', incarnation: 2, cause: 'lost' }]).cib;
    told.ended('n1', 'migrate_to');
    lose(told);

    told.say('n2', { type: 'join', incarnation: 20, history, attributes: {} });

    expect(told.forgotten).toEqual([{ node: 'n2', resource: 'vm' }]);
    expect(isLookedForFirst(told)).toBe(true);
  });

  test('is not noted as arrived while a member of an earlier release would not note it', () => {
    const told = new Told(8);
    told.ordered('n1', 'migrate_to');
    told.cib = applyDepartures(told.cib, [{ name: 'n2', incarnation: 2, cause: 'lost' }], 8).cib;
    told.fenced('n1');
    expect(told.knowsVmOn('n2')).toBe(false);
  });

  test('stays while a member of an earlier release would keep it', () => {
    const told = new Told(1);
    told.ordered('n1', 'migrate_to');
    told.fenced('n1');
    expect(told.knowsVmOn('n2')).toBe(true);
  });
});

test('a node may receive what is sent there until it has told of it', () => {
  const told = new Told();
  const isExpected = (): readonly boolean[] => ['n1', 'n2', 'n3'].map((node) => mayReceive(told.cib, node));
  expect(isExpected()).toEqual([false, false, false]);
  told.ordered('n1', 'migrate_to');
  expect(isExpected()).toEqual([false, true, false]);
  // Without its source, which sends on: that nothing runs here now says nothing of the next moment.
  told.cib = applyDepartures(told.cib, [{ name: 'n1', incarnation: 1, cause: 'lost' }]).cib;
  told.ended('n2', 'stop');
  expect(isExpected()).toEqual([false, true, false]);
  told.join('n1', 1);
  expect(isExpected()).toEqual([false, false, false]);

  told.ended('n1', 'migrate_to');
  expect(isExpected()).toEqual([false, true, false]);
  told.ended('n2', 'migrate_from');
  expect(isExpected()).toEqual([false, false, false]);
});

/** The DC waits for a lost node's lease, and that node does not rejoin after a takeover. */
import {
  type Cib,
  declaredSoleCopy,
  emptyCib,
  hasLeaseExpired,
  nodeFacts,
  type ResourceHistory,
  withSoleCopy,
} from '@systole/cib';
import { expect, test } from 'vitest';
import { fastWiki, wikiLease } from '../../../test/support/fast-failover.ts';
import { configured } from '../../diagnostics/test/support.ts';
import { isLost, mayRun, nodeState } from '../src/index.ts';
import { takenOverService } from '../src/status/leases.ts';
import { editNodeState } from '../src/status/node-state.ts';
import { Bus } from './bus.ts';

const [all, survivors] = [
  ['n1', 'n2', 'n3'],
  ['n2', 'n3'],
];
/** Until the quorum is exclusive, the lease, the clocks' drift, and the guard. */
const waitMs = 700 + 1000 + 10 + 200;

const after = (operation: string, id: string, exitCode = 0, status = 0): ResourceHistory => ({
  id,
  agent: { class: 'ocf', provider: 'systole', type: 'volume' },
  operations: [
    { id: `${id}_last_0`, key: `${id}_${operation}_0`, operation, intervalMs: 0, callId: 1, exitCode, status },
  ],
});
const running = [after('promote', 'wiki-volume'), after('start', 'wiki-server'), after('start', 'other')];

function view(bus: Bus, names: readonly string[], quorum: object = { exclusiveAfterMs: 700 }): void {
  bus.view(names, { quorum: 'lost' });
  for (const name of names) bus.give(name, { type: 'quorum', state: 'held', reason: '', ...quorum });
  bus.run();
}

function withoutN1(quorum?: object, lease: string | null = wikiLease): Bus {
  const bus = new Bus();
  const cib = { ...emptyCib, configuration: configured(fastWiki) };
  for (const name of all) bus.add(name, { state: { cib, records: [] }, lineage: 0 });
  bus.give('n1', { type: 'lrmReady', history: running });
  view(bus, all);
  bus.say('n1', { type: 'attributes', node: 'n1', values: { [nodeFacts.leases.name]: lease } });
  bus.run();
  view(bus, survivors, quorum);
  return bus;
}

function isExpiredAfter(bus: Bus, ms: number): boolean {
  bus.now += ms;
  for (const name of survivors) bus.give(name, { type: 'timerExpired', id: 'crm.leases' });
  bus.run();
  return hasLeaseExpired(nodeState(bus.cib('n3'), 'n1'), 'wiki-server');
}

function expired(): Bus {
  const bus = withoutN1();
  expect(isExpiredAfter(bus, waitMs)).toBe(true);
  return bus;
}

test('only the leased resources count as stopped, and only after the whole wait', () => {
  const bus = withoutN1();
  const timers = survivors
    .flatMap((name) => bus.node(name).effects)
    .filter((one) => 'id' in one && one.id === 'crm.leases');
  expect(timers).toMatchObject([{ delayMs: waitMs }]);
  expect([isExpiredAfter(bus, waitMs - 1), isExpiredAfter(bus, 1)]).toEqual([false, true]);
  const lost = bus.cib('n3').status.nodes.filter(isLost);
  expect(lost.flatMap(({ history }) => history.filter(mayRun)).map(({ id }) => id)).toEqual(['other']);
  view(bus, survivors);
  isExpiredAfter(bus, waitMs);
  expect(bus.reports('n3', 'lease.expired')).toHaveLength(1);
});

test('a new view restarts the wait, and voids an announcement from the previous one', () => {
  const bus = withoutN1();
  bus.now += 1000;
  view(bus, survivors);
  bus.say('n2', { type: 'leaseExpired', node: 'n1', service: 'wiki', view: 2 });
  expect([isExpiredAfter(bus, waitMs - 1), isExpiredAfter(bus, 1)]).toEqual([false, true]);
});

test('nothing expires without a published lease, or without exclusive quorum', () => {
  const uncertain = withoutN1();
  for (const name of survivors) uncertain.give(name, { type: 'quorum', state: 'uncertain', reason: '' });
  for (const bus of [withoutN1(undefined, null), withoutN1({}), uncertain])
    expect(isExpiredAfter(bus, 60_000)).toBe(false);
});

test('a node that returns before the takeover joins, and its lease counts again', () => {
  const bus = expired();
  view(bus, all);
  expect(nodeState(bus.cib('n3'), 'n1')?.join).toBe('member');
  expect(isExpiredAfter(bus, 60_000)).toBe(false);
});

const promotion = { type: 'join', incarnation: 2, attributes: {}, history: [after('promote', 'wiki-volume')] };

test('a node that returns after the takeover resets itself, and its join is ignored', () => {
  const bus = expired();
  bus.say('n2', promotion);
  bus.say('n1', { type: 'join', incarnation: 1, attributes: {}, history: running });
  bus.run();
  view(bus, all);
  expect(bus.node('n1').effects.filter(({ type }) => type === 'resetSelf')).toMatchObject([{ isOverdue: true }]);
  expect(nodeState(bus.cib('n3'), 'n1')?.join).toBe('down');
});

const recording = (cib: Cib, name: string, node: string): Cib =>
  withSoleCopy({ ...cib, status: { ...cib.status, copies: {} } }, { name }, declaredSoleCopy(node, 'created'));

test('the record or a promotion shows a takeover, which concerns only a node that still uses the volume', () => {
  const cib = expired().cib('n3');
  const recorded = (node: string): Cib => recording(cib, 'wiki', node);
  const onN2 = (history: ResourceHistory): Cib =>
    editNodeState(cib, 'n2', (state) => ({ ...state, history: [history] }));
  expect(takenOverService(onN2(after('promote', 'wiki-volume', 193, -1)), 'n1', running)).toBe('wiki');
  expect(takenOverService(recorded('n2'), 'n1', running)).toBe('wiki');
  expect(
    takenOverService(recorded('n2'), 'n1', [after('stop', 'wiki-volume'), after('start', 'other')]),
  ).toBeUndefined();
  for (const other of [
    recorded('n1'),
    onN2(after('promote', 'wiki-volume', 1)),
    onN2(after('start', 'wiki-volume')),
    onN2(after('promote', 'other')),
  ])
    expect(takenOverService(other, 'n1', running)).toBeUndefined();
});

test('a takeover is noticed beside the volume of another service', () => {
  const { status } = expired().cib('n3');
  const configuration = configured(
    `${fastWiki}primitive v ocf:systole:volume params name=mail\nclone mail-data v meta promotable=true`,
  );
  const cib = { ...emptyCib, status, configuration };
  expect(takenOverService(recording(cib, 'wiki', 'n2'), 'n1', running)).toBe('wiki');
  expect(takenOverService(recording(cib, 'mail', 'n2'), 'n1', running)).toBeUndefined();
});

test('an expiry is announced once, however long its delivery takes', () => {
  const bus = withoutN1();
  bus.now += waitMs;
  for (const name of [...survivors, ...survivors]) bus.give(name, { type: 'timerExpired', id: 'crm.leases' });
  const sent = survivors.flatMap((name) => bus.effects(name, 'send'));
  expect(sent.filter(({ message }) => JSON.stringify(message).includes('leaseExpired'))).toHaveLength(1);
});

test('a withdrawal reaches all members before its node may end the guard', () => {
  const bus = withoutN1();
  const request = {
    type: 'setAttributes',
    node: 'n2',
    values: { [nodeFacts.leases.name]: null },
    isPrivate: true,
  } as const;
  bus.give('n2', { type: 'request', requestId: 'withdrawal', request });
  expect(bus.effects('n2', 'send').at(-1)).toMatchObject({ service: 'safe', message: { type: 'attributes' } });
});

import { type Cib, emptyCib, fencingFailures, fencingFailuresAttribute } from '@systole/cib';
import { instant } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';
import { expect, test } from 'vitest';
import { asIfPresent, withoutAbsent } from '../src/dc/grace-plan.ts';
import { noPermits, type Permits, permitKey, StartPermits } from '../src/member/start-permits.ts';
import { action, transition } from './bus.ts';

const absent = { node: 'n1', since: instant(0), until: instant(35_000), isRemote: false, attributes: [] };

/** `web` on n2, whose last completed operation was this one. */
function cibAfter(operation: string): Cib {
  const record = { id: 'web_last_0', operation, intervalMs: 0, callId: 1, exitCode: 0, status: 0 };
  const history = [{ id: 'web', agent: { class: 'lsb', type: 'web' }, operations: [record] }];
  const nodes = [{ id: 'n2', name: 'n2', inCluster: 'true', transientAttributes: [], history }];
  return { ...emptyCib, status: { nodes, tickets: [] } };
}

const inSequence = (...actions: readonly TransitionAction[]): Transition =>
  transition(
    actions,
    actions.slice(1).map((_, index) => [index, index + 1]),
  );
const allowed = (planned: Transition, last: string, permits: Permits = noPermits): readonly string[] =>
  withoutAbsent(planned, cibAfter(last), [{ ...absent, permits }]).actions.map(
    ({ operation, node }) => `${operation} ${node}`,
  );

test('a resource that is active in this partition may move within it', () => {
  expect(allowed(inSequence(action('n2', 'stop'), action('n3', 'start')), 'start')).toEqual(['stop n2', 'start n3']);
});

test('a resource that the absent node may have started is not started or promoted', () => {
  expect(allowed(inSequence(action('n3', 'start')), 'stop')).toEqual([]);
  expect(allowed(inSequence(action('n2', 'stop'), action('n3', 'start')), 'stop')).toEqual([]);
  expect(allowed(inSequence(action('n2', 'demote'), action('n3', 'promote')), 'demote')).toEqual([]);
});

test('a switchover to the absent node neither demotes nor notifies', () => {
  const notify = { ...action('n2', 'notify'), meta: { notify_type: 'pre', notify_operation: 'demote' } };
  expect(allowed(inSequence(notify, action('n2', 'demote'), action('n1', 'promote')), 'promote')).toEqual([]);
});

test('a stop that is not part of a move goes ahead', () => {
  expect(allowed(inSequence(action('n2', 'stop')), 'start')).toEqual(['stop n2']);
});

test('a permit allows as many instances as were active here, and no promotion', () => {
  const permits = { ...noPermits, counts: new Map([[permitKey('started', 'web'), 1]]) };
  expect(allowed(inSequence(action('n3', 'start')), 'stop', permits)).toEqual(['start n3']);
  expect(allowed(inSequence(action('n3', 'start')), 'start', permits)).toEqual([]);
  expect(allowed(inSequence(action('n2', 'start'), action('n3', 'start')), 'stop', permits)).toEqual([]);
  expect(allowed(inSequence(action('n2', 'promote')), 'start', permits)).toEqual([]);
});

/** The permits after `lost` has left a view of n1, n2 and n3. */
function afterLoss(lost: string, knowsAllCommands: boolean, cib: Cib): StartPermits {
  const permits = new StartPermits();
  const previous = ['n1', 'n2', 'n3'];
  permits.viewInstalled({ previous, members: previous.filter((name) => name !== lost), knowsAllCommands, cib });
  return permits;
}

test('a permit outlives the stop, but not a view with the lost node', () => {
  const permits = afterLoss('n1', false, cibAfter('start'));
  permits.observe(cibAfter('start'), ['n1']);
  permits.observe(cibAfter('stop'), ['n1']);
  expect(permits.of('n1').counts).toEqual(new Map([['started web', 1]]));
  permits.viewInstalled({
    previous: ['n2', 'n3'],
    members: ['n1', 'n2'],
    knowsAllCommands: true,
    cib: cibAfter('stop'),
  });
  permits.observe(cibAfter('start'), ['n1']);
  permits.viewInstalled({ previous: ['n1', 'n2'], members: ['n2'], knowsAllCommands: true, cib: cibAfter('stop') });
  expect(permits.of('n1')).toEqual(noPermits);
});

test('a DC needs no permits if all its commands were delivered, unless quorum is ignored', () => {
  const isUnrestricted = (knowsAllCommands: boolean, policy: string): boolean => {
    const cib = cibAfter('stop');
    const pairs = [
      { name: 'fencing-grace', value: '30s' },
      { name: 'no-quorum-policy', value: policy },
    ];
    const configuration = { ...cib.configuration, options: [{ id: 'options', pairs }] };
    return afterLoss('n2', knowsAllCommands, { ...cib, configuration }).of('n2').isUnrestricted;
  };
  expect(isUnrestricted(true, 'stop')).toBe(true);
  expect(isUnrestricted(false, 'stop')).toBe(false);
  expect(isUnrestricted(true, 'ignore')).toBe(false);
});

test("an absent node's outdated record of failures does not hide the current one", () => {
  const attributes = (value: string) => [{ id: 'status', pairs: [{ name: fencingFailuresAttribute, value }] }];
  const nodes = [
    { id: 'n1', name: 'n1', inCluster: 'false', transientAttributes: [], history: [] },
    {
      id: 'n2',
      name: 'n2',
      inCluster: 'true',
      transientAttributes: attributes('db,stop,n1,1,5, db,stop,n2,1,9,'),
      history: [],
    },
  ];
  const cib = asIfPresent({ ...emptyCib, status: { nodes, tickets: [] } }, [
    { ...absent, attributes: attributes('db,stop,n1,1,5,') },
  ]);
  expect(fencingFailures(cib).map(({ node }) => node)).toEqual(['n1', 'n2']);
});

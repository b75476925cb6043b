import { expect, test } from 'vitest';
import {
  ClusterQueries,
  openQueriesMax,
  openServiceQueriesMax,
  partCharactersMax,
  readClusterQuery,
} from '../../src/routing/cluster-query.ts';

const question = { what: 'events', since: 0 } as const;

test('the response is sent once every member has replied with its part', () => {
  const asking = new ClusterQueries('n1');
  const other = new ClusterQueries('n2');
  const [query] = asking.ask('r1', question, ['n1', 'n2']).messages;
  expect(query?.node).toBeUndefined();

  const own = asking.delivered('n1', query?.message).collect;
  const theirs = other.delivered('n1', query?.message).collect;
  expect(theirs).toMatchObject({ askedBy: 'n1', question });

  expect(asking.collected(own?.id ?? '', 'n1', 'one').answer).toBeUndefined();
  const [told] = other.collected(theirs?.id ?? '', 'n1', 'two').messages;
  expect(told).toMatchObject({ to: 'gathering', node: 'n1' });
  expect(asking.delivered('n2', told?.message).answer).toEqual({
    requestId: 'r1',
    answer: {
      ok: true,
      value: {
        parts: [
          { node: 'n1', body: 'one' },
          { node: 'n2', body: 'two' },
        ],
        missing: [],
      },
    },
  });
});

test('members that do not reply in time are listed', () => {
  const asking = new ClusterQueries('n1');
  const { timer } = asking.ask('r1', question, ['n1', 'n2', 'n3']);
  asking.collected('n1/1', 'n1', 'one');
  expect(asking.expired(timer ?? '').answer?.answer).toMatchObject({ value: { missing: ['n2', 'n3'] } });
  expect(asking.expired(timer ?? '')).toEqual({ messages: [] });
});

test('a single node sends no messages', () => {
  const alone = new ClusterQueries('n1');
  const { messages, collect } = alone.ask('r1', question, []);
  expect(messages).toEqual([]);
  expect(alone.collected(collect?.id ?? '', 'n1', 'one').answer?.answer).toMatchObject({ ok: true });
});

test('replies are validated: non-members, duplicates, oversized and malformed replies', () => {
  const asking = new ClusterQueries('n1');
  asking.ask('r1', question, ['n1', 'n2']);
  const told = (body: string) => ({ type: 'told', id: 'n1/1', body });
  expect(asking.delivered('n9', told('x'))).toEqual({ messages: [] });
  expect(asking.delivered('n2', told('x'.repeat(partCharactersMax + 1)))).toEqual({ messages: [] });
  expect(asking.delivered('n2', { type: 'ask', id: 'y', question: { what: 'all', since: 0 } })).toEqual({
    messages: [],
  });
  expect(asking.delivered('n2', undefined)).toEqual({ messages: [] });
  expect(asking.delivered('n2', told('x')).answer).toBeUndefined();
  expect(asking.delivered('n2', told('x')).answer).toBeUndefined();
});

test('the number of concurrent queries is limited for each kind', () => {
  const asking = new ClusterQueries('n1');
  for (let n = 0; n < openQueriesMax; n += 1) expect(asking.ask(`r${n}`, question, ['n2']).answer).toBeUndefined();
  expect(asking.ask('last', question, ['n2']).answer?.answer).toMatchObject({ ok: false, code: 'refused' });
  const survey = { what: 'service', request: { name: 'web' } } as const;
  for (let n = 0; n < openServiceQueriesMax; n += 1) expect(asking.ask(`s${n}`, survey, ['n2']).answer).toBeUndefined();
  expect(asking.ask('last', survey, ['n2']).answer?.answer).toMatchObject({ ok: false, code: 'refused' });
});

test('a query is accepted only if this release knows it and its path stays inside the directory', () => {
  expect(readClusterQuery({ what: 'inputs', since: 5, more: 1 })).toEqual({ what: 'inputs', since: 5 });
  expect(readClusterQuery({ what: 'input', transition: 'tr_V1StGX-_' })).toEqual({
    what: 'input',
    transition: 'tr_V1StGX-_',
  });
  for (const transition of ['', 'tr_', 'tr_../key', '/etc/passwd', `tr_${'x'.repeat(65)}`, 7, undefined])
    expect(readClusterQuery({ what: 'input', transition })).toBeUndefined();
  expect(readClusterQuery({ what: 'events' })).toBeUndefined();
  expect(readClusterQuery({ what: 'weather', since: 0 })).toBeUndefined();
});

/** The link to a guest that runs on this member: how long it is waited for, and when it counts as lost. */
import { emptyCib } from '@systole/cib';
import { instant } from '@systole/kernel';
import type { AskConnection } from '@systole/lrm';
import { expect, test } from 'vitest';
import { checkFromRemote } from '../src/protocol.ts';
import { RemoteLinks } from '../src/remote-links.ts';

const start = (operation: string, intervalMs = 0): AskConnection => ({
  type: 'askConnection',
  requestId: `${operation}/${intervalMs}`,
  connection: 'g1',
  container: 'vm',
  operation,
  intervalMs,
  parameters: { addr: '192.0.2.7' },
  timeoutMs: 60_000,
});
const welcome = {
  type: 'welcome',
  protocol: 1,
  incarnation: 7,
  number: 0,
  history: [],
  attributes: {},
  underWay: [],
  untold: [],
};

function host(hasQuorum = true) {
  let now = 0;
  const links = new RemoteLinks(
    { self: 'n1', cib: () => emptyCib, termOf: () => ({ term: '1.5', holder: 'n1' }), mayHold: () => hasQuorum },
    instant(now),
  );
  let link = 0;
  const told: object[] = [];
  const refused: object[] = [];
  const give = (input: Parameters<typeof links.step>[0]): void => {
    for (const effect of links.step(input, instant(now))) {
      if (effect.type === 'dialRemote') link = effect.link;
      if (effect.type === 'toLrm') told.push(effect.input);
      if (effect.type === 'toCrm' && effect.input.type === 'remoteTold' && effect.input.message.type === 'refused')
        refused.push(effect.input.message);
    }
  };
  return {
    links,
    give,
    refused,
    /** The results passed to the local resource manager since the last call. */
    told: () => told.splice(0),
    connect: () => {
      give({ type: 'remoteOpened', link });
      give({ type: 'remoteReceived', link, message: welcome });
    },
    /** Refuses every connection attempt for this long. */
    refuse: (forMs: number) => {
      for (const end = now + forMs; now < end; now += 250) {
        give({ type: 'lookAround' });
        give({ type: 'remoteClosed', link, reason: 'connection refused', isRefused: true });
      }
    },
  };
}

test('a booting guest is waited for until its start times out, and then the start fails', () => {
  const booting = host();
  booting.give(start('start'));
  booting.refuse(50_000);
  expect(booting.told()).toEqual([]);
  booting.connect();
  expect(booting.told()).toMatchObject([{ type: 'connectionAnswered', result: { status: 0, exitCode: 0 } }]);

  const dead = host();
  dead.give(start('start'));
  dead.refuse(60_000);
  expect(dead.told()).toMatchObject([
    { result: { status: 2, exitReason: 'g1 was not reached in time: connection refused' } },
  ]);
});

test('a link that is down for 10 s fails the monitor; after a shorter outage it reconnects silently', () => {
  const { give, connect, refuse, told, links } = host();
  give(start('start'));
  connect();
  told();
  refuse(8000);
  give(start('monitor', 30_000));
  expect(told()).toMatchObject([{ requestId: 'monitor/30000', result: { exitCode: 0 } }]);
  connect();
  expect(links.held).toEqual(['g1']);
  refuse(10_500);
  expect(told()).toMatchObject([{ type: 'hint', resource: 'g1' }]);
  give(start('monitor', 30_000));
  expect(told()).toMatchObject([{ result: { exitCode: 1, exitReason: 'connection refused' } }]);
});

test('a host without quorum keeps its guest links, since no other member can take them over', () => {
  const { give, connect, links } = host(false);
  give(start('start'));
  connect();
  give({ type: 'releaseRemotes', reason: 'this member has no quorum' });
  expect(links.held).toEqual(['g1']);
  give({ type: 'releaseRemotes', node: 'g1', reason: 'it was fenced' });
  expect(links.held).toEqual([]);
});

test('commands for a failed guest are not waited for, but one that may have started stays pending', () => {
  const { give, connect, refuse, refused } = host();
  const order = (operationId: string): void =>
    give({ type: 'relay', node: 'g1', term: '1.5', order: { type: 'forget', operationId, resource: 'web' } });
  give(start('start'));
  connect();
  order('sent');
  refuse(10_500);
  order('unsent');
  expect(refused).toEqual([]);
  give(start('monitor', 30_000));
  order('late');
  expect(refused).toMatchObject([
    { operationId: 'unsent', resource: 'web' },
    { operationId: 'sent' },
    { operationId: 'late' },
  ]);
  expect(refused[1]).not.toHaveProperty('resource');
});

test("a replica's container is monitored as soon as its link closes", () => {
  const { give, connect, refuse, told } = host();
  give({ ...start('start'), isReplica: true });
  connect();
  told();
  refuse(1000);
  expect(told()).toMatchObject([{ type: 'hint', resource: 'vm', isUrgent: true }]);
});

test('an executor that supports only a later protocol is rejected, with a remedy', () => {
  expect(checkFromRemote({ ...welcome, protocol: 3 })).toMatchObject({
    error: 'it uses protocol 3, but this cluster supports only 1: upgrade the members first',
  });
});

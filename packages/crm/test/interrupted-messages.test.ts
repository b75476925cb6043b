import { describe, expect, test } from 'vitest';
import { clusterOption, diff, earlierConfigurationsMax } from '@systole/cib';
import { nodeState, transientAttributes, lastSuperseded } from '../src/index.ts';
import { Bus } from './bus.ts';

const three = ['alpha', 'beta', 'gamma'];
const majority = ['alpha', 'beta'];

function cluster(): Bus {
  const bus = new Bus();
  for (const name of three) bus.add(name);
  bus.view(three);
  return bus;
}

function setAttribute(bus: Bus, value: string, more: { readonly isPrivate?: true } = {}): void {
  const request = { type: 'setAttributes', node: 'beta', values: { note: value }, ...more } as const;
  bus.give('beta', { type: 'request', requestId: `set ${value}`, request });
}

const noteOn = (bus: Bus): string | undefined => transientAttributes(nodeState(bus.cib('alpha'), 'beta')).get('note');

describe('a message that was not delivered in its view', () => {
  test('is sent once in the next view, even if its rejection arrives later', () => {
    const bus = cluster();
    setAttribute(bus, 'first');
    const lost = bus.loseOrder();
    bus.view(majority, { cause: 'left' });
    expect(noteOn(bus)).toBe('first');

    setAttribute(bus, 'second');
    for (const messageId of lost) bus.give('beta', { type: 'rejected', messageId, reason: 'viewEnded' });
    bus.run();
    bus.view(majority);
    expect(noteOn(bus)).toBe('second');
  });

  test('is not resent after its client was notified that the outcome is unknown', () => {
    const bus = cluster();
    bus.setOption('beta', 'q', 'batch-limit', '7');
    const [messageId] = bus.loseOrder();
    bus.give('beta', { type: 'timerExpired', id: `crm.request.${messageId}` });
    bus.view(majority);
    expect(bus.answer('beta', 'q')).toMatchObject({ ok: false, code: 'timedOut' });
    expect(clusterOption(bus.cib('beta').configuration, 'batch-limit')).toBe(0);
  });

  test('is rejected immediately if it is too large', () => {
    const bus = cluster();
    bus.setOption('beta', 'q', 'batch-limit', '7');
    for (const messageId of bus.loseOrder()) bus.give('beta', { type: 'rejected', messageId, reason: 'tooLarge' });
    expect(bus.answer('beta', 'q')).toMatchObject({ ok: false, code: 'invalid' });
  });
});

describe('a change whose sender is partitioned', () => {
  function cutOff(deliveredTo: readonly string[]): Bus {
    const bus = cluster();
    bus.setOption('gamma', 'q', 'batch-limit', '7');
    bus.deliverOnlyTo(deliveredTo);
    bus.view(majority);
    return bus;
  }

  test('has an unknown outcome when the sender loses quorum', () => {
    const bus = cutOff(majority);
    bus.view(['gamma'], { quorum: 'lost' });
    expect(bus.answer('gamma', 'q')).toMatchObject({ ok: false, code: 'timedOut' });
  });

  test('has an unknown outcome if its second attempt conflicts, since another member may have applied the first', () => {
    const bus = cluster();
    bus.setOption('beta', 'q', 'batch-limit', '7');
    bus.loseOrder();
    bus.setOption('alpha', 'other', 'batch-limit', '9');
    bus.run();
    bus.view(majority);
    expect(bus.answer('beta', 'q')).toMatchObject({ ok: false, code: 'timedOut' });
  });

  test('is acknowledged, and not applied again, if the others have applied it', () => {
    const bus = cutOff(majority);
    const cib = bus.cib('alpha');
    const change = diff(cib, { ...cib, configuration: { ...cib.configuration, options: [] } });
    bus.give('alpha', { type: 'request', requestId: 'undo', request: { type: 'change', change, user: 'other' } });
    bus.run();
    bus.view(three);
    expect(bus.answer('gamma', 'q')).toMatchObject({ ok: true });
    expect(clusterOption(bus.cib('gamma').configuration, 'batch-limit')).toBe(0);
  });

  test('is sent again if the others have not applied it', () => {
    const bus = cutOff([]);
    bus.view(three);
    expect(bus.answer('gamma', 'q')).toMatchObject({ ok: true });
    expect(clusterOption(bus.cib('alpha').configuration, 'batch-limit')).toBe(7);
  });

  test('has an unknown outcome if the history no longer reaches back to it', () => {
    const bus = cutOff(majority);
    for (let count = 0; count < earlierConfigurationsMax; count++) {
      bus.setOption('alpha', `r${count}`, `x-${count}`, '1');
      bus.run();
    }
    bus.view(three);
    expect(bus.answer('gamma', 'q')).toMatchObject({ ok: false, code: 'timedOut' });
  });

  test.for([false, true])('is not a split brain if only the sender has applied it (restarted: %s)', (isRestarted) => {
    const bus = cutOff(['gamma']);
    bus.view(['gamma'], { quorum: 'lost' });
    const { replica, rank, lastCommit } = bus.node('gamma').controller;
    const saved = { state: replica.state, ...rank, lastCommit };
    if (isRestarted) bus.add('gamma', saved);
    bus.view(three);
    expect(bus.reports('gamma', 'cib.gaveWay')).toEqual([]);
    expect(bus.reports('gamma', 'cib.rolledBack')).toHaveLength(1);
    expect(lastSuperseded(bus.node('alpha').controller.replica.state)).toBeUndefined();
  });

  test('is kept in the history if it was acknowledged and the others lack it', () => {
    const bus = cluster();
    bus.setOption('gamma', 'q', 'batch-limit', '7');
    const before = bus.node('alpha').controller.replica.state;
    bus.run();
    bus.add('alpha', { state: before, lineage: 1 });
    bus.view(['alpha']);
    bus.view(['alpha', 'gamma']);
    expect(bus.reports('gamma', 'cib.gaveWay')).toHaveLength(1);
  });
});

describe('the cluster is idle again', () => {
  test('after a private attribute, without planning', () => {
    const bus = cluster();
    const { length } = bus.effects('alpha', 'schedule');
    setAttribute(bus, 'private', { isPrivate: true });
    bus.run();
    expect(three.map((name) => bus.node(name).controller.state.isSettled)).toEqual([true, true, true]);
    expect(bus.effects('alpha', 'schedule')).toHaveLength(length);
  });

  test('after a configuration has been added to the history', () => {
    const bus = cluster();
    const configuration = { ...bus.cib('beta').configuration, tags: [{ id: 'other', members: [] }] };
    bus.say('beta', { type: 'gaveWay', configuration, what: 'a change', at: 1 });
    bus.run();
    expect(lastSuperseded(bus.node('beta').controller.replica.state)).toBeDefined();
    expect(bus.node('beta').controller.state.isSettled).toBe(true);
  });
});

import { emptyCib } from '@systole/cib';
import { instant } from '@systole/kernel';
import { type EngineStatus, timingProfiles } from '@systole/messaging';
import { expect, test } from 'vitest';
import { Network, type NetworkSettings } from '../../src/network/network.ts';

const link = (id: number) => ({ id, mode: 'multicast', priority: 0, mtu: 1500, family: 4 }) as const;
const settings = { links: [link(0)], linkMode: 'passive', timing: timingProfiles.lan } as const;

/** Messaging's latest status for node 2, the only other member. */
const statusWith = (...links: readonly { readonly link: number; readonly up: boolean }[]): EngineStatus =>
  ({ view: { members: [{ node: 1 }, { node: 2 }] }, peers: [{ node: 2, links }] }) as unknown as EngineStatus;

function inView(initial: NetworkSettings, status: () => EngineStatus): Network {
  const nodes = ['n1', 'n2'];
  const network = new Network({
    self: 'n1',
    nodes,
    settings: initial,
    quorum: {},
    contestedTerm: () => undefined,
    cib: () => emptyCib,
    fencing: () => [],
    nameOf: (node) => `n${node}`,
    status,
  });
  network.step({ type: 'view', number: 1, members: nodes, hasNewMembers: true }, instant(0));
  return network;
}

test('a new link is accepted only once messaging reports it up, not while its state is unknown', () => {
  const before = statusWith({ link: 0, up: true });
  let current = before;
  const network = inView(settings, () => current);
  const change = { type: 'setLink', link: 1, isNew: true, addresses: {}, options: {} } as const;
  const message = { type: 'propose', id: 'n2/1', change } as const;
  network.step({ type: 'delivered', from: 'n2', message }, instant(0));
  const messaging = { ...settings, links: [link(0), link(1)] };
  network.step({ type: 'fileChanged', id: 'n2/1', step: 'apply', messaging }, instant(0));

  const look = (status: EngineStatus, at: number) => {
    current = status;
    return network.step({ type: 'look' }, instant(at));
  };
  expect(look(before, 250)).toMatchObject([{ type: 'startTimer' }]);
  expect(look(statusWith({ link: 0, up: true }, { link: 1, up: false }), 500)).toMatchObject([{ type: 'startTimer' }]);
  const up = statusWith({ link: 0, up: true }, { link: 1, up: true });
  expect(look(up, 750)).toEqual([{ type: 'send', message: { type: 'applied', id: 'n2/1' } }]);
});

test('an updated link is not judged before it would have timed out', () => {
  const both = { ...settings, links: [link(0), link(1)] };
  const status = {
    view: { members: [{ node: 1 }, { node: 2 }] },
    peers: [{ node: 2, links: [0, 1].map((id) => ({ link: id, up: true })) }],
  } as unknown as EngineStatus;
  const change = { type: 'setLink', link: 0, isNew: false, addresses: {}, options: {} } as const;
  const network = inView(both, () => status);
  network.step({ type: 'delivered', from: 'n2', message: { type: 'propose', id: 'n2/1', change } }, instant(0));
  const messaging = { ...both, links: [{ ...link(0), host: '10.0.0.11' }, link(1)] };
  const effects = network.step({ type: 'fileChanged', id: 'n2/1', step: 'apply', messaging }, instant(0));

  const delays = effects.flatMap((effect) => (effect.type === 'startTimer' ? [effect.delayMs] : []));
  expect(delays[0]).toBeGreaterThan(2 * settings.timing.suspectMs);
});

import { instant } from '@systole/kernel';
import { type EngineStatus, timingProfiles } from '@systole/messaging';
import { expect, test } from 'vitest';
import { Network } from '../../src/network/network.ts';

const link = (id: number) => ({ id, mode: 'multicast', priority: 0, mtu: 1500, family: 4 }) as const;
const settings = { links: [link(0)], linkMode: 'passive', timing: timingProfiles.lan } as const;

/** Messaging's latest status for node 2, the only other member. */
const told = (...links: readonly { readonly link: number; readonly up: boolean }[]): EngineStatus =>
  ({ view: { members: [{ node: 1 }, { node: 2 }] }, peers: [{ node: 2, links }] }) as unknown as EngineStatus;

test('a new link is accepted only once messaging reports it up, not while its state is unknown', () => {
  const network = new Network('n1', ['n1', 'n2'], settings, (node) => `n${node}`);
  const before = told({ link: 0, up: true });
  const change = { type: 'setLink', link: 1, isNew: true, addresses: {}, options: {} } as const;
  const message = { type: 'propose', id: 'n2/1', change } as const;
  network.step({ type: 'view', members: ['n1', 'n2'] }, before, instant(0));
  network.step({ type: 'delivered', from: 'n2', message }, before, instant(0));
  const messaging = { ...settings, links: [link(0), link(1)] };
  network.step({ type: 'fileChanged', id: 'n2/1', step: 'apply', messaging }, before, instant(0));

  const look = (status: EngineStatus, at: number) => network.step({ type: 'look' }, status, instant(at));
  expect(look(before, 250)).toMatchObject([{ type: 'lookAgain' }]);
  expect(look(told({ link: 0, up: true }, { link: 1, up: false }), 500)).toMatchObject([{ type: 'lookAgain' }]);
  const up = told({ link: 0, up: true }, { link: 1, up: true });
  expect(look(up, 750)).toEqual([{ type: 'send', message: { type: 'applied', id: 'n2/1' } }]);
});

test('an updated link is not judged before it would have timed out', () => {
  const both = { ...settings, links: [link(0), link(1)] };
  const network = new Network('n1', ['n1', 'n2'], both, (node) => `n${node}`);
  const status = {
    view: { members: [{ node: 1 }, { node: 2 }] },
    peers: [{ node: 2, links: [0, 1].map((id) => ({ link: id, up: true })) }],
  } as unknown as EngineStatus;
  const change = { type: 'setLink', link: 0, isNew: false, addresses: {}, options: {} } as const;
  network.step({ type: 'view', members: ['n1', 'n2'] }, status, instant(0));
  network.step({ type: 'delivered', from: 'n2', message: { type: 'propose', id: 'n2/1', change } }, status, instant(0));
  const messaging = { ...both, links: [{ ...link(0), host: '10.0.0.11' }, link(1)] };
  const effects = network.step({ type: 'fileChanged', id: 'n2/1', step: 'apply', messaging }, status, instant(0));

  const delays = effects.flatMap((effect) => (effect.type === 'lookAgain' ? [effect.delayMs] : []));
  expect(delays[0]).toBeGreaterThan(2 * settings.timing.suspectMs);
});

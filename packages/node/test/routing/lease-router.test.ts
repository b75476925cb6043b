/** A node publishes a lease only while a guard enforces it. */
import { type Cib, emptyCib, nodeFacts, soleCopyId } from '@systole/cib';
import type { Controller } from '@systole/crm';
import { expect, test } from 'vitest';
import { fastWiki, wikiLease } from '../../../../test/support/fast-failover.ts';
import { withAttributes } from '../../../crm/src/status/node-state.ts';
import { configured } from '../../../diagnostics/test/support.ts';
import type { GuardLeases } from '../../src/leases/contract.ts';
import { type LeaseFacts, wantedGuards } from '../../src/leases/lease-rules.ts';
import { LeaseRouter } from '../../src/routing/lease-router.ts';
import type { NodeContext } from '../../src/routing/node-context.ts';

const cibOf = (text: string): Cib => ({ ...emptyCib, configuration: configured(text) });
const facts: LeaseFacts = {
  cib: cibOf(fastWiki),
  self: 'n1',
  hasQuorum: true,
  isLastVote: false,
  isSupported: true,
  device: undefined,
  killCommandOf: (id) => ({ argv: [id], environment: {}, stdin: '' }),
};

test.for([
  [undefined, 1000],
  ['arbiter', 3000],
  ['disk', 3000],
  ['http', 5000],
] as const)('with the device %s, the lease lasts %i ms', ([device, durationMs]) => {
  expect(wantedGuards({ ...facts, device }).guards).toMatchObject([
    { durationMs, addresses: [{ argv: ['wiki-ip'] }], programs: [{ argv: ['wiki-server'] }] },
  ]);
});

test.for<readonly [string, Partial<LeaseFacts>]>([
  ['without support', { isSupported: false }],
  ['if the other members would have no quorum', { isLastVote: true }],
  ['on the standby', { killCommandOf: () => undefined }],
  [
    'for the only current copy',
    { cib: cibOf(`${fastWiki}location ${soleCopyId('wiki')} wiki-data rule $role=Promoted -inf: #uname ne n1`) },
  ],
  ['with an obstacle', { cib: cibOf(`${fastWiki}property no-quorum-policy=freeze`) }],
  ['in maintenance mode', { cib: cibOf(`${fastWiki}property maintenance-mode=true`) }],
  ['on a node in maintenance', { cib: cibOf(fastWiki.replace('node n1', 'node n1 attributes maintenance=on')) }],
  ['for an unmanaged service', { cib: cibOf(fastWiki.replace('=1s', '=1s is-managed=false')) }],
  ['for a service in maintenance', { cib: cibOf(fastWiki.replace('=1s', '=1s maintenance=true')) }],
])('there is no lease %s', ([, other]) => {
  expect(wantedGuards({ ...facts, ...other })).toMatchObject({ guards: [], leases: '' });
});

function routerOf(changed: Partial<LeaseFacts> = {}) {
  const crm = { cib: facts.cib, hasJoined: true };
  const [actions, timers] = [[] as string[], new Map<string, () => void>()];
  let values: Record<string, string | null> = {};
  const context = {
    emit: ({ leases }: GuardLeases) => actions.push(`guard ${leases}`),
    enqueue: ({ input }: { input: { request: { values: typeof values } } }) => {
      ({ values } = input.request);
      actions.push(`publish ${values[nodeFacts.leases.name]}`);
    },
    startTimer: (id: string, _ms: number, expired: () => void) => timers.set(id, expired),
    stopTimer: (id: string) => timers.delete(id),
  };
  const router = new LeaseRouter(
    crm as Controller,
    () => ({ ...facts, ...changed, cib: crm.cib }),
    context as unknown as NodeContext,
  );
  const step = (change: () => unknown = () => undefined): readonly string[] => {
    change();
    router.check();
    return actions.splice(0);
  };
  return {
    crm,
    router,
    step,
    guarded: (leases: string) => step(() => router.take({ type: 'leasesGuarded', leases })),
    configure: (text: string) => step(() => (crm.cib = { ...crm.cib, configuration: configured(text) })),
    refused: () => step(() => router.answered()),
    later: () => step(() => timers.values().next().value?.()),
    delivered: () =>
      step(() => {
        crm.cib = withAttributes(crm.cib, 'n1', values);
        router.answered();
      }),
  };
}

test('a lease is published after its guard has started, and withdrawn before that changes or ends', () => {
  const { step, guarded, configure, delivered } = routerOf();
  const longer = wikiLease.replace('1000', '9000');
  expect([step(), step(), guarded(wikiLease)]).toEqual([[`guard ${wikiLease}`], [], [`publish ${wikiLease}`]]);
  expect([configure(fastWiki.replace('=1s', '=9s')), delivered(), delivered()]).toEqual([
    [],
    ['publish null'],
    [`guard ${longer}`],
  ]);
  expect([guarded(wikiLease), guarded(longer), delivered()]).toEqual([[], [`publish ${longer}`], []]);
  expect([configure(fastWiki.replace('=1s', '=0')), delivered()]).toEqual([['publish null'], ['guard ']]);
});

test('the lease of a failed guard is withdrawn, and a refused update is repeated later', () => {
  const { step, guarded, delivered, refused, later } = routerOf();
  step();
  guarded(wikiLease);
  expect([delivered(), guarded(''), refused(), later()]).toEqual([[], ['publish null'], [], ['publish null']]);
});

test("the previous run's guards stay until the node has joined", () => {
  const { crm, step, configure } = routerOf();
  crm.hasJoined = false;
  expect([configure('node n1'), step(() => (crm.hasJoined = true))]).toEqual([[], ['guard ']]);
});

test('without quorum, no lease begins', () => {
  const changed = { hasQuorum: true, isLastVote: true };
  const { step } = routerOf(changed);
  const loseQuorum = (): unknown => Object.assign(changed, { hasQuorum: false, isLastVote: false });
  expect([step(), step(loseQuorum)]).toEqual([['guard '], []]);
  expect(step(() => (changed.hasQuorum = true))).toEqual([`guard ${wikiLease}`]);
});

test('a daemon that starts without quorum only replaces the guards of its previous run', () => {
  const { router, step } = routerOf({ hasQuorum: false });
  expect([step(), step(() => router.inherited())]).toEqual([[], [`guard ${wikiLease}`]]);
});

test('without quorum, a lease is withdrawn only when its service has stopped', () => {
  const changed = { hasQuorum: false, killCommandOf: facts.killCommandOf };
  const { router, step, guarded, delivered, configure } = routerOf(changed);
  router.inherited();
  step();
  guarded(wikiLease);
  expect([delivered(), configure(`${fastWiki}property maintenance-mode=true`)]).toEqual([[], []]);
  expect(step(() => (changed.killCommandOf = () => undefined))).toEqual(['publish null']);
});

test('a guard gets a changed command while its lease stays published', () => {
  const changed = { killCommandOf: facts.killCommandOf };
  const { step, guarded, delivered } = routerOf(changed);
  step();
  guarded(wikiLease);
  delivered();
  changed.killCommandOf = (id) => ({ argv: [id, 'new'], environment: {}, stdin: '' });
  expect([step(), step()]).toEqual([[`guard ${wikiLease}`], []]);
});

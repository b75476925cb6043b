/** A procedure's ban must not block the recovery from the loss of the procedure's node. */
import { type Cib, diff, withProcedure } from '@systole/cib';
import { inject } from '@systole/pe';
import { abandoned } from '@systole/procedures/driven-command';
import { newProcedure, withProgress } from '@systole/procedures/driven-record';
import { advance } from '@systole/procedures/driven/advance';
import { expect, test } from 'vitest';
import { cluster, edited, fence, present, volume } from '../../../status/test/resilience-support.ts';
import { kinds } from '../../src/steps/kinds.ts';
import { changeSteps, type ServiceChange } from '../../src/steps/steps.ts';

const base = cluster([fence, 'primitive wiki systemd:wiki', ...volume]);
const pinned = edited(base, ['configure location pin wiki rule -inf: #uname ne n1']);
const startup = {
  name: 'wiki',
  primitives: ['wiki'],
  stableMs: 0,
  timeoutMs: 60_000,
  endpoints: { name: 'wiki', addresses: [], ports: [] } as never,
};
const change: ServiceChange = {
  name: 'wiki',
  pin: { node: 'n1', constraint: 'pin', change: diff(base, pinned) },
  change: diff(base, base),
  outside: [],
  guard: { name: 'wiki', directories: ['/srv/wiki'], units: ['wiki.service'], nodes: ['n1', 'n2'] },
  running: { before: startup, after: startup },
};

function onLostNode(kind: string, input: unknown, position: number) {
  const claim = { kind, node: 'n1', command: 'service set wiki', input };
  const begun = newProcedure(claim, { runId: 'a', user: 'root', holder: 'n1' }, present.now);
  const procedure = withProgress({ ...begun, step: 'waiting' }, { position });
  const lost = inject(pinned, { nodesDown: ['n1'] }, present.now);
  if (!lost.ok) throw new Error(lost.error.join());
  return { cib: withProcedure(lost.value, procedure), procedure };
}

function movedBy(self: string, cib: Cib): Cib {
  const situation = { cib, present, remaining: [], addressOf: (node: string) => node };
  const next = advance(situation, { kinds, self, report: undefined, lasted: () => 0 });
  return next !== undefined && 'cib' in next ? next.cib : cib;
}

const hasPin = ({ configuration }: Cib): boolean => configuration.constraints.some(({ id }) => id === 'pin');
const starting = changeSteps(change).findIndex(({ explain }) => explain !== undefined);

test('the first online member continues a change that has tasks on named nodes, and lifts its ban', () => {
  const { cib } = onLostNode('service-set', change, starting);
  expect(movedBy('n3', cib)).toBe(cib);
  const taken = movedBy('n2', cib);
  expect([taken.status.procedure?.node, hasPin(taken)]).toEqual(['n2', true]);
  expect(hasPin(movedBy('n2', taken))).toBe(false);
});

test("no member continues a procedure whose tasks belong to the procedure's node", () => {
  const { cib } = onLostNode('postgresql-standby', { server: {} }, 0);
  expect(movedBy('n2', cib)).toBe(cib);
});

test('abandoning a procedure lifts its ban', () => {
  const { procedure } = onLostNode('service-set', change, 0);
  const cib = movedBy('n1', withProcedure(pinned, procedure));
  const after = abandoned(cib, cib.status.procedure ?? procedure);
  expect([hasPin(after), after.status.procedure]).toEqual([false, undefined]);
});

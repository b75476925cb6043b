/** `service add`, `set` and `remove` with failing starts, and commands and nodes that die. `SERVICE_SEEDS=N` runs more seeds. */
import process from 'node:process';
import { type Fault, run, serviceChangePlan, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

const seeds = Array.from({ length: Number(process.env['SERVICE_SEEDS'] ?? 4) }, (_, index) => index + 1);

test.for(seeds)('the procedure of seed %i is finished or rolled back', (seed) => {
  expect(run(serviceChangePlan(seed), shipped).violation).toBeUndefined();
});

function textOf(
  verb: 'add' | 'set' | 'remove',
  more: object,
  ...others: readonly (readonly [number, Fault])[]
): string {
  const drawn = serviceChangePlan({ add: 4, set: 1, remove: 2 }[verb]);
  const at = drawn.faultsMs - 40_000;
  const command: Fault = {
    kind: 'operator',
    command: { type: 'service', verb, resource: 'standby', node: 1, ...more },
  };
  const entries = [{ at, fault: command }, ...others.map(([ms, fault]) => ({ at: at + ms, fault }))];
  const { violation, transcript } = run({ ...drawn, entries }, shipped);
  expect(violation).toBeUndefined();
  return transcript.lines(at, drawn.faultsMs).join('\n');
}

test.for(['add', 'set', 'remove'] as const)('the daemons finish a killed "service %s"', (verb) => {
  expect(textOf(verb, { killedAfter: 1 })).toMatch(new RegExp(`killed[^]*service ${verb} standby: finished`));
});

test('a change that makes the service unreachable is undone at the first standby', () => {
  expect(textOf('set', { isUnreachable: true })).toMatch(/service set standby: rolled back[^]*is unreachable on/);
});

test('a new service that cannot be reached at its address is removed again', () => {
  expect(textOf('add', { isUnreachable: true })).toMatch(
    /service add standby: rolled back[^]*listens on 127.0.0.1:80, but not on/,
  );
});

test.for(['add', 'remove'] as const)('the daemons finish a killed "service %s" during a reboot', (verb) => {
  const reboot: Fault = { kind: 'operator', command: { type: 'reboot', node: 2, updateMs: 20_000, update: 'works' } };
  const text = textOf(verb, { killedAfter: 1 }, [-8000, reboot]);
  expect(text).toMatch(new RegExp(`service ${verb} standby: finished[^]*reboot of n2: finished`));
});

// A step of "add" lasts about 250 ms, and the restart of one instance about 2 s.
const losses = [
  ...[250, 500, 850, 1100, 1400, 2200].map((ms) => ['add', ms] as const),
  ...[300, 1500, 3500].map((ms) => ['set', ms] as const),
  ['remove', 300] as const,
];

test.for(losses)('another member ends "service %s" if its node is lost after %i ms', ([verb, ms]) => {
  const text = textOf(verb, {}, [ms, { kind: 'power', node: 1, forMs: 15_000 }]);
  expect(text).toMatch(new RegExp(`service ${verb} standby: (?:finished|rolled back)`));
});

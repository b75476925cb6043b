import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { traitsOf } from '../src/traits.ts';

test('an agent has the traits of its type, and those of its provider', () => {
  expect(traitsOf('ocf:heartbeat:redis')).toMatchObject({ state: 'data', promotesOutdatedData: true });
  expect(traitsOf('ocf:systole:redis')).toMatchObject({ state: 'data', database: { kind: 'redis' } });
  expect(traitsOf('ocf:systole:redis').promotesOutdatedData).toBeUndefined();
});

test("a copy under another provider keeps data, but is none of Systole's features", () => {
  expect(traitsOf({ class: 'ocf', provider: 'local', type: 'volume' })).toEqual({ state: 'data' });
});

test.each([undefined, '', 'systemd:redis', 'lsb:nginx', 'ocf:local:constructor', 'ocf:constructor:name'])(
  '%s has no traits',
  (agent) => expect(traitsOf(agent)).toEqual({}),
);

test('every bundled agent that a service can consist of says whether it keeps data', () => {
  const unknown = readdirSync(new URL('../agents', import.meta.url), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
    .filter((type) => {
      const { state, runsProgram } = traitsOf(`ocf:systole:${type}`);
      return state === undefined && !runsProgram;
    });
  expect(unknown.toSorted()).toEqual(['realserver', 'stateful']);
});

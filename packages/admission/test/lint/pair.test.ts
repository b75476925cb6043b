import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { lint } from '../../src/lint/lint.ts';

const data = 'primitive db Dummy op monitor interval=10s\n';
const stateless = 'primitive proxy Dummy meta allow-duplicates=true op monitor interval=10s\n';
const watchdog = 'property fencing-grace=15s fencing-watchdog-timeout=32s\n';

const adviceFor = (script: string, hasDevice = false): readonly string[] =>
  lint(configured(`node n1\nnode n2\nrsc_defaults resource-stickiness=100\n${script}`), 0, {
    isTwoNode: !hasDevice,
    hasDevice,
  }).map(({ advice }) => advice);

test.for([stateless, stateless + watchdog, watchdog])('verify accepts a pair without data: %j', (script) => {
  expect(adviceFor(script)).toEqual([]);
});

test.for([data, data + stateless, data + watchdog, `${data}property fencing-enabled=false`])(
  'a pair with data needs a third vote first: %j',
  (script) => {
    expect(adviceFor(script)[0]).toMatch(/^add a third vote/u);
  },
);

test('a third vote completes the watchdog fencing', () => {
  expect(adviceFor(data + watchdog, true)).toEqual([]);
  expect(adviceFor(`node n3\n${data}${watchdog}`)).toEqual([]);
});

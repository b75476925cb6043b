import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { lint } from '../../src/lint/lint.ts';

test.each([
  ['heartbeat:redis', '', 'true', true],
  ['heartbeat:pgsqlms', 'self-healing=true', 'false', true],
  ['heartbeat:redis', 'self-healing=false', 'true', false],
  ['heartbeat:redis', '', 'false', false],
  ['systole:stateful', '', 'true', false],
])('retries of ocf:%s with "%s" and the default %s are unsafe: %s', (agent, meta, byDefault, isUnsafe) => {
  const script = `primitive db ocf:${agent}\nclone store db meta promotable=true ${meta}\nrsc_defaults self-healing=${byDefault}`;
  const found = lint(configured(script), 0).filter(({ text }) => text.startsWith('self-healing'));
  expect(found.map(({ advice }) => advice)).toEqual(
    isUnsafe ? ['systole resource meta store set self-healing false'] : [],
  );
});

test.each([
  ['heartbeat', 'clone store db meta promotable=true self-healing=false', 1],
  ['heartbeat', '', 0],
  ['systole', 'clone store db meta promotable=true notify=true', 0],
])('ocf:%s:redis with "%s" has %d warnings about stale replicas', (provider, clone, count) => {
  const found = lint(configured(`primitive db ocf:${provider}:redis\n${clone}`), 0);
  expect(found.filter(({ advice }) => advice.includes('ocf:systole:redis'))).toHaveLength(count);
});

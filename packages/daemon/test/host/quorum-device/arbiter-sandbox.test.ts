import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { dropIn, inaccessiblePaths } from '../../../src/host/quorum-device/arbiter-sandbox.ts';

test('the default paths need no drop-in', () => {
  expect(dropIn('/var/lib/systole-arbiter', ['/etc/systole/web.key'], false)).toBeUndefined();
});

test('a drop-in hides the same paths as the unit', () => {
  const unit = readFileSync(new URL('../../../../../packaging/systole-arbiter.service', import.meta.url), 'utf8');
  expect(unit).toContain(`\nInaccessiblePaths=-${inaccessiblePaths.join(' -')}\n`);
});

/** What the preview of a stack file checks only after the earlier steps have been applied. */
import { expect, test } from 'vitest';
import { divided } from '../../../src/commands/stack/preview.ts';

const shop = { commands: ['shop'], needs: ['db'] };

test.for([{}, shop])('a new login file of a needed database is not checked in advance, after %j', (before) => {
  const [now, deferred] = divided({ ...shop, 'env-file': '/etc/systole/databases/db/shop.env' }, before);
  expect(now).not.toHaveProperty('env-file');
  expect(deferred?.map(({ option }) => option)).toContain('env-file');
});

test('any other environment file is', () => {
  expect(divided({ ...shop, 'env-file': '/etc/shop.env' }, {})[0]).toHaveProperty('env-file', '/etc/shop.env');
});

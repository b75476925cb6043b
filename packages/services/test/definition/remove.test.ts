import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { needNoDependents } from '../../src/definition/removal.ts';
import { fitted } from '../../src/recipes/fitted.ts';

test('a service that another one needs is not removed', () => {
  const script =
    'primitive db systemd:db\nprimitive shop systemd:shop\norder shop-after-db Mandatory: db shop symmetrical=false';
  const configuration = fitted(emptyCib.configuration, 'test', script);
  expect(() => needNoDependents(configuration, 'db')).toThrow('systole service set shop --unset needs=db');
  expect(() => needNoDependents(configuration, 'shop')).not.toThrow();
});

import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { edited } from '../../src/definition/draft-edits.ts';
import { needNoDependents, needPermission } from '../../src/definition/removal.ts';
import { fitted } from '../../src/recipes/fitted.ts';

test('a removal that the ACLs deny is refused before the service is stopped', () => {
  const script =
    'primitive web systemd:web\nlocation home web 10: n1\nrole owner read cib write xpath:"//resources"\nacl_target carol owner';
  const before = { ...emptyCib, configuration: fitted(emptyCib.configuration, 'test', script) };
  const after = { ...before, configuration: edited(before.configuration, (draft) => draft.remove(['home', 'web'])) };
  expect(() => needPermission(before, after, 'carol')).toThrow('carol may not remove rsc_location home');
  expect(() => needPermission(before, after, 'unlisted')).not.toThrow();
});

test('a service that another one needs is not removed', () => {
  const script =
    'primitive db systemd:db\nprimitive shop systemd:shop\norder shop-after-db Mandatory: db shop symmetrical=false';
  const configuration = fitted(emptyCib.configuration, 'test', script);
  expect(() => needNoDependents(configuration, 'db')).toThrow('systole service set shop --unset needs=db');
  expect(() => needNoDependents(configuration, 'shop')).not.toThrow();
});

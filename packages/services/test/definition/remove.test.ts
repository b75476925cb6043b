import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { edited } from '../../src/definition/draft-edits.ts';
import { needPermission } from '../../src/definition/removal.ts';
import { fitted } from '../../src/recipes/fitted.ts';

test('a removal that the ACLs deny is refused before the service is stopped', () => {
  const script =
    'primitive web systemd:web\nlocation home web 10: n1\nrole owner read cib write xpath:"//resources"\nacl_target carol owner';
  const before = { ...emptyCib, configuration: fitted(emptyCib.configuration, 'test', script) };
  const after = { ...before, configuration: edited(before.configuration, (draft) => draft.remove(['home', 'web'])) };
  expect(() => needPermission(before, after, 'carol')).toThrow('carol may not remove rsc_location home');
  expect(() => needPermission(before, after, 'unlisted')).not.toThrow();
});

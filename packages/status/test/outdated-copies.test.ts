import { importCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { outdatedCopies } from '../src/outdated-copies.ts';

/** A constraint as written by `crm-fence-peer.9.sh`, and one written by an operator. */
const xml = `<cib><configuration><crm_config/><nodes/><resources/><constraints>
<rsc_location rsc="copies" id="drbd-fence-by-handler-db-copies">
<rule role="Master" score="-INFINITY" id="drbd-fence-by-handler-db-rule-copies">
<expression attribute="#uname" operation="ne" value="n1" id="drbd-fence-by-handler-db-expr-1-copies"/>
</rule></rsc_location>
<rsc_location rsc="web" id="web-on-n2" node="n2" score="10"/>
</constraints></configuration><status/></cib>`;

test("outdated replicas are recognized by the constraint of DRBD's fence-peer handler", () => {
  const imported = importCib(xml);
  if (!imported.ok) throw new Error('no CIB');
  expect(outdatedCopies(imported.value.cib.configuration)).toEqual([
    { resource: 'copies', current: ['n1'], constraint: 'drbd-fence-by-handler-db-copies' },
  ]);
});

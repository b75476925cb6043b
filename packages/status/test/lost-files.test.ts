/** A node that has lost a service's published files is no evidence that the service survives a failure. */
import { nodeFacts } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { expect, test } from 'vitest';
import { missingSoftware } from '../src/resilience/missing-software.ts';
import { cluster, factsOf, fence } from './resilience-support.ts';

test('a node without the files cannot take over', () => {
  const facts = factsOf(cluster([fence, 'primitive wiki systemd:wiki']));
  const values = {
    [`${nodeFacts.versions.name}wiki`]: JSON.stringify({ files: { state: 'failed', loss: 'no mount' } }),
  };
  expect(missingSoftware(facts)).toEqual([]);
  expect(missingSoftware({ ...facts, cib: withAttributeUpdate(facts.cib, { node: 'n2', values }) })).toMatchObject([
    { resource: 'wiki', node: 'n2', failedCheck: { text: 'n2 has lost the files of wiki' } },
  ]);
});

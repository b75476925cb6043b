import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { editByLines } from '../../src/edits/line.ts';
import { beyondOperating } from '../../src/edits/operating.ts';

const facts = { now: 0, node: 'n1', nodes: [], resources: [] };
const base = editByLines(
  emptyCib,
  ['configure primitive lb ocf:systole:ipvs params file=/etc/rules', 'configure primitive other ocf:systole:dummy'],
  facts,
).draft.finish();

test.for([
  ["resource param lb set drain '10.0.0.11:80 [fd00::11]:80'", undefined],
  ["resource param lb set drain '10.0.0.11; notify /bin/true'", 'lb'],
  ['resource param lb set file /etc/other', 'lb'],
  ['resource param other set drain 10.0.0.11', 'other'],
] as const)('only a list of addresses to drain counts as operating: %s', ([line, beyond]) => {
  expect(beyondOperating(base, editByLines({ ...emptyCib, configuration: base }, [line], facts).draft.finish())).toBe(
    beyond,
  );
});

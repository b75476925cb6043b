/** Where a cluster stores the records of current copies, and that it keeps them. */
import {
  type Cib,
  type CopyRecord,
  copyRecordOf,
  declaredSoleCopy,
  diff,
  emptyCib,
  recordInConfiguration,
  soleCopyInConfiguration,
  soleCopyOf,
  statesOf,
  withCopyRecord,
  withSoleCopy,
} from '@systole/cib';
import { expect, test } from 'vitest';
import { type CibRecord, readCib, restored, writeCib } from '../src/index.ts';
import { VirtualNodes } from './virtual-nodes.ts';

const recordWith = (...current: readonly string[]): CopyRecord => ({
  copies: statesOf(current),
  requests: {},
  details: { term: '1' },
});

const database = {
  kind: 'primitive',
  id: 'db',
  agent: { class: 'ocf', provider: 'systole', type: 'redis' },
  parameters: [],
  meta: [],
  utilization: [],
  operations: { list: [] },
} as const;

function change(nodes: VirtualNodes, edit: (cib: Cib) => Cib): void {
  const { cib } = nodes.node('n1');
  const answer = nodes.ask('n1', { type: 'change', change: diff(cib, edit(cib)), user: 'root', isUnchecked: true });
  expect(answer).toMatchObject({ ok: true });
}

function withDatabase(absent?: string): VirtualNodes {
  const nodes = new VirtualNodes(['n1', 'n2', 'n3']);
  nodes.run(3000);
  if (absent !== undefined) nodes.crash(absent);
  nodes.run(5000);
  change(nodes, (cib) =>
    withCopyRecord(
      { ...cib, configuration: { ...cib.configuration, resources: [database] } },
      'db',
      recordWith('n1', 'n3'),
    ),
  );
  nodes.run(3000);
  return nodes;
}

test('the records stay in the configuration while a node is absent, because it may have the previous release', () => {
  const nodes = withDatabase('n3');
  expect(nodes.node('n1').cib.status.copies).toBeUndefined();
  nodes.start('n3');
  nodes.run(5000);
  const { configuration, status } = nodes.node('n3').cib;
  expect([status.copies, configuration.options]).toEqual([{ db: recordWith('n1', 'n3') }, []]);
});

test("a volume's record moves to the status, and the previous release finds its constraint on disk", () => {
  const nodes = new VirtualNodes(['n1', 'n2', 'n3']);
  nodes.run(8000);
  const parameters = [{ id: 'set', pairs: [{ id: 'name', name: 'name', value: 'wiki' }] }];
  const member = { ...database, agent: { ...database.agent, type: 'volume' }, parameters };
  const resources = [{ kind: 'clone', id: 'data', meta: [], parameters: [], member }] as const;
  const wiki = { name: 'wiki' };
  change(nodes, (cib) =>
    withSoleCopy(
      { ...cib, configuration: { ...cib.configuration, resources } },
      wiki,
      declaredSoleCopy('n1', 'created'),
    ),
  );
  nodes.run(3000);
  const converted = nodes.node('n2').cib;
  expect([converted.configuration.constraints, soleCopyOf(converted, wiki)?.node]).toEqual([[], 'n1']);
  const sole = { node: 'n2', claim: 'a1', isForced: false, witness: 7, since: 5 };
  change(nodes, (cib) => withSoleCopy(cib, wiki, sole));
  const saved = nodes.machine('n1').disk.cib as CibRecord;
  const text = writeCib(saved);
  const { cib } = restored(JSON.parse(text) as CibRecord)?.state ?? { cib: emptyCib };
  expect([cib.status.copies, soleCopyInConfiguration(cib.configuration, 'wiki')]).toEqual([undefined, sole]);
  expect(restored(readCib(text))).toEqual(restored(saved));
});

test('the previous release finds the last record on disk, and this one reads what it has written', () => {
  const nodes = withDatabase();
  change(nodes, (cib) => withCopyRecord(cib, 'db', recordWith('n1')));
  const saved = nodes.machine('n1').disk.cib as CibRecord;
  const text = writeCib(saved);
  const { cib } = restored(JSON.parse(text) as CibRecord)?.state ?? { cib: emptyCib };
  expect([cib.status.copies, recordInConfiguration(cib.configuration, 'db')]).toEqual([undefined, recordWith('n1')]);
  expect(restored(readCib(text))).toEqual(restored(saved));
});

test('a record outlasts a power cut of all nodes, although a node that has missed it has since counted more updates', () => {
  const nodes = withDatabase();
  const before = { ...nodes.machine('n3').disk };
  change(nodes, (cib) => withCopyRecord(cib, 'db', recordWith('n1')));
  for (const name of ['n1', 'n2', 'n3']) nodes.crash(name);
  nodes.machine('n3').disk = before;
  nodes.start('n3');
  nodes.run(5000);
  for (let count = 0; count < 100; count++)
    nodes.ask('n3', { type: 'setAttributes', node: 'n3', values: { count: String(count) } });
  nodes.start('n2');
  nodes.run(5000);
  expect(copyRecordOf(nodes.node('n3').cib, 'db')).toEqual(recordWith('n1'));
});

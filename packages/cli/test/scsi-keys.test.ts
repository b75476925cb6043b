import { importCib, withNodelistIndexes } from '@systole/cib';
import { nodeIdOf } from '@systole/kernel';
import { expect, test } from 'vitest';
import { scsiNodelist } from '../../takeover/src/scsi-keys.ts';

function configuration({
  type = 'fence_scsi',
  parameter = 'name="devices" value="/dev/sda"',
  ids = ['10', '2', '3'],
} = {}) {
  const nodes = ids.map((id, index) => `<node id="${id}" uname="n${index + 1}"/>`).join('');
  const device = `<primitive id="disks" class="stonith" type="${type}"><instance_attributes id="p"><nvpair id="a" ${parameter}/></instance_attributes></primitive>`;
  const read = importCib(
    `<cib admin_epoch="0" epoch="1" num_updates="0" validate-with="pacemaker-3.8"><configuration><crm_config/><nodes>${nodes}</nodes><resources>${device}</resources><constraints/></configuration><status/></cib>`,
  );
  if (!read.ok) throw new Error(read.error.message);
  return read.value.cib.configuration;
}

const nothing = { self: 'n1', ownKey: undefined, corosyncIds: [] };

test('keys follow the order of corosync.conf, not the node ids', () => {
  const evidence = { self: 'n1', ownKey: 'f9660001', corosyncIds: ['3', '10', '2'] };
  expect(scsiNodelist(configuration(), evidence)).toEqual({ ok: true, value: ['n3', 'n1', 'n2'] });
});

test('a node that is only in corosync.conf keeps its place in the list', () => {
  const evidence = { ...nothing, corosyncIds: ['7', '10', '2', '3'] };
  expect(scsiNodelist(configuration(), evidence)).toEqual({ ok: true, value: ['', 'n1', 'n2', 'n3'] });
});

test('without a corosync.conf of this cluster, nodes are taken in the order of their ids', () => {
  const evidence = { ...nothing, corosyncIds: ['1'] };
  expect(scsiNodelist(configuration(), evidence)).toEqual({ ok: true, value: ['n2', 'n3', 'n1'] });
});

test('an order that contradicts the key registered on this machine is refused', () => {
  const result = scsiNodelist(configuration(), { self: 'n1', ownKey: 'f9660002', corosyncIds: ['10', '2', '3'] });
  expect(result).toMatchObject({ ok: false, error: { text: expect.stringContaining('f9660002 for n1') } });
});

test.each([
  ['another agent', configuration({ type: 'fence_mpath' })],
  ['keys from node names', configuration({ parameter: 'name="key_value" value="hash"' })],
  ['a cluster that Systole created', configuration({ ids: ['n1', 'n2', 'n3'] })],
  [
    "the output of Systole's cibadmin",
    configuration({ ids: ['n1', 'n2', 'n3'].map((name) => String(nodeIdOf(name))) }),
  ],
  ['a cluster that was adopted before', withNodelistIndexes(configuration(), ['n1', 'n2', 'n3'])],
])('nothing is recorded for %s', (_case, saved) => {
  expect(scsiNodelist(saved, { ...nothing, ownKey: 'f966abcd' })).toEqual({ ok: true, value: [] });
});

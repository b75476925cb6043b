/** What the members remember about the units of a node that has left. */
import { type Cib, emptyCib, type NodeState } from '@systole/cib';
import { expect, test } from 'vitest';
import { UnitInventory } from '../../src/host/readiness/unit-inventory.ts';

function inventoryOfOneNode() {
  const machine = { list: (): Promise<readonly string[]> => Promise.resolve(['mail.service', 'shop.socket']) };
  const errors: unknown[] = [];
  let state: NodeState = { id: '1', name: 'n1', transientAttributes: [], history: [] };
  const node = {
    self: 'n1',
    get cib(): Cib {
      return { ...emptyCib, status: { ...emptyCib.status, nodes: [state] } };
    },
  };
  const edit = (changed: Partial<NodeState>): void => {
    state = { ...state, ...changed };
    inventory.update();
  };
  const inventory = new UnitInventory({
    node,
    list: () => machine.list(),
    failed: (error) => errors.push(error),
    publish: ({ values }) => {
      const pairs = Object.entries(values).flatMap(([name, value]) =>
        value === null ? [] : { id: name, name, value },
      );
      return Promise.resolve(edit({ transientAttributes: [{ id: 'set', pairs }] }));
    },
  });
  const become = (inCluster: boolean, incarnation: number): void =>
    edit({ inCluster: `${inCluster}`, other: { 'systole-incarnation': `${incarnation}` }, transientAttributes: [] });
  become(true, 1);
  return { inventory, machine, errors, become };
}

test('a node that has left uses the units that it has published, and those that they trigger', async () => {
  const { inventory, become } = inventoryOfOneNode();
  await inventory.check();
  expect(inventory.absentUsers('mail.service')).toEqual({});
  become(false, 1);
  const answers = ['mail', 'shop', 'wiki'].map((name) => inventory.absentUsers(`${name}.service`));
  expect(answers).toEqual([{ n1: true }, { n1: true }, { n1: false }]);
});

test.for([true, false])('nothing is known about a node that has been back since; seen: %s', async (isSeen) => {
  const { inventory, become } = inventoryOfOneNode();
  await inventory.check();
  if (isSeen) become(true, 2);
  become(false, 2);
  expect(inventory.absentUsers('wiki.service')).toEqual({});
});

test('a node that can no longer list its units withdraws the list, and reports that once', async () => {
  const { inventory, machine, errors, become } = inventoryOfOneNode();
  await inventory.check();
  machine.list = () => Promise.reject(new Error('timed out'));
  await inventory.check();
  await inventory.check();
  become(false, 1);
  expect([inventory.absentUsers('wiki.service'), errors.length]).toEqual([{}, 1]);
});

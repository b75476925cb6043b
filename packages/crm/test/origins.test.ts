import { expect, test } from 'vitest';
import { Bus } from './bus.ts';

const both = ['alpha', 'beta'];
const origin = { type: 'undo', epoch: 1 } as const;

test('all members record the origin of a change', () => {
  const bus = new Bus();
  for (const name of both) bus.add(name);
  bus.view(both);
  bus.run();
  const edit = { type: 'insert', path: ['configuration', 'options'], value: { id: 'set', pairs: [] } } as const;
  const change = { base: bus.cib('alpha').version, edits: [edit] };
  const request = { type: 'change', change, user: 'root', origin } as const;
  bus.give('alpha', { type: 'request', requestId: 'a', request });
  bus.run();
  for (const name of both) {
    const record = bus.node(name).controller.replica.state.records.at(-1);
    expect([record?.user, record?.origin]).toEqual(['root', origin]);
  }
});

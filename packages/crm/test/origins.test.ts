import { expect, test } from 'vitest';
import { storesOrigins } from '../src/contract/feature-set.ts';
import { Bus } from './bus.ts';

const both = ['alpha', 'beta'];
const origin = { type: 'undo', epoch: 1 } as const;

test.for([
  [storesOrigins, origin],
  [storesOrigins - 1, undefined],
] as const)('beside feature set %i, all members record the origin %j', ([features, recorded]) => {
  const bus = new Bus();
  for (const name of both) bus.add(name);
  bus.features.set('beta', features);
  bus.view(both);
  bus.run();
  const edit = { type: 'insert', path: ['configuration', 'options'], value: { id: 'set', pairs: [] } } as const;
  const change = { base: bus.cib('alpha').version, edits: [edit] };
  const request = { type: 'change', change, user: 'root', origin } as const;
  bus.give('alpha', { type: 'request', requestId: 'a', request });
  bus.run();
  for (const name of both) {
    const record = bus.node(name).controller.replica.state.records.at(-1);
    expect([record?.user, record?.origin]).toEqual(['root', recorded]);
  }
});

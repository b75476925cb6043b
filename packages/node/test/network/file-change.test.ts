import type { NetworkChange } from '@systole/api';
import { describe, expect, test } from 'vitest';
import {
  type FileChangeEffect,
  type FileChangeInput,
  FileChanges,
  type FileMessage,
  readFileMessage,
} from '../../src/network/file-change.ts';

const nodes = ['n1', 'n2', 'n3'];
const change: NetworkChange = {
  type: 'setLink',
  link: 1,
  isNew: true,
  addresses: { n1: '10.1.0.1', n2: '10.1.0.2', n3: '10.1.0.3' },
  options: {},
};

/** Three nodes with totally ordered delivery. Their hosts succeed unless `problems` says otherwise. */
class Three {
  readonly machines = new Map(
    nodes.map((name) => [name, new FileChanges(name, nodes, () => this.problems.get(`${name} commit`))]),
  );
  readonly problems = new Map<string, string>();
  readonly steps: string[] = [];
  readonly answers: unknown[] = [];
  #order: { readonly from: string; readonly message: FileMessage }[] = [];

  constructor(members: readonly string[] = nodes) {
    for (const name of members) this.give(name, { type: 'view', members });
  }

  give(name: string, input: FileChangeInput): void {
    for (const effect of this.machines.get(name)?.step(input) ?? []) this.#do(name, effect);
  }

  request(name: string, wanted: NetworkChange = change, isQuorate = true): void {
    this.give(name, { type: 'request', requestId: `r-${name}`, change: wanted, isQuorate });
  }

  deliver(): boolean {
    const next = this.#order.shift();
    if (next === undefined) return false;
    for (const name of nodes) this.give(name, { type: 'delivered', ...next });
    return true;
  }

  settle(): void {
    while (this.deliver());
  }

  #do(name: string, effect: FileChangeEffect): void {
    if (effect.type === 'send') this.#order.push({ from: name, message: effect.message });
    else if (effect.type === 'answer') this.answers.push(effect.answer);
    else {
      this.steps.push(`${name} ${effect.step}`);
      const problem = this.problems.get(`${name} ${effect.step}`);
      this.give(name, {
        type: 'done',
        id: effect.id,
        step: effect.step,
        ...(problem === undefined ? {} : { problem }),
      });
    }
  }
}

describe('a network change', () => {
  test('is applied nowhere if its proposer objects after all checks have passed', () => {
    const three = new Three();
    three.problems.set('n2 commit', 'n3 is leaving');
    three.request('n2');
    three.settle();
    expect(three.answers).toEqual([{ ok: false, code: 'refused', message: 'n3 is leaving' }]);
    expect(three.steps).toEqual(nodes.map((name) => `${name} check`));
  });

  test('is checked by all nodes and then applied by all', () => {
    const three = new Three();
    three.request('n2');
    three.settle();
    expect(three.answers).toEqual([{ ok: true, value: {} }]);
    expect(three.steps).toEqual([...nodes.map((name) => `${name} check`), ...nodes.map((name) => `${name} apply`)]);
  });

  test('that removes a node does not need that node, and is rejected while it is a member', () => {
    const without = { type: 'removeNode', name: 'n3' } as const;
    const two = new Three(['n1', 'n2']);
    two.request('n1', without);
    two.settle();
    expect(two.answers).toEqual([{ ok: true, value: {} }]);
    const three = new Three();
    three.request('n1', without);
    three.settle();
    expect(three.answers).toMatchObject([
      { ok: false, message: expect.stringContaining('n3 is currently a member') as string },
    ]);
    expect(three.steps).toEqual([]);
  });

  test('in a dry run is checked by all nodes and applied by none', () => {
    const three = new Three();
    three.give('n2', { type: 'request', requestId: 'r', change, isQuorate: true, isDryRun: true });
    three.settle();
    expect(three.answers).toEqual([{ ok: true, value: {} }]);
    expect(three.steps).toEqual(nodes.map((name) => `${name} check`));
  });

  test.for([
    { type: 'addNode', name: 'n4', addresses: {} },
    { type: 'setValue', name: 'timing.suspect', value: 500 },
    change,
  ] as const)('of type $type does not wait for an offline node', (wanted) => {
    const two = new Three(['n1', 'n2']);
    two.request('n1', wanted);
    two.settle();
    expect(two.answers).toEqual([{ ok: true, value: {} }]);
  });

  test('that one node rejects is applied by none', () => {
    const three = new Three();
    three.problems.set('n3 check', '10.1.0.3 is not an address of this machine');
    three.request('n1');
    three.settle();
    expect(three.answers).toMatchObject([
      { ok: false, code: 'refused', message: 'n3: 10.1.0.3 is not an address of this machine' },
    ]);
    expect(three.steps.filter((step) => !step.endsWith('check'))).toEqual([]);
    three.problems.clear();
    three.request('n1');
    three.settle();
    expect(three.answers.at(-1)).toMatchObject({ ok: true });
  });

  test('that several nodes reject for the same reason reports it once', () => {
    const three = new Three();
    for (const name of ['n3', 'n1']) three.problems.set(`${name} check`, 'link 1 already exists');
    three.request('n1');
    three.settle();
    expect(three.answers).toMatchObject([{ message: 'n1, n3: link 1 already exists' }]);
  });

  test('that fails verification is rolled back by all', () => {
    const three = new Three();
    three.problems.set('n2 apply', 'n3 does not respond over link 1');
    three.request('n1');
    three.settle();
    expect(three.answers).toMatchObject([{ ok: false, message: 'n2: n3 does not respond over link 1' }]);
    expect(three.steps.filter((step) => step.endsWith('undo'))).toEqual(nodes.map((name) => `${name} undo`));
  });

  test('is aborted by a view change, whichever node proposed it', () => {
    const three = new Three();
    three.request('n1');
    three.deliver();
    for (const name of nodes) three.give(name, { type: 'viewEnded' });
    expect(three.answers).toMatchObject([{ ok: false, code: 'timedOut' }]);
    for (const name of nodes) three.give(name, { type: 'view', members: nodes });
    three.settle();
    three.request('n3');
    three.settle();
    expect(three.answers.at(-1)).toMatchObject({ ok: true });
  });

  test.for([
    ['without quorum', new Three(), change, false, 'noQuorum'],
    [
      'if it changes a link while a node is down',
      new Three(['n1', 'n2']),
      { ...change, isNew: false },
      true,
      'refused',
    ],
    [
      'if it removes a link while a node is down',
      new Three(['n1', 'n2']),
      { type: 'removeLink', link: 1 },
      true,
      'refused',
    ],
    [
      'if it changes quorum while a node is down',
      new Three(['n1', 'n2']),
      { type: 'setQuorum', settings: {} },
      true,
      'refused',
    ],
    ['with no address for a node', new Three(), { ...change, addresses: { n1: '10.1.0.1' } }, true, 'refused'],
  ] as const)('is rejected %s', ([, three, wanted, isQuorate, code]) => {
    three.request('n1', wanted, isQuorate);
    expect(three.answers).toMatchObject([{ ok: false, code }]);
    expect(three.deliver()).toBe(false);
  });

  test('is rejected while another is in progress', () => {
    const three = new Three();
    three.request('n1');
    three.deliver();
    three.request('n2');
    expect(three.answers).toMatchObject([{ ok: false, code: 'refused' }]);
  });

  test.for([null, 7, {}, { type: 'commit' }, { type: 'propose', id: 'x' }, { type: 'other', id: 'x' }])(
    'is not started by %j',
    (message) => {
      expect(readFileMessage(message)).toBeUndefined();
    },
  );
});

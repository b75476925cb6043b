import { emptyCib, Replica, type ReplicaState } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import type { CibRecord, NodeEffect } from '../../src/context/contract.ts';
import { type CibSource, DurableCib, restored } from '../../src/storage/durable-cib.ts';

const empty: ReplicaState = { cib: emptyCib, records: [] };
const view = { number: 5, hash: 1 };

const changeTo = (option: string) => ({
  type: 'change',
  change: {
    base: emptyCib.version,
    edits: [
      {
        type: 'insert',
        path: ['configuration', 'options'],
        value: { id: option, pairs: [{ name: option, value: '1' }] },
      },
    ],
  },
  user: 'test',
  at: 1,
});
const entry = (sequence: number, message: unknown) =>
  ({
    type: 'storeDurable',
    view,
    sequence,
    origin: 1,
    body: new TextEncoder().encode(JSON.stringify({ message })),
  }) as const;

function setUp(source: Partial<CibSource> = {}): {
  durable: DurableCib;
  effects: NodeEffect[];
  records: () => readonly CibRecord[];
} {
  let token = 0;
  const effects: NodeEffect[] = [];
  const records = (): readonly CibRecord[] =>
    effects.flatMap((effect) => (effect.type === 'saveCib' ? [effect.record] : []));
  return {
    durable: new DurableCib(
      () => ++token,
      (effect) => void effects.push(effect),
      { replica: new Replica(), rank: { lineage: 5 }, rankOfChange: { lineage: 5 }, lastCommit: undefined, ...source },
    ),
    effects,
    records,
  };
}

describe('the CIB on disk', () => {
  test('stores an entry before its delivery, and applies it after a restart', () => {
    const { durable, records } = setUp();
    durable.agreed(5);
    durable.store(entry(7, changeTo('a')));

    expect(durable.saved(2, true)).toEqual([{ type: 'persisted', view, sequence: 7, ok: true }]);
    const after = restored(JSON.parse(JSON.stringify(records().at(-1))) as CibRecord);
    expect(after?.state.cib.configuration.options.map(({ id }) => id)).toEqual(['a']);
    expect(after?.lineage).toBe(5);
  });

  test('does not let an undelivered entry of a contested view raise the term', () => {
    const { durable, records } = setUp({ rank: { lineage: 3 }, rankOfChange: { term: 3, lineage: 5 } });
    durable.agreed(5);
    durable.store(entry(7, changeTo('a')));
    expect(restored(records().at(-1))).toMatchObject({ term: 3, lineage: 5 });
  });

  test('stores no entry until the members have agreed on its base state', () => {
    const { durable, effects, records } = setUp();
    durable.store(entry(3, changeTo('a')));
    expect(effects).toEqual([]);
    durable.agreed(5);
    expect(records().map(({ entries }) => entries.length)).toEqual([0, 1]);
  });

  test('drops entries that have been applied', () => {
    const { durable, records } = setUp();
    durable.agreed(5);
    durable.store(entry(3, changeTo('a')));
    durable.store(entry(4, changeTo('b')));
    durable.delivered({ view: 5, sequence: 3 });
    durable.store(entry(5, changeTo('c')));
    expect(
      records()
        .at(-1)
        ?.entries.map(({ sequence }) => sequence),
    ).toEqual([4, 5]);
  });

  test('is not reported as saved after a failed write, until a later write succeeds', () => {
    const { durable } = setUp();
    durable.agreed(5);
    durable.store(entry(3, changeTo('a')));
    expect(durable.saved(2, false)).toMatchObject([{ type: 'persisted', ok: false }]);
    durable.save();
    expect(durable.saved(3, true)).toMatchObject([{ type: 'persisted', sequence: 3, ok: true }]);
  });

  test('stores no operation history, which is invalid after a power failure', () => {
    const node = { id: 'n1', name: 'n1', transientAttributes: [], history: [] };
    const running: ReplicaState = {
      ...empty,
      cib: { ...emptyCib, status: { nodes: [node], tickets: [{ id: 't', isGranted: true }] } },
    };
    const { durable, records } = setUp({ replica: new Replica(running) });
    durable.agreed(5);
    const { state } = restored(records()[0]) ?? { state: empty };
    expect(state.cib.status).toEqual({ nodes: [], tickets: [{ id: 't', isGranted: true }] });
  });
});

import { describe, expect, test } from 'vitest';
import { Cluster } from './cluster.ts';

describe('a lockspace', () => {
  test('is shared by all nodes that have mounted, once all have stopped locking', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    cluster.mount('n1', 'fs');
    cluster.mount('n2', 'fs');
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n1: ['n1', 'n2'], n2: ['n1', 'n2'] });
  });

  test('keeps running while a member is lost, and drops it once it is fenced', () => {
    const cluster = new Cluster(['n1', 'n2']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    cluster.split(['n1'], ['n2']);
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n1: ['n1', 'n2'], n2: ['n1', 'n2'] });
    expect(cluster.status('n1')).toEqual([
      { name: 'fs', members: ['n1', 'n2'], waitsFor: { what: 'proof', nodes: ['n2'] } },
    ]);
    cluster.fence('n2');
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n1: ['n1'] });
    expect(cluster.lastStart('n1')).toMatchObject({ died: { n2: 'n2 boot 1' } });
    expect(cluster.status('n1')).toEqual([{ name: 'fs', members: ['n1'] }]);
  });

  test('is unchanged when the lost member returns', () => {
    const cluster = new Cluster(['n1', 'n2']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    const before = cluster.lastStart('n1');
    cluster.split(['n1'], ['n2']);
    cluster.settle();
    cluster.split(['n1', 'n2']);
    cluster.settle();
    expect(cluster.lastStart('n1')).toBe(before);
  });

  test('reports an unmount to the kernels as a clean departure', () => {
    const cluster = new Cluster(['n1', 'n2']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    cluster.unmount('n2', 'fs');
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n1: ['n1'] });
    expect(cluster.lastStart('n1')).toMatchObject({ died: {} });
  });

  test('can be left but not joined without quorum', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    cluster.split(['n1'], ['n2', 'n3']);
    cluster.unmount('n1', 'fs');
    cluster.mount('n1', 'other');
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n2: ['n1', 'n2'] });
    expect(cluster.running('other')).toEqual({});
    expect(cluster.status('n1')).toContainEqual({
      name: 'other',
      members: [],
      waitsFor: { what: 'quorum', nodes: [] },
    });
    cluster.split(['n1', 'n2', 'n3']);
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n2: ['n2'] });
    expect(cluster.running('other')).toEqual({ n1: ['n1'] });
  });

  test('is not created while a node that may have it is absent', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    cluster.split(['n1', 'n2'], ['n3']);
    cluster.mount('n1', 'fs');
    cluster.settle();
    expect(cluster.running('fs')).toEqual({});
    expect(cluster.status('n1')).toEqual([{ name: 'fs', members: [], waitsFor: { what: 'proof', nodes: ['n3'] } }]);
    cluster.fence('n3');
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n1: ['n1'] });
  });

  test('is not started past an absent node after a membership change has interrupted the first join', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    cluster.mount('n3', 'fs');
    cluster.settle();
    for (const node of ['n1', 'n2']) cluster.powerOff(node);
    cluster.split(['n3']);
    for (const node of ['n1', 'n2']) cluster.boot(node);
    cluster.split(['n1'], ['n2'], ['n3']);
    cluster.mount('n1', 'fs');
    cluster.settle();
    cluster.split(['n1', 'n2'], ['n3']);
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n3: ['n3'] });
  });

  test('is left without a reset if the daemon restarts during an unmount that only another partition has seen', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    for (const name of cluster.names) cluster.mount(name, 'fs');
    cluster.settle();
    cluster.unmount('n1', 'fs');
    cluster.splitAfter([0, 1], ['n1', 'n2'], ['n3']);
    cluster.split(cluster.names);
    cluster.restart('n1');
    cluster.settle();
    expect(cluster.resets).toEqual([]);
    expect(cluster.running('fs')).toEqual({ n2: ['n2', 'n3'], n3: ['n2', 'n3'] });
  });

  test('is recovered by a restarted daemon', () => {
    const cluster = new Cluster(['n1', 'n2']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    cluster.restart('n1');
    cluster.restart('n2');
    cluster.settle();
    cluster.unmount('n1', 'fs');
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n2: ['n2'] });
  });

  test('keeps a node that left and rejoined, even if a peer knows only of its departure', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    cluster.unmount('n2', 'fs');
    cluster.settle(1);
    cluster.split(['n1', 'n2'], ['n3']);
    cluster.settle();
    cluster.mount('n2', 'fs');
    cluster.settle();
    cluster.split(['n1', 'n2', 'n3']);
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n1: ['n1', 'n2'], n2: ['n1', 'n2'] });
    expect(cluster.resets).toEqual([]);
  });

  test('grants byte-range locks to one program at a time, also across a restart, and releases those of dead nodes', () => {
    const cluster = new Cluster(['n1', 'n2']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    for (const node of ['n1', 'n2']) cluster.lockFile(node, 'fs');
    cluster.settle();
    expect(cluster.holders('fs')).toEqual(['n1']);
    for (const node of ['n1', 'n2']) cluster.restart(node);
    cluster.settle();
    expect(cluster.holders('fs')).toEqual(['n1']);
    cluster.split(['n1'], ['n2']);
    cluster.settle();
    cluster.fence('n1');
    cluster.settle();
    expect(cluster.holders('fs')).toEqual(['n2']);
  });

  test('ends the wait of a program that a signal interrupts', () => {
    const cluster = new Cluster(['n1', 'n2']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    for (const node of ['n1', 'n2']) cluster.lockFile(node, 'fs');
    cluster.settle();
    cluster.interruptWait('n2', 'fs');
    cluster.settle();
    expect(cluster.programs('fs')).toEqual(['n1']);
    cluster.unlockFile('n1', 'fs');
    cluster.settle();
    expect(cluster.holders('fs')).toEqual([]);
  });

  test('grants no file lock while an absent member could grant a conflicting one', () => {
    const cluster = new Cluster(['n1', 'n2']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    cluster.split(['n1'], ['n2']);
    for (const node of ['n1', 'n2']) cluster.lockFile(node, 'fs');
    cluster.settle();
    expect(cluster.holders('fs')).toEqual([]);
    cluster.split(['n1', 'n2']);
    cluster.settle();
    expect(cluster.holders('fs')).toEqual(['n1']);
  });

  test('keeps its members when a node returns that has missed its re-creation', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    for (let round = 0; round < 3; round += 1) {
      for (const node of ['n2', 'n3']) cluster.mount(node, 'fs');
      cluster.settle();
      cluster.unmount('n2', 'fs');
      cluster.settle();
    }
    cluster.pause('n2');
    cluster.unmount('n3', 'fs');
    cluster.settle();
    cluster.mount('n1', 'fs');
    cluster.settle();
    cluster.split(['n1', 'n2', 'n3']);
    cluster.settle();
    expect(cluster.resets).toEqual([]);
    expect(cluster.running('fs')).toEqual({ n1: ['n1'] });
  });

  test('resets a node that was declared dead but still has it', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    for (const node of ['n1', 'n2']) cluster.mount(node, 'fs');
    cluster.settle();
    cluster.split(['n1', 'n3'], ['n2']);
    cluster.reportFenced('n2');
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n1: ['n1'], n2: ['n1', 'n2'] });
    cluster.split(['n1', 'n2', 'n3']);
    cluster.settle();
    expect(cluster.running('fs')).toEqual({ n1: ['n1'] });
    expect(cluster.resets).toEqual(['n2']);
  });
});

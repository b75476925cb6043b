/** Choices that every release must make alike, or resources would move whenever the DC changes during an upgrade. */
import { explain, scoreRows } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { next, running } from '../support/running.ts';
import type { Scenario } from '../support/scenario.ts';

const primitive = (id: string, more = ''): string => `primitive ${id} ocf:test:${id} ${more}`;
const clone = (id: string, meta = 'ordered=false'): string => `${primitive(id)}\nclone all-${id} ${id} meta ${meta}`;
const idle = (...lines: readonly string[]): Scenario => running(lines.join('\n'));
const nodesOf = (cluster: Scenario, id: string): readonly string[] | undefined =>
  explain(cluster.decide(), id)?.instances.flatMap(({ after }) => after.node ?? []);
const scoresOf = (cluster: Scenario, id: string): readonly number[] =>
  scoreRows(cluster.decide()).flatMap(({ rsc, score }) => (rsc === id ? score : []));

describe('an anti-colocation with a clone', () => {
  test('leaves the node of the least important instance, if it is advisory', () => {
    const cluster = idle(clone('db', 'promotable=true')).setAttribute('n3', 'master-db', '10').settle();
    cluster.configure(`${primitive('backup')}\ncolocation apart -500: backup all-db`);
    expect(nodesOf(cluster, 'backup')).toEqual(['n2']);
  });

  test('does not evict a replica if it names only the promoted role', () => {
    const cluster = idle(clone('db', 'promotable=true clone-max=2')).setAttribute('n1', 'master-db', '10').settle();
    cluster.configure(`${primitive('backup')}\nlocation pinned backup inf: n2`).settle();
    expect(nodesOf(cluster, 'all-db')).toEqual(['n1', 'n2']);
    expect(next(cluster.configure('colocation apart -inf: backup all-db:Promoted')).changes).toEqual([]);
  });

  test('does not stop an interleaved instance that 0.4.0 left running, but does not restart it either', () => {
    const cluster = idle(clone('db'), clone('web', 'interleave=true clone-max=1'));
    cluster.configure('location better all-web 500: n2\ncolocation apart -inf: all-web all-db');
    expect(next(cluster).changes).toEqual([]);
    expect(next(cluster.configure(`${primitive('disk')}\norder after Mandatory: disk all-web`)).changes).toEqual([
      'start disk n2',
      'stop web:0 n1',
    ]);
  });
});

describe('the promoted role', () => {
  const database = (): Scenario =>
    idle(clone('db', 'promotable=true'), primitive('ip'), 'colocation with inf: ip all-db:Promoted')
      .setAttribute('n1', 'master-db', '5')
      .setAttribute('n2', 'master-db', '10');

  test('leaves even an infinitely preferred node on which its dependent cannot run', () => {
    const cluster = database().configure('location here all-db role=Promoted inf: n2\nlocation ban ip -inf: n2');
    expect(next(cluster).changes).toEqual(['promote db:0 n1', 'start ip n1']);
  });

  test('goes to the better agent score if infinite locations tie', () => {
    const cluster = database().configure('location a all-db inf: n1\nlocation b all-db inf: n2');
    expect(next(cluster).changes).toContain('promote db:1 n2');
  });
});

test('a frozen clone keeps running, but nothing starts on top of it', () => {
  const cluster = idle(clone('db')).configure(
    `rsc_ticket site site: all-db loss-policy=freeze\n${primitive('web')}\ncolocation with inf: web all-db`,
  );
  expect(next(cluster).changes).toEqual([]);
});

test('a cloned group that loses its node stops, and a spare instance starts', () => {
  const cluster = idle(primitive('db'), primitive('a'), 'group g a', 'clone all g', 'colocation with inf: all db');
  expect(next(cluster.configure('location moved db inf: n2')).changes).toEqual([
    'start a:1 n2',
    'start db n2',
    'stop a:0 n1',
    'stop db n1',
  ]);
});

test('a group stays together on remote nodes that have never been connected', () => {
  const remotes = ['r1', 'r2'].map((id) => `primitive ${id} ocf:pacemaker:remote\nlocation on-${id} g 10: ${id}`);
  const cluster = idle().configure([primitive('a'), primitive('b'), 'group g a b', ...remotes].join('\n'));
  expect(nodesOf(cluster, 'g')).toEqual(['r1', 'r1']);
});

test('the scores of a group member include the stickiness of the members after it', () => {
  const cluster = idle(...['a', 'b', 'c'].map((id) => primitive(id)), 'group g a b c');
  expect(['a', 'b', 'c'].map((id) => scoresOf(cluster, id)[0])).toEqual([300, 200, 100]);
});

test('every member of a cloned group explains why its instance has no node', () => {
  const cluster = idle(primitive('a'), primitive('b'), 'group g a b', 'clone all g', 'location ban all -inf: n3');
  expect(explain(cluster.decide(), 'b:2')?.instances[0]?.sentence).toContain('n3 (location ban)');
});

test('a resource stays with a cloned group of which only the first member runs', () => {
  const cluster = idle(
    primitive('a'),
    primitive('b', 'meta target-role=Stopped'),
    'group g a b',
    'clone all g',
    primitive('web'),
  );
  expect(next(cluster.configure('colocation with inf: web all')).changes).toEqual([]);
});

test('a group whose first member is confined to one node does not push an advisory rival away', () => {
  const cluster = idle(primitive('db'), primitive('a'), 'group g a', 'location x a -inf: n2', 'location y a -inf: n3');
  expect(next(cluster.configure('colocation apart -500: g db')).changes).toEqual([]);
});

/**
 * Checks the real engine against the contract over a lossy network, and checks that the contract detects broken
 * engines.
 */
import { describe, expect, test } from 'vitest';
import { Cluster } from '../test/harness/cluster.ts';
import { LawBroken } from '../test/harness/laws.ts';
import { brokenEngines } from './broken-engines.ts';
import { guarantees, type Subject } from './guarantees.ts';

const subject: Subject = { open: (options) => new Cluster(options), changeMs: 1000 };

describe('over datagrams', () => {
  test.for(guarantees)('$rule', ({ check }) => check(subject));

  test.for(guarantees)('$rule, even if one datagram in ten is lost', ({ check }) => {
    check({ open: (options) => new Cluster({ ...options, loss: 0.1 }), changeMs: 2500 });
  });
});

describe('the contract detects an engine that', () => {
  test.for(brokenEngines)('$name', ({ make, noticedBy }) => {
    const broken: Subject = { ...subject, open: (options) => new Cluster({ ...options, makeEngine: make }) };
    const guarantee = guarantees.find(({ rule }) => rule.startsWith(noticedBy));
    expect(() => guarantee?.check(broken)).toThrow(LawBroken);
  });

  test('breaks any of the guarantees', () => {
    const unbroken = guarantees.filter(
      ({ rule }) => !brokenEngines.some(({ noticedBy }) => rule.startsWith(noticedBy)),
    );
    expect(unbroken).toEqual([]);
  });
});

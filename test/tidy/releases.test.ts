/** Code for other releases has a limited life: one release for a peer, and one module for stored data. */
import { expect, test } from 'vitest';
import * as gates from '../../packages/crm/src/contract/feature-set.ts';
import { protocolRange } from '../../packages/messaging/src/context/configuration.ts';
import { filesBelow, read } from '../support/repository.ts';

const { featureSet, previousRelease, ...declared } = gates;

const sources = filesBelow('packages', ['']).filter(
  (path) => /^packages\/\w+\/(src|page|agents|helpers)\//.test(path) && !path.endsWith('.md'),
);

const linesMatching = (pattern: RegExp, paths: readonly string[]): readonly string[] =>
  paths.flatMap((path) =>
    read(path)
      .split('\n')
      .flatMap((line, index) => (pattern.test(line) ? `${path}:${index + 1}: ${line.trim()}` : [])),
  );

test('every gate is new in this release', () => {
  expect(Object.entries(declared).filter(([, value]) => value !== featureSet)).toEqual([]);
});

test('code for a feature set is deleted when no member can have it', () => {
  const other = new RegExp(`feature set (?!(${previousRelease.featureSet}|${featureSet})\\b)\\d+\\b(?!\\.\\d)`, 'i');
  expect(linesMatching(other, sources)).toEqual([]);
});

test('only the migrations name a release', () => {
  const allowed = ['cib/src/migrations.ts', 'crm/src/contract/feature-set.ts', 'kernel/src/version.ts'];
  const others = sources.filter((path) => !allowed.includes(path.replace('packages/', '')));
  expect(linesMatching(/(?<![\w.])0\.[1-9]\d*\.0(?!\w|\.\d)/, others)).toEqual([]);
});

test('the protocol versions are those of this release and the previous one', () => {
  const offset = 12;
  expect(protocolRange).toEqual({ min: previousRelease.featureSet - offset, max: featureSet - offset });
});

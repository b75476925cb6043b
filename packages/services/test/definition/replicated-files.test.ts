import type { Installation } from '@systole/api';
import { expect, test } from 'vitest';
import { preflight, type SurveyedNode } from '../../src/definition/preflight.ts';
import { programsOf } from '../../src/definition/programs.ts';
import { allowingReplicatedFiles } from '../../src/definition/replicated-files.ts';
import { service } from './support.ts';

const { definition } = service('wiki --command /srv/wiki/bin/serve');

function surveyed(node: string, missing: readonly string[], namedFiles: readonly string[] = []): SurveyedNode {
  const missingPaths = Object.fromEntries(missing.map((path) => [`${path} does not exist`, path]));
  const installation: Installation = {
    problems: Object.keys(missingPaths),
    missingPaths,
    warnings: [],
    isRunning: false,
    isSetUp: false,
    namedFiles,
    configuration: {},
    networks: [],
  };
  return { node, isBusy: false, listeners: [], installation };
}

function problemsOf(...nodes: readonly SurveyedNode[]): readonly string[] {
  const surveys = {
    programs: programsOf(definition).map((program) => ({ program, nodes })),
    addresses: [],
    unchecked: [],
  };
  return preflight(definition, allowingReplicatedFiles(surveys, ['/srv/wiki'], ['n1'])).problems;
}

test('only the node that has the data needs the files in the replicated directories', () => {
  expect(problemsOf(surveyed('n1', [], ['/srv/wiki/app.py']), surveyed('n2', ['/srv/wiki/bin/serve']))).toEqual([]);
  expect(problemsOf(surveyed('n1', ['/srv/wiki/bin/serve']), surveyed('n2', ['/srv/wiki/bin/serve']))).toEqual([
    'on n1: /srv/wiki/bin/serve does not exist',
  ]);
});

test('every node needs the other files', () => {
  expect(problemsOf(surveyed('n1', []), surveyed('n2', ['/srv/wiki2/serve']))).toHaveLength(1);
});

import type { FencingRow, NodeRow, StatusFinding } from '@systole/api';
import { expect, test } from 'vitest';
import { resource, status } from '../../../../console/test/fake-daemon.ts';
import { newProblems } from '../../../src/http/request/new-problems.ts';
import { describeSuccess, fencingOutcome } from '../../../src/http/request/resumed-outcome.ts';

const error = (code: string, about: StatusFinding['about']): StatusFinding => ({
  level: 'error',
  code,
  text: JSON.stringify(about),
  about,
  cures: [],
});

test('the result of a service command has only the problems of that service', () => {
  const before = { ...status(), resources: [resource('dump', ['n1']), resource('shop', ['n1'])] };
  const troubles = ['dump', 'shop'].map((id) => error('resource.failed', { resource: id }));
  expect(newProblems({ act: 'publish', service: 'dump' }, before, { ...before, troubles })).toEqual([troubles[0]]);
});

test('the result of a fencing request does not repeat its failure', () => {
  const troubles = ['n1', 'n2'].map((node) => error('fencing.failed', { node }));
  const draft = { act: 'fence', node: 'n1', action: 'on' } as const;
  expect(newProblems(draft, status(), { ...status(), troubles })).toEqual([troubles[1]]);
});

test('a deploy that another node reports names the version and the nodes', () => {
  const row = { service: 'web', kind: 'release', current: 'b', version: 'b', state: 'ready' } as const;
  const versions = [
    { ...row, node: 'n2' },
    { ...row, node: 'n1' },
    { ...row, node: 'n3', version: 'a' },
    { service: 'web', kind: 'files', node: 'n3', state: 'failed' } as const,
  ];
  expect(describeSuccess({ command: 'service deploy web', service: 'web' }, { versions })).toBe(
    '"service deploy web" has succeeded.\nThe release version b is installed on n1, n2.',
  );
});

test('the fencing that a node has requested for itself is judged by what the others confirm', () => {
  const row = (originator: string, state: string): FencingRow =>
    ({ target: 'n1', action: 'reboot', originator, state, startedAt: 5000, reason: 'no result' }) as FencingRow;
  const outcomeOf = (node: Partial<NodeRow>, ...fencing: FencingRow[]) =>
    fencingOutcome(
      { fencing, nodes: [{ name: 'n1', ...node } as NodeRow] },
      { act: 'fence', node: 'n1', action: 'reboot' },
      5000,
    );
  expect(outcomeOf({ unclean: true }, row('n1', 'failed'))).toBeUndefined();
  expect(outcomeOf({}, row('n1', 'failed'), row('n2', 'ok'))).toMatchObject({ isFulfilled: true });
  expect(outcomeOf({}, row('n1', 'failed'))).toMatchObject({ isUnknown: true });
  expect(outcomeOf({ unclean: true }, row('n2', 'failed'))).toMatchObject({ isFulfilled: false, text: 'no result' });
});

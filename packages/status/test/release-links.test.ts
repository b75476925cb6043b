/** A symbolic link that selects different releases on different nodes is named as an assumption. */
import { expect, test } from 'vitest';
import { releaseAssumptions } from '../src/resilience/release-links.ts';

const path = '/srv/current';
const assumptionsWith = (targets: Record<string, string | undefined>) =>
  releaseAssumptions(
    new Map(
      Object.entries(targets).map(([node, target]) => [
        node,
        target === undefined ? {} : { releaseLinks: [{ path, target }] },
      ]),
    ),
  );

test('each release is named with its nodes', () => {
  expect(assumptionsWith({ n3: '/srv/v1', n2: '/srv/v2', n1: '/srv/v1' })).toEqual([
    {
      text: '/srv/current works on every node, although it points to /srv/v1 on n1, n3, but to /srv/v2 on n2',
      fix: 'point /srv/current to the same release on all nodes',
    },
  ]);
});

test('a node that reports no link, as an older release does, is not a difference', () => {
  expect(assumptionsWith({ n1: '/srv/v1', n2: '/srv/v1', n3: undefined })).toEqual([]);
});

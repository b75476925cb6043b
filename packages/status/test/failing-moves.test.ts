/** A command warns before it moves a service to a node where it is known not to work. */
import type { Cib } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { expect, test } from 'vitest';
import type { Readiness } from '../src/resilience/readiness.ts';
import { cluster, edited, fence, present, warningsBefore, web } from './resilience-support.ts';

const running = cluster([fence, ...web, 'location next web 50: n2']);

async function warningsOf(line: string, reports: Record<string, Readiness>, cib: Cib = running) {
  const weakPoints = await warningsBefore(cib, [line], { readiness: new Map(Object.entries(reports)) });
  return weakPoints.filter(({ text }) => text.includes('would move'));
}

const noScript: Readiness = { missing: [{ what: '/srv/run.sh', resource: 'web' }] };

test.for(['node standby n1', 'resource move web n2', 'resource ban web n1'])(
  '"%s" names the obstacle on the node that the cluster would try first',
  async (line) => {
    expect(await warningsOf(line, { n2: noScript })).toEqual([
      {
        text: 'web would move to n2, but /srv/run.sh is not installed there',
        fix: 'install /srv/run.sh on n2',
        interrupts: 'web',
      },
    ]);
  },
);

test('the warning adds that the service would be down', async () => {
  const portTaken: Readiness = { portConflicts: [{ resource: 'web', port: 80, holder: 'stray.service' }] };
  expect(await warningsOf('node standby n1', { n2: portTaken, n3: noScript })).toMatchObject([
    {
      text: 'web would move to n2, but port 80 is in use on n2 by a process in stray.service; no other node can run web',
    },
  ]);
});

test('an obstacle on another node, or of a service that does not move, causes no warning', async () => {
  expect(await warningsOf('node standby n1', { n3: noScript })).toEqual([]);
  expect(await warningsOf('node standby n3', { n2: noScript })).toEqual([]);
  const stopped = settled(edited(running, ['resource stop web']), present);
  expect(await warningsOf('resource start web', { n1: noScript }, stopped)).toEqual([]);
});

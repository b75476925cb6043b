/**
 * What `systole status` prints first for the most common incidents. `test/netns/incidents.test.ts` records the statuses
 * on real machines, and `incidents.txt` is reviewed as text.
 */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Incident } from '@systole/api';
import { expect, test } from 'vitest';
import { renderStatus } from '../../packages/cli/src/render/status.ts';
import { report } from '../../packages/diagnostics/test/status-report.ts';
import { read } from '../support/repository.ts';

const columns = 100;

function textOf(file: string): string {
  const { now, incidents } = JSON.parse(read(`test/transcripts/incidents/${file}`)) as {
    now: number;
    incidents: readonly Incident[];
  };
  const [, problems = ''] = renderStatus(report({ incidents }), { hasColours: false, now, columns }).split('\n\n');
  return problems;
}

const files = readdirSync(join(import.meta.dirname, 'incidents')).toSorted();

test.for(files)('%s: the first incident fits in five lines, without internal terms', (file) => {
  const [first = ''] = textOf(file).split(/\n(?! )/u);
  expect(first.split('\n').length, first).toBeLessThanOrEqual(5);
  expect(first.split('\n').filter((line) => line.length > columns)).toEqual([]);
  expect(first).not.toMatch(/\b(?:te|view \d+|unclean|INFINITY|\w+Ms)\b/u);
});

test('the text of all incidents', async () => {
  const text = files.map((file) => `# ${basename(file, '.json')}\n${textOf(file)}\n`).join('\n');
  await expect(text).toMatchFileSnapshot('incidents.txt');
});

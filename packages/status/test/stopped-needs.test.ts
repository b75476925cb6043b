/** A service keeps running after one that it needs has been stopped, but could not start again. */
import type { Cib } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { expect, test } from 'vitest';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { cluster, edited, factsOf, fence, predict, present, warningsBefore } from './resilience-support.ts';

const running = cluster([
  fence,
  'primitive api systemd:api',
  'primitive shop systemd:shop',
  'location shop-home shop 100: n1',
  'order shop-after-api Mandatory: api shop symmetrical=false',
]);
const withoutApi = settled(edited(running, ['resource stop api']), present);
const fix = 'start api: systole resource start api';

test('the prediction names the stopped service as the cause', async () => {
  const summaryOf = async (cib: Cib) => summarizeLosses(await analyzeLosses(factsOf(cib), predict), []);
  expect((await summaryOf(running)).summary).toMatch(/^Survives/);
  expect(await summaryOf(withoutApi)).toMatchObject({
    summary: expect.stringContaining('n1: shop could not be recovered, because it needs api, which is stopped'),
    fix,
  });
});

test.for([
  ['node standby n1', withoutApi, [{ text: 'shop would stay down, because it needs api, which is stopped', fix }]],
  ['node standby n2', withoutApi, []],
  ['resource stop shop', withoutApi, []],
  ['node standby n1', running, []],
] as const)(
  'a command warns only if it takes the service down unintentionally: %s (%#)',
  async ([line, cib, expected]) => {
    const weakPoints = await warningsBefore(cib, [line]);
    expect(weakPoints.filter(({ text }) => text.includes('stay down'))).toEqual(expected);
  },
);

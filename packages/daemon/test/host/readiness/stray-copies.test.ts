import { setImmediate as turn } from 'node:timers/promises';
import type { UnitService } from '@systole/diagnostics/findings/service-units';
import { inspectUnits } from '@systole/diagnostics/findings/unit-facts';
import type { StraySuspected } from '@systole/lrm';
import { expect, test } from 'vitest';
import { StrayWatch } from '../../../src/host/readiness/stray-copies.ts';

const unit = 'app.service';
const launcher = await inspectUnits([unit], () =>
  Promise.resolve('LoadState=loaded\nType=oneshot\nRemainAfterExit=yes'),
);

function watched(more: Partial<UnitService> = {}) {
  const service: UnitService = {
    id: 'app',
    agent: { class: 'systemd', type: 'app' },
    unit,
    units: [unit],
    isJob: false,
    isSingle: true,
    mayRunElsewhere: false,
    isManaged: true,
    isReleased: false,
    preventsExternalStart: true,
    trustsStandbyCheck: false,
    startTimeoutMs: 100_000,
    stopTimeoutMs: 100_000,
    ...more,
  };
  const world = { now: 0, invocation: undefined as string | undefined, suspected: [] as StraySuspected[] };
  const watch = new StrayWatch({
    passesCheck: () => Promise.resolve(true),
    suspect: (input) => world.suspected.push(input),
    invocationOf: () => world.invocation,
  });
  const look = async (isStopped = true): Promise<void> => {
    watch.update(isStopped ? [service] : [], launcher, (world.now += 60_000));
    await turn();
  };
  return { world, watch, look };
}

const checked = (target: string): Partial<UnitService> => ({ healthCheck: { target, timeoutMs: 1000 } });

test('each run of a stopped unit causes one probe', async () => {
  const { world, look } = watched();
  for (const invocation of [undefined, 'a', 'a', undefined, 'b']) {
    world.invocation = invocation;
    await look();
  }
  expect(world.suspected).toHaveLength(2);
});

test("a launcher's passing check is only reported, unless starts are prevented; then a stop is tried once", async () => {
  const plain = watched(checked('http://localhost:8080/'));
  await plain.look();
  expect([plain.watch.responds('app'), plain.world.suspected]).toEqual([true, []]);

  const { world, watch, look } = watched({ ...checked('tcp://127.0.0.1:80'), trustsStandbyCheck: true });
  for (const isStopped of [true, false, true, true]) await look(isStopped);
  expect([watch.responds('app'), world.suspected]).toEqual([
    true,
    [{ type: 'straySuspected', resource: 'app', responds: true }],
  ]);
});

test.each(['http://10.0.0.100/', 'curl -f https://localhost.example.com/'])(
  '%s is not run on a standby',
  async (target) => {
    const { watch, look } = watched(checked(target));
    await look();
    expect(watch.responds('app')).toBe(false);
  },
);

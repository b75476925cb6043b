/** The devices that the fencer receives when their parameters depend on date rules. */
import { type Cib, importCib } from '@systole/cib';
import { epoch } from '@systole/kernel';
import { expect, test } from 'vitest';
import type { NodeContext } from '../../src/routing/node-context.ts';
import { FencerRouter } from '../../src/routing/fencer-router.ts';

const evening = '2026-07-01T18:00:00';

function cibWithDevice(): Cib {
  const imported = importCib(`<cib><configuration><crm_config/><nodes/><resources>
    <primitive id="power" class="stonith" type="fence_x">
      <instance_attributes id="night" score="1"><rule id="r" score="0">
        <date_expression id="e" operation="gt" start="${evening}"/></rule><nvpair id="a" name="ip" value="10.0.0.2"/></instance_attributes>
      <instance_attributes id="day"><nvpair id="b" name="ip" value="10.0.0.1"/></instance_attributes>
    </primitive></resources><constraints/></configuration></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib;
}

test('a device with a date rule changes at that date, in local time', () => {
  const before = Date.UTC(2026, 6, 1, 15, 50);
  let now = before;
  const addresses: unknown[] = [];
  const timers: (readonly [delayMs: number, expired: () => void])[] = [];
  const context = {
    enqueue: ({
      input,
    }: {
      readonly input: { readonly type: string; readonly devices?: readonly { parameters: object }[] };
    }) => {
      if (input.type === 'devicesChanged') addresses.push(input.devices?.[0]?.parameters);
    },
    startTimer: (_: string, delayMs: number, expired: () => void) => void timers.push([delayMs, expired]),
    stopTimer: () => {},
  } as unknown as NodeContext;
  const options = {
    self: 'n1',
    isTwoNode: false,
    wallClock: () => epoch(now),
    timeZone: 'Europe/Berlin',
    watchdogMs: 0,
    outdatedQuorumMs: 0,
  };
  const router = new FencerRouter(options, context, () => undefined);
  const cib = cibWithDevice();

  router.configurationChanged(cib, cib, { isWhole: true });
  expect(addresses).toEqual([{ ip: '10.0.0.1' }]);
  const [delayMs = 0, expired] = timers[0] ?? [];
  expect(delayMs).toBe(Date.parse(`${evening}+02:00`) + 1000 - before);

  now += delayMs;
  expired?.();
  expect(addresses.at(-1)).toEqual({ ip: '10.0.0.2' });
  expect(timers).toHaveLength(1);
});

test.for([
  ['prove', 'n1', true, true],
  ['prove', 'n1', false, false],
  ['prove', 'n2', true, false],
  ['reboot', 'n1', true, false],
] as const)(
  'during "%s %s", a reset of n1 (by watchdog: %s) is left to the device: %s',
  ([kind, node, isByWatchdog, isTest]) => {
    const emitted: unknown[] = [];
    const procedure = { kind, node } as Cib['status']['procedure'];
    const context = { emit: (effect: unknown) => emitted.push(effect) } as unknown as NodeContext;
    const options = {
      self: 'n1',
      isTwoNode: false,
      wallClock: () => epoch(0),
      timeZone: 'UTC',
      watchdogMs: 0,
      outdatedQuorumMs: 0,
    };
    new FencerRouter(options, context, () => procedure).take({ type: 'resetSelf', reason: 'why', isByWatchdog });
    expect(emitted).toEqual([{ type: 'resetSelf', reason: 'why', ...(isTest && { isTest }) }]);
  },
);

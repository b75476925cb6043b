import { parseDescription } from '@systole/ra';
import { expect, test } from 'vitest';
import { canSplitReboot, effectOf, mustEndBoot, reportsPower, usesCycle } from '../src/devices/device-effect.ts';
import { description, device, usualActions } from './virtual-fencers.ts';

const without = (action: string): readonly string[] => usualActions.filter((one) => one !== action);

test.for<readonly [string, Readonly<Record<string, string>>, readonly string[] | undefined, string]>([
  ['fence_ipmilan', {}, usualActions, 'power endsBoot reportsPower splitsReboot'],
  ['fence_ipmilan', {}, undefined, 'power endsBoot reportsPower'],
  ['fence_ipmilan', {}, without('status'), 'power endsBoot'],
  ['fence_ipmilan', {}, without('reboot'), 'power reportsPower'],
  ['fence_ipmilan', {}, [...without('on'), 'on on_target=1'], 'power endsBoot reportsPower'],
  ['fence_ipmilan', {}, [...without('on'), 'on automatic=1'], 'indirect'],
  ['fence_ipmilan', { pcmk_reboot_action: 'reboot' }, usualActions, 'power endsBoot reportsPower'],
  ['fence_ipmilan', { pcmk_off_action: 'reboot' }, usualActions, 'power endsBoot reportsPower'],
  ['fence_ipmilan', { pcmk_cuts_power: 'false' }, usualActions, 'isolation reportsPower'],
  ['fence_xvm', {}, usualActions, 'power endsBoot reportsPower'],
  ['fence_gce', { baremetalsolution: 'off' }, usualActions, 'unknown endsBoot reportsPower'],
  ['fence_azure_arm', { network_fencing: 'off' }, usualActions, 'isolation reportsPower'],
  ['fence_brocade', { pcmk_cuts_power: 'true' }, usualActions, 'isolation reportsPower'],
  ['fence_sbd', {}, usualActions, 'indirect'],
  ['fence_kdump', {}, usualActions, 'indirect'],
  ['fence_custom', {}, usualActions, 'unknown endsBoot reportsPower'],
  ['fence_custom', { pcmk_cuts_power: 'true' }, usualActions, 'power endsBoot reportsPower splitsReboot'],
  ['external/custom', { pcmk_cuts_power: 'true' }, undefined, 'power endsBoot splitsReboot'],
])('%s with %j and the actions %j is: %s', ([agent, parameters, actions, expected]) => {
  const parsed = actions === undefined ? undefined : parseDescription(description(agent, actions));
  const known = [device('d', agent, parameters), parsed?.ok === true ? parsed.value : undefined] as const;
  const traits = { endsBoot: mustEndBoot, reportsPower, splitsReboot: canSplitReboot };
  const present = Object.entries(traits).flatMap(([name, has]) => (has(...known) ? name : []));
  expect([effectOf(...known), ...present].join(' ')).toBe(expected);
});

test('a device cycles the power only with method=cycle', () => {
  const cycles = (method: string): boolean => usesCycle(device('d', 'fence_ipmilan', { method }));
  expect(['Cycle', 'onoff'].map(cycles)).toEqual([true, false]);
});

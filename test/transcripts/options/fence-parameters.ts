/** The effect of each parameter that all fence devices have. */
import { type Call, type Conduct, ScriptedCluster } from '../../support/scripted-cluster.ts';
import { effect, type Effect, type Effects, fencings, overlap, type Scenario, secondsUntil, when } from './effect.ts';

function withDevice(setting: string, conduct?: (call: Call) => Conduct | undefined, size = 3): ScriptedCluster {
  const made = new ScriptedCluster({ size });
  if (conduct !== undefined) made.conduct = conduct;
  return made.configure(`property fencing-max-attempts=1\nprimitive power stonith:fence_test params note=x ${setting}`);
}

const afterCrash = (setting: string): ScriptedCluster => withDevice(setting).powerOff('n3').run(2500);

const parameter =
  (name: string): Scenario =>
  (setting) =>
    afterCrash(setting).callsOf('reboot')[0]?.values[name];

const isDelayed: Scenario = (setting) => {
  const made = withDevice(setting);
  const since = made.now;
  return (secondsUntil(made.isolate('n3').run(8000).callsOf('reboot'), since) ?? Infinity) > 4;
};

type Action = 'reboot' | 'off' | 'on' | 'list' | 'monitor' | 'status';

/** Has the device run the action, and returns the calls on the node that ran it first. `codes` may make them fail. */
function callsFor(action: Action, setting: string, code?: number): readonly Call[] {
  const made = withDevice(`pcmk_host_list=n3 ${setting}`);
  made.fencesForReal = false;
  made.conduct = () => (code === undefined ? undefined : { code });
  const before = made.calls.length;
  if (action === 'reboot' || action === 'off' || action === 'on')
    made.ask({ type: 'fence', target: 'n3', action, user: 'test' });
  else made.ask({ type: 'askDevice', device: 'power', action, target: 'n3', timeoutMs: 60_000 });
  const calls = made.calls.slice(before);
  return calls.filter(({ node }) => node === calls[0]?.node);
}

const effectsOf = (action: Action): readonly (readonly [string, Effect])[] => [
  [`pcmk_${action}_action`, effect('custom', action, 'custom', (setting) => callsFor(action, setting)[0]?.action)],
  [`pcmk_${action}_timeout`, effect('7s', false, true, (setting) => callsFor(action, setting)[0]?.timeoutMs === 7000)],
  [`pcmk_${action}_retries`, effect('3', 2, 3, (setting) => callsFor(action, setting, 1).length)],
];

export const fenceParameterEffects: Effects = {
  pcmk_host_list: effect('n1', ['reboot n3'], [], (setting) => fencings(afterCrash(setting))),
  pcmk_host_map: effect('n3:7', 'n3', '7', parameter('plug')),
  pcmk_host_check: effect('none', [], ['reboot n3'], (setting) => fencings(afterCrash(`pcmk_host_list=n1 ${setting}`))),
  pcmk_host_argument: effect('socket', undefined, 'n3', parameter('socket')),
  pcmk_cuts_power: effect('true', 0, 1, (setting) => afterCrash(`method=onoff ${setting}`).callsOf('off').length),
  pcmk_shared_plug: effect(
    'true',
    0,
    1,
    (setting) => afterCrash(`plug=7 ${setting}`).callsOf('reboot').slice(0, 1).length,
  ),
  pcmk_delay_base: effect('2s', false, true, isDelayed),
  pcmk_delay_max: effect('1h', false, true, isDelayed),
  pcmk_action_limit: effect('2', false, true, (setting) => {
    const made = withDevice(setting, when('reboot', { durationMs: 500 }), 5);
    return overlap(made.powerOff('n4').powerOff('n5').run(4000).callsOf('reboot'));
  }),
  ...Object.fromEntries((['reboot', 'off', 'on', 'list', 'monitor', 'status'] as const).flatMap(effectsOf)),
};

/** Finds parameters of fence agents that make fencing unreliable, or that contradict each other. */
import { clusterOption, type Configuration, readHostMap } from '@systole/cib';
import { sh } from '@systole/kernel';
import { type DeviceDefinition, familyOf, fixedTarget, isSingleMachine, usesCycle } from '@systole/stonith/devices';
import { configuredDevices } from './configured-fencing.ts';
import { type Violation, warning } from './violation.ts';

/** For these, `cycle` is the normal method, and the agent waits for its effect. */
const confirmsCycle = ({ agent }: DeviceDefinition): boolean =>
  ['cloud', 'storage', 'passive'].includes(familyOf(agent) ?? '');

/** Finds the devices that report a reboot as soon as they have accepted the command. */
export function unconfirmedCycles(configuration: Configuration): readonly Violation[] {
  const action = clusterOption(configuration, 'fencing-action') === 'reboot' ? 'reboot' : 'off';
  return configuredDevices(configuration)
    .filter(({ parameters }) => (parameters[`pcmk_${action}_action`] ?? action) === 'reboot')
    .filter((device) => usesCycle(device) && !confirmsCycle(device))
    .map(({ id }) =>
      warning(
        ['device.unconfirmedCycle', id],
        `fence device ${id} has method=cycle, which can report success while the node is still running, so its resources may run twice`,
        sh`systole resource param ${id} set method onoff`,
      ),
    );
}

/** Finds the devices for which both a parameter and the host map name a plug, and disagree. */
export const conflictingPlugs = (configuration: Configuration): readonly Violation[] =>
  configuredDevices(configuration).flatMap((device) => {
    const { pcmk_host_map: map, ...parameters } = device.parameters;
    const [name, value] = fixedTarget(device) ?? ['port', parameters['port']];
    if (name === 'port' && !['plug', 'port', undefined].includes(parameters['pcmk_host_argument'])) return [];
    if (value === undefined || ['', 'dynamic'].includes(value)) return [];
    if (familyOf(device.agent) === undefined || isSingleMachine(device)) return [];
    if (readHostMap(map).every(([, plug]) => plug === value)) return [];
    const used = fixedTarget(device) === undefined ? 'pcmk_host_map' : name;
    const text = `${device.id}: ${name} and pcmk_host_map name different plugs, and only ${used} is used`;
    return [
      warning(
        ['device.conflictingPlugs', device.id, name],
        text,
        `remove ${name}, or correct the map; the TCP port of the device is set with ipport`,
      ),
    ];
  });

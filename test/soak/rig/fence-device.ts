/** The power switch that the cluster fences with. It can be slow, or fail. */
import { sleep } from '../../lab/command.ts';
import { PowerSwitch } from '../../lab/power-switch.ts';
import type { SoakNode } from './node.ts';

const BOOT_DELAY_MS = 300;

export class FenceDevice {
  /** How long it takes to switch a machine off. */
  delayMs = 0;
  /** The number of faults that currently make it fail. */
  failures = 0;
  readonly powerSwitch: PowerSwitch;

  /** `onFence` is called for every request to switch a machine off. */
  constructor(socket: string, nodeOf: (name: string) => SoakNode, onFence: (name: string) => void) {
    this.powerSwitch = new PowerSwitch(socket, {
      has: () => true,
      isOn: (name) => nodeOf(name).machine.isOn,
      on: (name) => sleep(BOOT_DELAY_MS).then(() => nodeOf(name).powerOn()),
      off: async (name) => {
        onFence(name);
        await sleep(this.delayMs);
        if (this.failures > 0) throw new Error('the management board does not respond');
        await nodeOf(name).powerOff();
      },
    });
  }
}

/** One action of the `vip` agent: its settings, its programs, and its view of the interfaces. */
import { existsSync } from 'node:fs';
import { exitCode } from '@systole/kernel';
import type { InterfaceAddress, InterfaceAddresses } from '@systole/linux/native/interface-addresses';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import type { AgentCall, RunOptions } from '../../src/resident.ts';
import { describeProcessEnd } from '../../src/result.ts';
import { copiesOf } from './decisions.ts';
import type { Machine } from './machine.ts';
import type { Settings } from './settings.ts';
import { stateFiles } from './state.ts';

/** Ends the action. The message is the exit reason. */
export class Failure extends Error {
  readonly code: number;

  constructor(reason: string, code: number = exitCode.generic) {
    super(reason);
    this.code = code;
  }
}

interface Ended {
  /** Undefined if the program could not be started, or was killed. */
  readonly code: number | undefined;
  readonly isInstalled: boolean;
  readonly output: string;
  /** The first line of its error message. */
  readonly error: string;
}

export class Operation {
  readonly call: AgentCall;
  readonly machine: Machine;
  readonly settings: Settings;
  readonly files: ReturnType<typeof stateFiles>;

  constructor(call: AgentCall, machine: Machine, settings: Settings) {
    this.call = call;
    this.machine = machine;
    this.settings = settings;
    this.files = stateFiles(call.environment);
  }

  async run(argv: readonly string[], options?: RunOptions): Promise<Ended> {
    const { outcome, stdout, stderr } = await this.call.run(argv, options);
    return {
      code: outcome.type === 'exited' ? outcome.code : undefined,
      isInstalled: outcome.type !== 'notStarted' || outcome.code !== 'ENOENT',
      output: stdout.trim(),
      error: stderr.trim().split('\n')[0] || describeProcessEnd(outcome),
    };
  }

  async addresses(which: 'current' | 'cached' = 'current'): Promise<InterfaceAddresses> {
    const table = await (await this.machine.addresses())[which]();
    this.call.signal.throwIfAborted();
    return table;
  }

  async copies(): Promise<readonly InterfaceAddress[]> {
    return copiesOf(await this.addresses(), this.settings.ip);
  }

  hasLink(device: string): boolean {
    return textOrEmpty(`${this.machine.root}/sys/class/net/${device}/carrier`) === '1\n';
  }

  /** The configured interface, or else the one that has the address, or else that of the route to it. Empty if there is none. */
  async findDevice(table?: InterfaceAddresses): Promise<string> {
    const { ip } = this.settings;
    if (ip.device !== '') return ip.device;
    const [copy] = copiesOf(table ?? (await this.addresses()), ip);
    if (copy !== undefined) return copy.device;
    const { output } = await this.run(['ip', '-o', 'route', 'get', ip.text]);
    return / dev (?!lo(?!\S))(\S+)/u.exec(output)?.[1] ?? '';
  }

  async requireDevice(): Promise<string> {
    const device = await this.findDevice();
    if (device !== '') return device;
    await this.checkHost();
    const reason = `there is no route to ${this.settings.ip.text}; set the parameter nic to the interface`;
    throw new Failure(reason, exitCode.arguments);
  }

  /** @throws Failure if this node cannot have the address. */
  async checkHost(): Promise<void> {
    const { device } = this.settings.ip;
    if (!(await this.run(['ip', '-V'])).isInstalled)
      throw new Failure('the ip command (package iproute2) is not installed', exitCode.installed);
    if (device !== '' && !existsSync(`${this.machine.root}/sys/class/net/${device}`))
      throw new Failure(`interface ${device} does not exist on this node`, exitCode.arguments);
  }
}

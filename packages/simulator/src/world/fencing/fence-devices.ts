/**
 * Simulated power switches. They cut a machine's power after a delay, and are reachable from every machine unless the
 * fault plan says otherwise.
 *
 * A failing device reports an error, a hanging device never responds, and a lying device reports success without
 * acting. Lying devices appear only in scenarios: no member can detect the lie if the target is unreachable. With
 * `staysOff`, the agent waits forever for a machine to power on. A `miswired` device switches another machine.
 */
import { between } from '../../determinism/random-choices.ts';
import { machineName } from '../machines/machine-names.ts';
import type { FenceFault } from '../../plan/fault.ts';

export interface FenceInput {
  readonly action: string;
  readonly device: string;
  readonly target: string | undefined;
  /** Non-empty for disk-based fencing (`fence_disk`). */
  readonly disks: readonly string[];
}

export interface FenceAnswer {
  /** Undefined if the device never responds. */
  readonly durationMs: number | undefined;
  /** Acts, and returns how the agent exits; undefined if it never does. */
  readonly end: () => { readonly code: number; readonly stdout: string; readonly stderr: string } | undefined;
}

/** The power operations that fence devices perform on machines. */
export interface PowerControl {
  isOn(machine: string): boolean;
  /** `by` is the machine that fences it, unless it is switched off by mistake. */
  off(machine: string, by: number | undefined): void;
  on(machine: string): void;
  readonly names: readonly string[];
  /** A machine loses power only while this many devices have switched it off. */
  readonly supplies: number;
}

export class FenceDevices {
  readonly #seed: number;
  readonly #power: PowerControl;
  readonly #faults = new Set<FenceFault>();
  /** For each machine that runs on its other power supply, the device that has switched it off. */
  readonly #halfOff = new Map<string, string>();
  #runs = 0;

  constructor(seed: number, power: PowerControl) {
    this.#seed = seed;
    this.#power = power;
  }

  add(fault: FenceFault): void {
    this.#faults.add(fault);
  }

  remove(fault: FenceFault): void {
    this.#faults.delete(fault);
  }

  heal(): void {
    this.#faults.clear();
  }

  run(from: number, { action, device, target }: FenceInput): FenceAnswer {
    this.#runs += 1;
    const faults = [...this.#faults].filter(
      (each) => each.device === device && (each.from === undefined || each.from === from),
    );
    const fault = faults.find(({ kind }) => kind !== 'staysOff' && kind !== 'miswired');
    const miswired = faults.find(({ kind, node = 0 }) => kind === 'miswired' && machineName(node) === target);
    const isSwitch = action === 'off' || action === 'reboot' || action === 'on';
    const normalMs = isSwitch ? between(200, 1500, this.#seed, 'fence', device, this.#runs) : 50;
    const durationMs = fault?.kind === 'hangs' ? undefined : fault?.kind === 'slow' ? normalMs * 10 : normalMs;
    return {
      durationMs,
      end: () => {
        if (fault?.kind === 'fails') return failed('the device is not responding');
        if (fault?.kind === 'lies' && isSwitch) return done('');
        if (miswired !== undefined)
          return miswired.other === undefined
            ? done('')
            : this.#act(device, action, machineName(miswired.other), undefined);
        if (!faults.some(({ kind }) => kind === 'staysOff') || (action !== 'on' && action !== 'reboot'))
          return this.#act(device, action, target, from);
        if (action === 'reboot') this.#act(device, 'off', target, from);
        return this.#power.isOn(target ?? '') ? done('') : undefined;
      },
    };
  }

  #act(
    device: string,
    action: string,
    target: string | undefined,
    from: number | undefined,
  ): ReturnType<FenceAnswer['end']> {
    if (action === 'monitor') return done('');
    if (action === 'list' || action === 'list-status')
      return done(this.#power.names.map((name) => `${name},${name}\n`).join(''));
    if (target === undefined || !this.#power.names.includes(target)) return failed(`no such port: ${target}`);
    const offBy = this.#halfOff.get(target);
    switch (action) {
      case 'status':
        return this.#power.isOn(target) && offBy !== device
          ? done('Status: ON\n')
          : { code: 2, stdout: 'Status: OFF\n', stderr: '' };
      case 'off':
        if (this.#power.supplies > 1 && (offBy ?? device) === device) this.#halfOff.set(target, device);
        else {
          this.#halfOff.delete(target);
          this.#power.off(target, from);
        }
        return done('');
      case 'reboot':
        this.#act(device, 'off', target, from);
        return this.#act(device, 'on', target, from);
      case 'on':
        if (offBy === device) this.#halfOff.delete(target);
        this.#power.on(target);
        return done('');
      default:
        return failed(`unknown action ${action}`);
    }
  }
}

/** Parses the `name=value` lines that a fence agent reads from standard input. */
export function parseFenceInput(stdin: string): FenceInput {
  const lines = new Map(
    stdin.split('\n').map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)] as const),
  );
  const target = lines.get('nodename') ?? lines.get('port') ?? lines.get('plug');
  const disks = lines.get('devices')?.split(',') ?? [];
  return { action: lines.get('action') ?? '', device: lines.get('device') ?? '', target, disks };
}

const done = (stdout: string) => ({ code: 0, stdout, stderr: '' });
const failed = (stderr: string) => ({ code: 1, stdout: '', stderr });

export const fenceDescription = `<resource-agent name="fence_sim"><parameters>
<parameter name="plug"><content type="string"/></parameter><parameter name="device"><content type="string"/></parameter></parameters>
<actions>${['on', 'off', 'reboot', 'status', 'monitor', 'list', 'metadata'].map((name) => `<action name="${name}"/>`).join('')}</actions></resource-agent>`;

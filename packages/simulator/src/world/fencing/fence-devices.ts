/**
 * Simulated power switches. They cut a machine's power after a delay, and are reachable from every machine unless the
 * fault plan says otherwise.
 *
 * A failing device reports an error, a hanging device never responds, and a lying device reports success without
 * acting. Lying devices appear only in scenarios: no member can detect the lie if the target is unreachable.
 */
import { between } from '../../determinism/random-choices.ts';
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
  readonly end: () => { readonly code: number; readonly stdout: string; readonly stderr: string };
}

/** The power operations that fence devices perform on machines. */
export interface PowerControl {
  isOn(machine: string): boolean;
  off(machine: string, by: number): void;
  on(machine: string): void;
  readonly names: readonly string[];
}

export class FenceDevices {
  readonly #seed: number;
  readonly #power: PowerControl;
  readonly #faults = new Set<FenceFault>();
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
    const fault = [...this.#faults].find(
      (each) => each.device === device && (each.from === undefined || each.from === from),
    );
    const isSwitch = action === 'off' || action === 'reboot' || action === 'on';
    const normalMs = isSwitch ? between(200, 1500, this.#seed, 'fence', device, this.#runs) : 50;
    const durationMs = fault?.kind === 'hangs' ? undefined : fault?.kind === 'slow' ? normalMs * 10 : normalMs;
    return {
      durationMs,
      end: () => {
        if (fault?.kind === 'fails') return failed('the device is not responding');
        return fault?.kind === 'lies' && isSwitch ? done('') : this.#act(action, target, from);
      },
    };
  }

  #act(action: string, target: string | undefined, from: number): ReturnType<FenceAnswer['end']> {
    if (action === 'monitor') return done('');
    if (action === 'list' || action === 'list-status')
      return done(this.#power.names.map((name) => `${name},${name}\n`).join(''));
    if (target === undefined || !this.#power.names.includes(target)) return failed(`no such port: ${target}`);
    switch (action) {
      case 'status':
        return { code: this.#power.isOn(target) ? 0 : 2, stdout: '', stderr: '' };
      case 'off':
        this.#power.off(target, from);
        return done('');
      case 'reboot':
        this.#power.off(target, from);
        this.#power.on(target);
        return done('');
      case 'on':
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

/**
 * Saves the processes of the `vip` agent's recurring monitors. That monitor depends only on its parameters, the interfaces and
 * addresses, and three files. If none of those has changed since a run that found nothing to report, its result still holds.
 */
import { join } from 'node:path';
import type { Epoch, ProcessEnded, StartProcess } from '@systole/kernel';
import { textOrEmpty } from '@systole/linux/system/optional-file';

interface MonitorParts {
  /** Whether the kernel has reported a change of an interface or an address since the last call. */
  readonly hasNetworkChanged: () => boolean;
  readonly wall: () => Epoch;
}

export class AddressMonitors {
  readonly #parts: MonitorParts;
  #networkChanges = 0;
  /** By instance, the inputs from before its last operation, if that was a clean monitor. */
  readonly #passed = new Map<string, string>();
  /** By process id. */
  readonly #running = new Map<string, { readonly instance: string; readonly inputs: string }>();

  constructor(parts: MonitorParts) {
    this.#parts = parts;
  }

  /** Call it for every process of the LRM. Returns its result if it need not be started. */
  knownResult(effect: StartProcess): ProcessEnded | undefined {
    const { id, environment } = effect;
    const instance = environment['OCF_RESOURCE_INSTANCE'];
    if (instance === undefined || !effect.argv.some(isAgent)) return undefined;
    const inputs = isReusable(effect) ? this.#inputsOf(instance, environment) : undefined;
    if (inputs !== undefined && inputs === this.#passed.get(instance)) {
      const outcome = { type: 'exited', code: 0 } as const;
      return {
        type: 'processEnded',
        id,
        outcome,
        stdout: '',
        stderr: '',
        startedAt: this.#parts.wall(),
        durationMs: 0,
      };
    }
    this.#passed.delete(instance);
    if (inputs !== undefined) this.#running.set(id, { instance, inputs });
    return undefined;
  }

  ended({ id, outcome, stderr }: ProcessEnded): void {
    const run = this.#running.get(id);
    this.#running.delete(id);
    if (run !== undefined && outcome.type === 'exited' && outcome.code === 0 && stderr === '')
      this.#passed.set(run.instance, run.inputs);
  }

  #inputsOf(instance: string, environment: StartProcess['environment']): string {
    if (this.#parts.hasNetworkChanged()) this.#networkChanges += 1;
    const { HA_RSCTMP: state = '', SYSTOLE_ANNOUNCEMENTS: announcements = join(state, 'announcements') } = environment;
    const files = [
      join(state, 'vip.tracked'),
      join(announcements, instance),
      join(announcements, `${instance}.finding`),
    ];
    const parameters = Object.entries(environment).filter(([name]) => /^OCF_RESKEY_(?!CRM_meta_)/u.test(name));
    return JSON.stringify([this.#networkChanges, parameters, files.map(textOrEmpty)]);
  }
}

const isAgent = (path: string): boolean => path.endsWith('/ra/agents/vip/vip');

/** Not probes or traced runs. Changes of routes and rules are not reported. */
const isReusable = ({ argv: [, action], environment }: StartProcess): boolean =>
  action === 'monitor' &&
  Number(environment['OCF_RESKEY_CRM_meta_interval']) > 0 &&
  !environment['OCF_RESKEY_routes'] &&
  !environment['OCF_RESKEY_rules'];

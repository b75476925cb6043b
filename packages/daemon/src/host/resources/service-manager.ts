/**
 * Asks systemd about a unit, such as for its main process. Services that systemd starts are its children and do not carry the daemon's
 * mark.
 */
import { existsSync } from 'node:fs';
import type { Launch } from '@systole/linux/processes/launch';
import { ProcessRunner } from '@systole/linux/processes/process-runner';
import { type ProcessStat, statOf } from '@systole/linux/processes/process-stat';

const timeoutMs = 10_000;
const outputLimitBytes = 65_536;

export class ServiceManager {
  readonly #runner: ProcessRunner;
  readonly #waiting = new Map<string, (stdout: string) => void>();
  #count = 0;

  constructor(launch: Launch) {
    this.#runner = new ProcessRunner(
      ({ id, stdout }) => {
        this.#waiting.get(id)?.(stdout);
        this.#waiting.delete(id);
      },
      undefined,
      launch,
    );
  }

  /** Returns undefined without systemd, or if the unit does not exist or has no main process. */
  async mainProcessOf(unit: string): Promise<(ProcessStat & { readonly pid: number }) | undefined> {
    // If systemd does not respond, the agent will report that.
    const pid = Number(/^MainPID=(\d+)$/m.exec(await this.show(unit, 'MainPID', timeoutMs))?.[1]);
    const stat = pid > 0 ? statOf(pid) : undefined;
    return stat === undefined ? undefined : { ...stat, pid };
  }

  /** The output of `systemctl show`. It is empty without systemd, or after the timeout. */
  show(unit: string, properties: string, withinMs: number): Promise<string> {
    const program = ['/usr/bin/systemctl', '/bin/systemctl'].find((path) => existsSync(path));
    if (program === undefined || !existsSync('/run/systemd/system')) return Promise.resolve('');
    const id = `unit/${(this.#count += 1)}`;
    const answer = new Promise<string>((resolve) => this.#waiting.set(id, resolve));
    this.#runner.start({
      type: 'startProcess',
      id,
      argv: [program, 'show', `--property=${properties}`, '--', unit],
      environment: {},
      stdin: '',
      timeoutMs: withinMs,
      killAfterMs: 0,
      outputLimitBytes,
    });
    return answer;
  }
}

/**
 * Asks systemd about a unit, such as for its main process. Services that systemd starts are its children and do not carry the daemon's
 * mark.
 */
import { existsSync } from 'node:fs';
import type { ProcessStat } from '@systole/kernel';
import type { Launch } from '@systole/linux/processes/launch';
import { ProcessRunner } from '@systole/linux/processes/process-runner';
import { statOf } from '@systole/linux/processes/process-stat';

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

  /** Includes those of the unit's parts. Empty without systemd, or if the unit does not exist. */
  async mainProcessesOf(unit: string): Promise<readonly (ProcessStat & { readonly pid: number })[]> {
    // If systemd does not respond, the agent will report that.
    const outputs = [await this.show(unit, 'MainPID,ConsistsOf', timeoutMs)];
    for (const part of /^ConsistsOf=(.*)$/m.exec(outputs.join())?.[1]?.match(/\S+\.service/g) ?? [])
      outputs.push(await this.show(part, 'MainPID', timeoutMs));
    return outputs.flatMap((output) => {
      const pid = Number(/^MainPID=(\d+)$/m.exec(output)?.[1]);
      const stat = pid > 0 ? statOf(pid) : undefined;
      return stat === undefined ? [] : [{ ...stat, pid }];
    });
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

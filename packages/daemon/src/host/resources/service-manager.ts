/**
 * Asks systemd about a unit, such as for its main process. Services that systemd starts are its children and do not carry the daemon's
 * mark.
 */
import { existsSync } from 'node:fs';
import type { ProcessStat } from '@systole/kernel';
import type { Launch } from '@systole/linux/processes/launch';
import { ProcessRunner } from '@systole/linux/processes/process-runner';
import { statOf } from '@systole/linux/processes/process-stat';
import { relatedUnits } from './environment-secrets.ts';

const timeoutMs = 10_000;
/** Enough for the main processes of several thousand units. */
const outputLimitBytes = 2 ** 20;

type UnitProcess = ProcessStat & { readonly pid: number };

const partsIn = (shown: string): readonly string[] => relatedUnits(shown).filter((name) => name.endsWith('.service'));

function mainProcessIn(shown: string): readonly UnitProcess[] {
  const pid = Number(/^MainPID=(\d+)$/m.exec(shown)?.[1]);
  const stat = pid > 0 ? statOf(pid) : undefined;
  return stat === undefined ? [] : [{ ...stat, pid }];
}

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

  /** For each unit, its own main process and those of its parts. Empty without systemd, or if the unit does not exist. */
  async mainProcessesOf(units: readonly string[]): Promise<ReadonlyMap<string, readonly UnitProcess[]>> {
    // If systemd does not respond, the agent will report that.
    const own = await this.#showEach(units, 'MainPID,ConsistsOf');
    const parts = await this.#showEach([...own.values()].flatMap(partsIn), 'MainPID');
    const processesOf = (shown: string): readonly UnitProcess[] =>
      [shown, ...partsIn(shown).map((part) => parts.get(part) ?? '')].flatMap(mainProcessIn);
    return new Map([...own].map(([unit, shown]) => [unit, processesOf(shown)]));
  }

  /** `systemctl show` prints one paragraph for each unit, in order. `Id` keeps a paragraph from being empty. */
  async #showEach(units: readonly string[], properties: string): Promise<ReadonlyMap<string, string>> {
    if (units.length === 0) return new Map();
    const paragraphs = (await this.show(units, `Id,${properties}`, timeoutMs)).split('\n\n');
    return new Map(units.map((unit, index) => [unit, paragraphs[index] ?? '']));
  }

  /** The output of `systemctl show`. It is empty without systemd, or after the timeout. */
  show(units: readonly string[], properties: string, withinMs: number): Promise<string> {
    const program = ['/usr/bin/systemctl', '/bin/systemctl'].find((path) => existsSync(path));
    if (program === undefined || !existsSync('/run/systemd/system')) return Promise.resolve('');
    const id = `unit/${(this.#count += 1)}`;
    const answer = new Promise<string>((resolve) => this.#waiting.set(id, resolve));
    this.#runner.start({
      type: 'startProcess',
      id,
      argv: [program, 'show', `--property=${properties}`, '--', ...units],
      environment: {},
      stdin: '',
      timeoutMs: withinMs,
      killAfterMs: 0,
      outputLimitBytes,
    });
    return answer;
  }
}

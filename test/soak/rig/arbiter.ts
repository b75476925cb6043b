/** The arbiter of a two-node cluster, on a machine of its own. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Lab } from '../../lab/cluster.ts';
import { run } from '../../lab/command.ts';
import { Machine } from '../../lab/namespaces.ts';
import type { Report } from '../report.ts';
import { ARBITER } from '../topologies.ts';
import { Serial } from './serial.ts';

export const ARBITER_ADDRESS = '10.77.0.240';

export class Arbiter {
  readonly #machine = new Machine(ARBITER);
  readonly #serial = new Serial();
  readonly #lab: Lab;
  readonly #command: readonly string[];
  readonly #report: Report;

  private constructor(lab: Lab, command: readonly string[], report: Report) {
    this.#lab = lab;
    this.#command = command;
    this.#report = report;
  }

  static async create(lab: Lab, programs: string, report: Report): Promise<Arbiter> {
    const [program, key] = [join(programs, 'systole-arbiter'), join(lab.folder, 'arbiter.key')];
    const derived = await run([program, 'derive', '--cluster', 'lab', '--key', join(lab.folder, 'key')]);
    await writeFile(key, derived, { mode: 0o600 });
    const settings = { state: join(lab.folder, ARBITER), address: ARBITER_ADDRESS, clusters: [{ name: 'lab', key }] };
    return new Arbiter(lab, [program, '--config', await lab.file('arbiter.yaml', JSON.stringify(settings))], report);
  }

  powerOn(): Promise<void> {
    return this.#serial.run(async () => {
      const machine = this.#machine;
      if (machine.isOn) return;
      await machine.boot();
      await this.#lab.network.connect(machine, `${ARBITER_ADDRESS}/24`);
      const { pid } = machine;
      const { ended } = machine.start(this.#command, (line) => this.#report.log(`${ARBITER} ${line}`));
      void ended.then(({ code, signal }) => {
        if (machine.isOn && machine.pid === pid)
          this.#report.violation('daemon-health', `the arbiter exited unexpectedly with ${signal ?? code}`);
      });
    });
  }

  powerOff(): Promise<void> {
    return this.#serial.run(() => this.#machine.powerOff());
  }
}

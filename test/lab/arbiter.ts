/** Runs an arbiter for a lab's cluster. */
import { join } from 'node:path';
import type { Lab } from './cluster.ts';
import { run, until } from './command.ts';
import type { Machine } from './namespaces.ts';
import { labProgram } from './programs.ts';

const program = labProgram('systole-arbiter');

/** The caller must power off the machine. */
export async function startArbiter(lab: Lab, machine: Machine, address: string): Promise<void> {
  await machine.boot();
  await lab.network.connect(machine, `${address}/24`);
  await runArbiter(
    lab,
    machine,
    address,
    await run([program, 'derive', '--cluster', 'lab', '--key', join(lab.folder, 'key')]),
  );
}

/** Starts an arbiter on a machine that is running, and waits until it is ready. `derivedKey` is from `systole-arbiter derive`. */
export async function runArbiter(lab: Lab, machine: Machine, address: string, derivedKey: string): Promise<void> {
  const key = await lab.file('arbiter.key', derivedKey);
  await run(['chmod', '600', key]);
  const settings = { state: join(lab.folder, 'arbiter'), address, clusters: [{ name: 'lab', key }] };
  const output: string[] = [];
  machine.start(
    [program, '--config', await lab.file('arbiter.yaml', JSON.stringify(settings))],
    (line) => void output.push(line),
  );
  await until('the arbiter has started', () => output.length > 0, 120_000);
  if (!output.join().includes('arbiter.ready')) throw new Error(`the arbiter did not start: ${output.join('\n')}`);
}

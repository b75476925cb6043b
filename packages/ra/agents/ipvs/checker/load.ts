/** Brings the kernel's table in line with a ruleset, and records the result for the agent. */
import { changes, readHealth, unprovenServers } from './changes.ts';
import { applyCommands, describeRefusal, readTable, Restorer } from './ipvsadm.ts';
import { Pool } from './pool.ts';
import type { Rules } from './rules.ts';
import type { StateFiles } from './state-files.ts';
import { partOf, type Table, tableLines } from './table.ts';

/** `occasion` is `start` if the agent itself has just added the services, `adopt` if they were there, or `reload`. */
export async function load({ services }: Rules, files: StateFiles, occasion: string): Promise<void> {
  const names = new Set(services.map(({ name }) => name));
  const table = partOf(await readTable(), new Set([...files.read('names'), ...names]));
  const earlier: Table = occasion === 'start' ? new Map() : table;
  const downIn = readHealth(files.read('health'));
  const pools = services.map((service) => {
    const down = new Map([...unprovenServers(earlier, service, occasion === 'adopt'), ...downIn(service.name)]);
    return new Pool(service, down, earlier.get(service.name)?.servers);
  });
  files.write(
    'health',
    pools.flatMap((pool) => pool.describe()),
  );
  const refusals = await applyCommands(changes(table, pools), new Restorer().run);
  const loaded = partOf(await readTable(), names);
  const refused = new Set(refusals.map(({ command }) => command));
  const unlisted = services.filter(({ name, line }) => !loaded.has(name) && !refused.has(line));
  files.write('names', [...names]);
  files.write('kernel', tableLines(loaded));
  files.write('refused', [
    ...refusals.map(describeRefusal),
    ...unlisted.map(({ name }) => `the kernel lists no service ${name}; write its address and port as numbers`),
  ]);
}

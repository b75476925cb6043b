/** Predicts the kernel's table for a ruleset, without changing the real table. */
import { execFileSync } from 'node:child_process';
import { changes } from './changes.ts';
import { perform } from '../../../checks/perform.ts';
import { applyCommands, describeRefusal, readTable, Restorer } from './ipvsadm.ts';
import { Pool } from './pool.ts';
import { probesOf } from './probes.ts';
import type { Rules } from './rules.ts';
import { tableLines } from './table.ts';

/** The most checks that run concurrently. */
const scriptsMax = 16;
const connectionsMax = 256;
const outputBytesMax = 64 * 1024 * 1024;

/**
 * Runs every check once, and loads the outcome in a new network namespace, so that the kernel itself decides what it
 * accepts and how it lists it. `main` is the checker's program. @returns JSON.
 */
export async function rehearse({ services }: Rules, main: string): Promise<string> {
  const pools = services.map((service) => new Pool(service));
  const kinds = Map.groupBy(probesOf(pools), ({ check }) => (check.kind === 'script' ? scriptsMax : connectionsMax));
  const workers = [...kinds].flatMap(([count, probes]) => {
    const queue = probes.values();
    return Array.from({ length: count }, async () => {
      for (const { check, address, service, subscribers } of queue) {
        const result = await perform(check, address, service);
        for (const one of subscribers) one.pool.settle(one.address, one.index, result);
      }
    });
  });
  await Promise.all(workers);
  const script = 'ip link set lo up && exec "$@"';
  const loaded = execFileSync('unshare', ['--net', 'sh', '-c', script, 'sh', process.execPath, main, '--preview'], {
    input: changes(new Map(), pools).join('\n'),
    encoding: 'utf8',
    maxBuffer: outputBytesMax,
  });
  return JSON.stringify({ ...(JSON.parse(loaded) as object), failures: pools.flatMap((pool) => pool.failures()) });
}

/** The part that runs in the new namespace. @returns JSON. */
export async function preview(commands: readonly string[]): Promise<string> {
  const refused = (await applyCommands(commands, new Restorer().run)).map(describeRefusal);
  return JSON.stringify({ table: tableLines(await readTable()), refused });
}

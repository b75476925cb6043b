/** The health checker: runs the checks of a ruleset until it is terminated, and updates the kernel's table. */
import { execFile } from 'node:child_process';
import { readdir } from 'node:fs/promises';
import { uptime } from 'node:os';
import { readHealth } from './changes.ts';
import { perform, targetOf } from '../../../checks/perform.ts';
import { withDeadline } from '../../../checks/deadline.ts';
import { readTable } from './ipvsadm.ts';
import { IpvsSocket } from './netlink.ts';
import { Pool, type PoolEvent, wantedAs, type WantedServer } from './pool.ts';
import { type Probe, probesOf } from './probes.ts';
import { killPrograms } from '../../../checks/program.ts';
import { hasFallback, validForMs } from './reachability.ts';
import { isNamedIn, notifyCommands, type Rules } from './rules.ts';
import { after } from './slots.ts';
import type { StateFiles } from './state-files.ts';
import type { Table } from './table.ts';
import { log } from './log.ts';
import { now, TableWriter } from './table-writer.ts';

/** The polling interval of the maintenance directories. */
const maintenanceMs = 1000;
/** The file `reachable` is rewritten only to extend its time by at least this much. */
const extensionMs = 1000;
const foreverMs = 2 ** 50;
const notifyTimeoutMs = 30_000;

/** The servers that are in the kernel when the checker starts. */
function loadedServers(
  pool: Pool,
  table: Table | undefined,
  isContinued: boolean,
): readonly WantedServer[] | undefined {
  const configured = pool.service.servers.map((server) => wantedAs(server, server.weight));
  if (table === undefined) return isContinued ? pool.wanted(now()) : configured;
  const weights = table.get(pool.service.name)?.servers;
  if (weights === undefined) return undefined;
  const known = new Map([...configured, ...pool.wanted(now())].map((server) => [server.address, server]));
  return [...known.values()].flatMap((server) => {
    const weight = weights.get(server.address);
    return weight === undefined ? [] : [{ ...server, weight }];
  });
}

const openSocket = (): Promise<IpvsSocket | undefined> =>
  IpvsSocket.open().catch((error: Error) => {
    log([`netlink is unavailable, so ipvsadm applies all changes: ${error.message}`]);
    return undefined;
  });

/** With `program`, the commands are piped to it instead of ipvsadm. */
export async function watch({ services }: Rules, files: StateFiles, program?: readonly string[]): Promise<void> {
  process.on('SIGTERM', () => {
    killPrograms();
    process.exit(0);
  });
  const [table, socket] = program === undefined ? await Promise.all([readTable(), openSocket()]) : [];
  // The health file exists after a reload or an adoption, and the table then reflects it.
  const downIn = files.has('health') ? readHealth(files.read('health')) : undefined;
  const pools = services.map((one) => new Pool(one, downIn?.(one.name), table?.get(one.name)?.servers));
  const present = pools.flatMap((pool) => {
    const servers = loadedServers(pool, table, downIn !== undefined);
    return servers === undefined ? [] : [[pool, servers] as const];
  });
  const writer = new TableWriter(new Map(present), files, program, socket);
  const saveHealth = (): void =>
    files.write(
      'health',
      pools.flatMap((pool) => pool.describe()),
    );
  saveHealth();

  /** The pools that have changed in this turn of the event loop, with their events. */
  const changed = new Map<Pool, PoolEvent[]>();

  function publish(): void {
    const all = [...changed];
    writer.update(changed.keys());
    changed.clear();
    if (all.some(([, events]) => events.length > 0)) saveHealth();
    log(all.flatMap(([, events]) => events.map(describeEvent)));
    for (const [pool, events] of all) for (const event of events) notify(pool, event);
  }

  function change(pool: Pool, act: () => readonly PoolEvent[]): void {
    const { revision } = pool;
    const events = act();
    if (pool.revision === revision) return;
    if (changed.size === 0) setImmediate(publish);
    changed.set(pool, [...(changed.get(pool) ?? []), ...events]);
  }

  const isAlwaysReachable = hasFallback(services);
  let reachableUntil = 0;

  function extendReachable(forMs: number): void {
    const until = Math.round(uptime() * 1000 + forMs);
    if (until < reachableUntil + extensionMs) return;
    reachableUntil = until;
    try {
      files.write('reachable', [String(until)]);
    } catch (error) {
      // The checks must continue on a full disk.
      log([`cannot record that a real server is reachable: ${(error as Error).message}`]);
    }
  }

  async function run(probe: Probe): Promise<void> {
    const { check, subscribers } = probe;
    const result = await perform(check, probe.address, probe.service);
    const at = now();
    if (result.ok || isAlwaysReachable) extendReachable(validForMs(check));
    for (const { pool, address, index } of subscribers) change(pool, () => pool.report(address, index, result, at));
    const isInDoubt = subscribers.some(({ pool, address, index }) => pool.isInDoubt(address, index));
    after(isInDoubt ? check.retryMs : check.everyMs, () => void run(probe));
  }

  // The first checks are spread over the warm-up period. Those of one host run together, so that its failure is one change.
  const phases = new Map<string, number>();
  const probes = probesOf(pools);
  if (probes.length === 0) extendReachable(foreverMs);
  for (const probe of probes) {
    const { host } = targetOf(probe.check, probe.address);
    const phase = (probe.check.kind === 'script' ? undefined : phases.get(host)) ?? Math.random();
    phases.set(host, phase);
    after(phase * probe.check.warmUpMs, () => void run(probe));
  }

  for (const pool of pools) {
    const { slowStartMs } = pool.service;
    if (slowStartMs > 0) setInterval(() => writer.update([pool]), slowStartMs / 10);
  }

  for (const [directory, members] of Map.groupBy(pools, ({ service }) => service.maintenance)) {
    if (directory === undefined) continue;
    // A directory that does not exist puts no server into maintenance; one that hangs changes nothing.
    const list = (): Promise<readonly string[] | undefined> => readdir(directory).catch(() => []);
    const poll = async (): Promise<void> => {
      const names = await withDeadline(`maintenance ${directory}`, maintenanceMs / 2, undefined, list);
      if (names === undefined) return;
      for (const pool of members) {
        const drained = [...names, ...pool.service.drained];
        for (const { address } of pool.service.servers)
          change(pool, () => pool.drain(address, isNamedIn(drained, address)));
      }
    };
    void poll();
    setInterval(() => void poll(), maintenanceMs);
  }
}

const describeEvent = ({ what, service, server, reason }: PoolEvent): string =>
  `${server ?? 'service'} of ${service} is ${what}: ${reason}`;

function notify({ service }: Pool, { what, server }: PoolEvent): void {
  for (const [program = '', ...args] of notifyCommands(service, what, server)) {
    execFile(program, args, { timeout: notifyTimeoutMs, killSignal: 'SIGKILL' }, (error) => {
      if (error !== null) log([`notify: ${error.message}`]);
    });
  }
}

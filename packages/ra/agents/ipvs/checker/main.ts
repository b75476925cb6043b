/**
 * The health checker of one IPVS ruleset, and the agent's other tasks that need the parsed ruleset.
 *
 *   main.ts RULES HEALTH APPLY…      checks the real servers until it is terminated, and pipes ipvsadm commands to APPLY
 *   main.ts --check                  validates the ruleset on standard input
 *   main.ts --changes KERNEL HEALTH  prints the commands that turn the table KERNEL into the ruleset on standard input
 *   main.ts --adopt RULES HEALTH     prints the commands that turn the table on standard input into the ruleset RULES
 *   main.ts --report RULES HEALTH    prints the real servers as JSON, given `ipvsadm -L -n` on standard input
 *
 * The file HEALTH lists the servers that are down, for the agent's monitor and for the next checker.
 */
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { changes, readHealth, unprovenServers } from './changes.ts';
import type { Check } from './check-line.ts';
import { perform } from './checks.ts';
import { withDeadline } from './deadline.ts';
import { commands, Pool, type PoolEvent, type WantedServer } from './pool.ts';
import { killPrograms } from './program.ts';
import { report } from './report.ts';
import { checksOf, isNamedIn, notifyCommands, parseRules, type RealServer, type Rules } from './rules.ts';

const [first = '', second = '', ...rest] = process.argv.slice(2);

/** Prints the error and exits if the ruleset is invalid. */
function readRules(path: string | 0): Rules {
  try {
    return parseRules(readFileSync(path, 'utf8'));
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(1);
  }
}

const readIfExists = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

/** Replaces the file atomically, because the agent's monitor may read it at any time. */
function saveHealth(path: string, all: readonly Pool[]): void {
  const lines = all.flatMap((pool) => pool.describe());
  writeFileSync(`${path}.new`, lines.map((line) => `${line}\n`).join(''));
  renameSync(`${path}.new`, path);
}

if (first === '--check') {
  readRules(0);
  process.exit(0);
}
if (first === '--report') {
  const filesIn = (directory: string): readonly string[] => (existsSync(directory) ? readdirSync(directory) : []);
  const services = report(readRules(second), readFileSync(0, 'utf8'), readIfExists(rest[0] ?? ''), filesIn);
  await new Promise((resolve) => process.stdout.write(JSON.stringify(services), resolve));
  process.exit(0);
}
if (first === '--changes' || first === '--adopt') {
  const isAdoption = first === '--adopt';
  const rules = readRules(isAdoption ? second : 0);
  const table = isAdoption ? readFileSync(0, 'utf8') : readIfExists(second);
  const [loaded, health] = [parseRules(table), readIfExists(rest[0] ?? '')];
  const changed = rules.services.map(
    (service) =>
      new Pool(
        service,
        new Map([...unprovenServers(loaded, service, isAdoption), ...readHealth(health, service.name)]),
      ),
  );
  const wanted = (name: string): readonly WantedServer[] =>
    changed.find(({ service }) => service.name === name)?.wanted(0) ?? [];
  saveHealth(rest[0] ?? '', changed);
  const lines = changes(table, rules, wanted).map((line) => `${line}\n`);
  await new Promise((resolve) => process.stdout.write(lines.join(''), resolve));
  process.exit(0);
}

const healthPath = second;
const apply = rest;
const known = readIfExists(healthPath);
const isChanged = existsSync(healthPath);
const pools = readRules(first).services.map(
  (service) => new Pool(service, isChanged ? readHealth(known, service.name) : undefined),
);

interface Watched {
  readonly pool: Pool;
  /** The servers in the kernel, as far as this process knows. */
  present: readonly WantedServer[];
}

const now = (): number => Math.floor(performance.now());

const watched: readonly Watched[] = pools.map((pool) => ({
  pool,
  // After a start, all servers have their full weights. After a reload or an adoption, the table reflects their health.
  present: isChanged
    ? pool.wanted(now())
    : pool.service.servers.map(({ address, line, weight }) => ({ address, line, weight })),
}));

const applyMs = 10_000;

// Changes are applied in sequence. A failed one is retried with the next result.
let turn: Promise<void> = Promise.resolve();

function update(one: Watched): void {
  turn = turn.then(async () => {
    const wanted = one.pool.wanted(now());
    const lines = commands(one.pool.service.name, one.present, wanted);
    if (lines.length === 0) return;
    const problem = await withDeadline('apply', applyMs + 1000, 'the command is stuck', () => runApply(lines));
    if (problem === undefined) one.present = wanted;
    else log(`could not apply: ${problem}`);
  });
}

function runApply(lines: readonly string[]): Promise<string | undefined> {
  const [program = '', ...rest] = apply;
  return new Promise((resolve) => {
    const child = execFile(program, rest, { timeout: applyMs, killSignal: 'SIGKILL' }, (error, _stdout, stderr) => {
      resolve(error === null ? undefined : stderr.trim() || error.message);
    });
    child.stdin?.on('error', () => undefined); // the exit status is more informative
    child.stdin?.end(`${lines.join('\n')}\n`);
  });
}

function publishEvents({ pool }: Watched, events: readonly PoolEvent[]): void {
  if (events.length > 0) saveHealth(healthPath, pools);
  for (const { what, service, server, reason } of events) {
    log(`${server ?? 'service'} of ${service} is ${what}: ${reason}`);
    for (const [program = '', ...args] of notifyCommands(pool.service, what, server)) {
      execFile(program, args, { timeout: 30_000, killSignal: 'SIGKILL' }, (error) => {
        if (error !== null) log(`notify: ${error.message}`);
      });
    }
  }
}

function log(text: string): void {
  process.stderr.write(`${new Date().toISOString()} ${text}\n`);
}

function watch(one: Watched, server: RealServer, check: Check, index: number): void {
  const again = (delayMs: number): void => void setTimeout(() => void runCheck(), delayMs);
  const runCheck = async (): Promise<void> => {
    const result = await perform(check, server.address, one.pool.service.name);
    publishEvents(one, one.pool.report(server.address, index, result, now()));
    update(one);
    again(one.pool.isInDoubt(server.address, index) ? check.retryMs : check.everyMs);
  };
  // Spread the first checks over the warm-up period.
  again(Math.floor(Math.random() * check.warmUpMs));
}

/** The polling interval of the maintenance directory. */
const maintenanceMs = 1000;

function watchMaintenance(one: Watched, folder: string): void {
  // A directory that does not exist puts no server into maintenance; one that hangs changes nothing.
  const list = (): Promise<readonly string[] | undefined> => readdir(folder).catch(() => []);
  const poll = async (): Promise<void> => {
    const names = await withDeadline(`maintenance ${folder}`, maintenanceMs / 2, undefined, list);
    if (names === undefined) return;
    for (const { address } of one.pool.service.servers) {
      publishEvents(one, one.pool.drain(address, isNamedIn([...names, ...one.pool.service.drained], address)));
    }
    update(one);
  };
  void poll();
  setInterval(() => void poll(), maintenanceMs);
}

for (const one of watched) {
  const { service } = one.pool;
  update(one);
  for (const server of service.servers) {
    for (const [index, check] of checksOf(service, server).entries()) watch(one, server, check, index);
  }
  if (service.slowStartMs > 0) setInterval(() => update(one), service.slowStartMs / 10);
  // Keeps the checker alive in a ruleset without health checks, and retries a failed update.
  if (service.drained.length > 0) setInterval(() => update(one), applyMs);
  if (service.maintenance !== undefined) watchMaintenance(one, service.maintenance);
}
saveHealth(healthPath, pools);

process.on('SIGTERM', () => {
  killPrograms();
  process.exit(0);
});

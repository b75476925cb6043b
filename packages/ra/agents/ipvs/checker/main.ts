/**
 * Watches the real servers of one ruleset and keeps the kernel's weights in step with their health, until it is ended.
 * Started by the agent: `main.ts RULES HEALTH APPLY…`; changes are handed, as lines for ipvsadm, to the command APPLY, which
 * also remembers what the kernel then has, so that the agent's monitor knows what to expect. The file HEALTH has a line for
 * each server that is down, for the monitor to tell. `main.ts --check` only says whether the ruleset on standard input is
 * understood; `main.ts --changes KERNEL HEALTH` prints the lines that lead from the kernel's rules to the ruleset on standard
 * input. `main.ts --report RULES HEALTH` prints the real servers as JSON, given `ipvsadm -L -n` on standard input.
 */
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { changes, readHealth } from './changes.ts';
import type { Check } from './check-line.ts';
import { perform } from './checks.ts';
import { withDeadline } from './deadline.ts';
import { commands, Pool, type PoolEvent, type WantedServer } from './pool.ts';
import { killPrograms } from './program.ts';
import { report } from './report.ts';
import { checksOf, isNamedIn, notifyCommands, parseRules, type RealServer, type Rules } from './rules.ts';

const [first = '', second = '', ...rest] = process.argv.slice(2);

/** @throws RulesError, whose message is enough for who has to mend the ruleset. */
function readRules(path: string | 0): Rules {
  try {
    return parseRules(readFileSync(path, 'utf8'));
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(1);
  }
}

const readIfThere = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

const poolsOf = (rules: Rules, health: string): readonly Pool[] =>
  rules.services.map((service) => new Pool(service, readHealth(health, service.name)));

if (first === '--check') {
  readRules(0);
  process.exit(0);
}
if (first === '--report') {
  const filesIn = (directory: string): readonly string[] => (existsSync(directory) ? readdirSync(directory) : []);
  const services = report(readRules(second), readFileSync(0, 'utf8'), readIfThere(rest[0] ?? ''), filesIn);
  await new Promise((resolve) => process.stdout.write(JSON.stringify(services), resolve));
  process.exit(0);
}
if (first === '--changes') {
  const pools = poolsOf(readRules(0), readIfThere(rest[0] ?? ''));
  const rules: Rules = { services: pools.map(({ service }) => service) };
  const wanted = (name: string): readonly WantedServer[] =>
    pools.find(({ service }) => service.name === name)?.wanted(0) ?? [];
  process.stdout.write(
    changes(readIfThere(second), rules, wanted)
      .map((line) => `${line}\n`)
      .join(''),
  );
  process.exit(0);
}

const healthPath = second;
const apply = rest;
const known = readIfThere(healthPath);
const isChanged = existsSync(healthPath);
const pools = poolsOf(readRules(first), known);

interface Watched {
  readonly pool: Pool;
  /** What the kernel has, as far as this program brought it about. */
  present: readonly WantedServer[];
}

const now = (): number => Math.floor(performance.now());

const watched: readonly Watched[] = pools.map((pool) => ({
  pool,
  // The agent has loaded all servers with their full weights; or, when the ruleset was changed, those that were up.
  present: isChanged
    ? pool.wanted(now())
    : pool.service.servers.map(({ address, line, weight }) => ({ address, line, weight })),
}));

const applyMs = 10_000;

// Changes are applied one after the other; a failed one is tried again with the next result.
let turn: Promise<void> = Promise.resolve();

function update(one: Watched): void {
  turn = turn.then(async () => {
    const wanted = one.pool.wanted(now());
    const lines = commands(one.pool.service.name, one.present, wanted);
    if (lines.length === 0) return;
    const problem = await withDeadline('apply', applyMs + 1000, 'the command is stuck', () => hand(lines));
    if (problem === undefined) one.present = wanted;
    else say(`could not apply: ${problem}`);
  });
}

function hand(lines: readonly string[]): Promise<string | undefined> {
  const [program = '', ...rest] = apply;
  return new Promise((resolve) => {
    const child = execFile(program, rest, { timeout: applyMs, killSignal: 'SIGKILL' }, (error, _stdout, stderr) => {
      resolve(error === null ? undefined : stderr.trim() || error.message);
    });
    child.stdin?.on('error', () => undefined); // its exit status tells more
    child.stdin?.end(`${lines.join('\n')}\n`);
  });
}

/** For the agent's monitor, which may look at any time: whole, or as it was. */
function writeHealth(): void {
  const lines = watched.flatMap(({ pool }) => pool.describe());
  writeFileSync(`${healthPath}.new`, lines.map((line) => `${line}\n`).join(''));
  renameSync(`${healthPath}.new`, healthPath);
}

function tell({ pool }: Watched, events: readonly PoolEvent[]): void {
  if (events.length > 0) writeHealth();
  for (const { what, service, server, reason } of events) {
    say(`${server ?? 'service'} of ${service} is ${what}: ${reason}`);
    for (const [program = '', ...args] of notifyCommands(pool.service, what, server)) {
      execFile(program, args, { timeout: 30_000, killSignal: 'SIGKILL' }, (error) => {
        if (error !== null) say(`notify: ${error.message}`);
      });
    }
  }
}

function say(text: string): void {
  process.stderr.write(`${new Date().toISOString()} ${text}\n`);
}

function watch(one: Watched, server: RealServer, check: Check, index: number): void {
  const again = (delayMs: number): void => void setTimeout(() => void ask(), delayMs);
  const ask = async (): Promise<void> => {
    const result = await perform(check, server.address, one.pool.service.name);
    tell(one, one.pool.report(server.address, index, result, now()));
    update(one);
    again(one.pool.isInDoubt(server.address, index) ? check.retryMs : check.everyMs);
  };
  // Not all servers at once.
  again(Math.floor(Math.random() * check.warmUpMs));
}

/** How often the folder for servers under maintenance is looked at. */
const maintenanceMs = 1000;

function watchMaintenance(one: Watched, folder: string): void {
  // A directory that does not exist puts no server into maintenance; one that hangs changes nothing.
  const list = (): Promise<readonly string[] | undefined> => readdir(folder).catch(() => []);
  const look = async (): Promise<void> => {
    const names = await withDeadline(`maintenance ${folder}`, maintenanceMs / 2, undefined, list);
    if (names === undefined) return;
    for (const { address } of one.pool.service.servers) {
      tell(one, one.pool.rest(address, isNamedIn([...names, ...one.pool.service.drained], address)));
    }
    update(one);
  };
  setInterval(() => void look(), maintenanceMs);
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
writeHealth();

process.on('SIGTERM', () => {
  killPrograms();
  process.exit(0);
});

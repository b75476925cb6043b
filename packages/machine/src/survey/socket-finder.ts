/**
 * Finds the listening sockets of a service's own processes. Naming their owners means reading the descriptors of every process,
 * so that is repeated only when the kernel's list of listening sockets has changed.
 */
import { open } from 'node:fs/promises';
import { type Cib, type Configuration, type ServiceSocket, servicesOfConfiguration, traitsOf } from '@systole/cib';
import { isCommandAgent, isComposeAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import { type Units, withTriggered } from '@systole/diagnostics/findings/unit-facts';
import { ignoreCodes, resourcesUnit } from '@systole/kernel';
import { runFile } from '../system/run-file.ts';
import { inspectionMs } from '../system/systemctl.ts';
import { type ConfiguredService, configuredServices } from '../units/configured-services.ts';
import { UnitWatch } from '../units/units.ts';
import { processesByGroup, processesOfSession, resourceOfProcess } from './local-state.ts';

/** Higher UDP ports are chosen by the kernel for outgoing requests, such as a resolver's. */
const fixedPortMax = 32_767;
/** A process may join or leave a service without any socket changing. */
const ownersValidMs = 300_000;
const chunkBytes = 16_384;

interface OwnedSocket extends ServiceSocket {
  readonly pids: readonly number[];
  /** It belongs to SSH or Systole, which every node has. */
  readonly isAdministrative?: true;
}

/** Reads the output of `ss -Hlntup`. */
export const parseSockets = (output: string): readonly OwnedSocket[] =>
  [...output.matchAll(/^(tcp|udp) +\S+ +\d+ +\d+ +([^\s%]+)(?:%\S+)?:(\d+) (.*)$/gm)]
    .map(([, protocol, address = '', port, rest = '']) => ({
      protocol: protocol === 'tcp' ? ('tcp' as const) : ('udp' as const),
      address,
      port: Number(port),
      pids: [...rest.matchAll(/\bpid=(\d+)/g)].map(([, pid]) => Number(pid)),
      ...((port === '22' || /\("(?:sshd|systole)/.test(rest)) && { isAdministrative: true as const }),
    }))
    .filter(({ protocol, port }) => protocol === 'tcp' || port <= fixedPortMax);

/** The inodes of the listening sockets in a file such as /proc/net/tcp. It lists those first, before any number of connections. */
async function listeningInodes(table: string): Promise<readonly string[]> {
  await using file = await open(`/proc/net/${table}`).catch(ignoreCodes('ENOENT'));
  const isTcp = table.startsWith('tcp');
  const buffer = Buffer.allocUnsafe(chunkBytes);
  const inodes: string[] = [];
  for (let rest = ''; file !== undefined;) {
    const { bytesRead } = await file.read(buffer, 0, chunkBytes, null);
    if (bytesRead === 0) break;
    const lines = (rest + buffer.toString('latin1', 0, bytesRead)).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const { 0: slot, 1: local = '', 3: state, 9: inode = '' } = line.trim().split(/ +/);
      if (isTcp && state !== '0A' && slot !== 'sl') return inodes;
      const isServer = isTcp ? state === '0A' : state === '07' && Number.parseInt(local.slice(-4), 16) <= fixedPortMax;
      if (isServer) inodes.push(inode);
    }
  }
  return inodes;
}

/** The machine's sockets, for as long as their inodes stay the same. */
interface Scan {
  readonly inodes: string;
  readonly resources: Configuration['resources'];
  readonly validUntil: number;
  readonly byService: Map<string, Promise<readonly ServiceSocket[] | undefined>>;
  /** Undefined without `ss`. */
  sockets?: Promise<readonly OwnedSocket[] | undefined>;
  groups?: ReturnType<typeof processesByGroup>;
  units?: Promise<Units>;
}

const listSockets = (scan: Scan): NonNullable<Scan['sockets']> =>
  (scan.sockets ??= runFile('ss', ['-Hlntup'], { timeout: inspectionMs }).then(
    ({ stdout }) => parseSockets(stdout),
    ignoreCodes('ENOENT'),
  ));

interface SocketFinderParts {
  readonly cib: () => Cib;
  readonly now: () => number;
  readonly agentState: string;
  readonly unitDirectories: readonly string[];
}

export class SocketFinder {
  readonly #parts: SocketFinderParts;
  readonly #units: UnitWatch;
  #scan: Scan | undefined;
  #current: Promise<Scan> | undefined;

  constructor(parts: SocketFinderParts) {
    this.#parts = parts;
    this.#units = new UnitWatch(parts.unitDirectories);
  }

  /** Undefined unless the processes of all its servers can be identified. @throws if a program that it needs fails. */
  async socketsOf(name: string): Promise<readonly ServiceSocket[] | undefined> {
    this.#current ??= this.#currentScan().finally(() => (this.#current = undefined));
    const scan = await this.#current;
    const found = scan.byService.get(name) ?? this.#find(name, scan);
    scan.byService.set(name, found);
    try {
      return await found;
    } catch (error) {
      this.#scan = undefined;
      throw error;
    }
  }

  /** The TCP sockets of the programs that are not known to belong to the service. @throws if a program that it needs fails. */
  async socketsBeside(name: string): Promise<readonly ServiceSocket[]> {
    const own = new Set((await this.socketsOf(name))?.map((one) => JSON.stringify(one)));
    const scan = this.#scan ?? (await this.#currentScan());
    const all = await listSockets(scan).catch((error: unknown) => {
      this.#scan = undefined;
      throw error;
    });
    return (all ?? [])
      .filter(({ protocol, isAdministrative }) => protocol === 'tcp' && isAdministrative !== true)
      .map(({ protocol, address, port }) => ({ protocol, address, port }))
      .filter((one) => !own.has(JSON.stringify(one)));
  }

  async #currentScan(): Promise<Scan> {
    const inodes = (await Promise.all(['tcp', 'tcp6', 'udp', 'udp6'].map(listeningInodes))).flat().toSorted().join();
    const [now, { resources }] = [this.#parts.now(), this.#parts.cib().configuration];
    if (this.#scan?.inodes !== inodes || this.#scan.resources !== resources || now >= this.#scan.validUntil)
      this.#scan = { inodes, resources, validUntil: now + ownersValidMs, byService: new Map() };
    return this.#scan;
  }

  async #find(name: string, scan: Scan): Promise<readonly ServiceSocket[] | undefined> {
    const { configuration } = this.#parts.cib();
    const { servers = [] } = servicesOfConfiguration(configuration).find((one) => one.name === name) ?? {};
    const configured = configuredServices(configuration).filter(({ id }) => servers.includes(id));
    const programs = configured.filter(({ agent }) => traitsOf(agent).storage !== 'file-system');
    if (programs.length === 0 || configured.length < servers.length) return undefined;
    const owners = new Set<number>();
    for (const program of programs) {
      const pids = await this.#processesOf(program, scan);
      if (pids.length === 0) return undefined;
      for (const pid of pids) owners.add(pid);
    }
    return (await listSockets(scan))
      ?.filter(({ pids }) => pids.some((pid) => owners.has(pid)))
      .map(({ protocol, address, port }) => ({ protocol, address, port }));
  }

  /** One query covers all services, and is not repeated whenever one of them opens a socket. */
  #readUnits(): Promise<Units> {
    const names = configuredServices(this.#parts.cib().configuration).flatMap(({ agent }) => ownUnit(agent) ?? []);
    return this.#units.read(names, this.#parts.now());
  }

  async #processesOf({ id, agent }: ConfiguredService, scan: Scan): Promise<readonly number[]> {
    // The ports of containers belong to their engine, or to NAT rules.
    if (isComposeAgent(agent)) return [];
    if (isCommandAgent(agent)) return await processesOfSession(`${this.#parts.agentState}/command-${id}/pid`);
    const groups = await (scan.groups ??= processesByGroup());
    const unit = ownUnit(agent);
    if (unit !== undefined) {
      const units = groups.has('init.scope') ? withTriggered(unit, await (scan.units ??= this.#readUnits())) : [];
      return units.flatMap((one) => groups.get(one) ?? []);
    }
    const pids: number[] = [];
    for (const pid of groups.get(resourcesUnit) ?? []) if ((await resourceOfProcess(pid)) === id) pids.push(pid);
    return pids;
  }
}

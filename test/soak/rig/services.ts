/** The services as they exist on the machines, whatever the cluster reports. The counterpart of the agent `service`. */
import {
  closeSync,
  cpSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Machine } from '../../lab/namespaces.ts';
import { unlessExited } from '../../lab/processes.ts';
import { FLOATING_IP, promotedRoleOf } from '../workload.ts';

export interface RunningService {
  readonly name: string;
  readonly node: string;
  /** Inside the machine. The floating IP address has none. */
  readonly pid?: string;
}

export interface LedgerEntry {
  readonly event: 'duplicate' | 'stopped';
  readonly resource: string;
  readonly node: string;
}

/** One action of one resource on one node. */
export interface AgentCall {
  readonly node: string;
  readonly resource: string;
  readonly action: string;
}

export const hasFloatingIp = (machine: Machine): boolean =>
  machine.isOn &&
  (unlessExited(() => readFileSync(`/proc/${machine.pid}/net/fib_trie`, 'utf8')) ?? '').includes(FLOATING_IP);

export function runningOn(machine: Machine): readonly RunningService[] {
  if (!machine.isOn) return [];
  const [proc, node] = [`/proc/${machine.pid}/root/proc`, machine.name];
  const processes = (unlessExited(() => readdirSync(proc)) ?? [])
    .filter((entry) => /^\d+$/u.test(entry))
    .flatMap((pid) => {
      const name = /\/locks\/([^@]+)/u.exec(unlessExited(() => readlinkSync(`${proc}/${pid}/fd/9`)) ?? '')?.[1];
      return name === undefined ? [] : [{ name, node, pid }];
    });
  return hasFloatingIp(machine) ? [...processes, { name: 'address', node }] : processes;
}

/** Kills a service behind the cluster's back. It may have gone already, and so may the machine. */
export async function crashService(machine: Machine, resource: string): Promise<void> {
  const parts = runningOn(machine).filter(({ name }) => name === resource || name === promotedRoleOf(resource));
  if (parts.length === 0) return;
  await machine.tryRun(
    resource === 'address'
      ? ['ip', 'address', 'del', `${FLOATING_IP}/24`, 'dev', 'eth0']
      : ['kill', '-KILL', ...parts.flatMap(({ pid }) => pid ?? [])],
  );
}

export class Agents {
  readonly ocfRoot: string;
  readonly #work: string;
  readonly #ledger: number;

  constructor(work: string) {
    this.#work = work;
    this.ocfRoot = join(work, 'ocf');
    for (const directory of ['locks', 'injected', 'monitored']) mkdirSync(join(work, directory));
    cpSync(join(import.meta.dirname, 'service'), join(this.ocfRoot, 'resource.d/soak/service'));
    this.#ledger = openSync(join(work, 'ledger'), 'a+');
  }

  close(): void {
    closeSync(this.#ledger);
  }

  /** What the agents have recorded since the last call. */
  readLedger(): readonly LedgerEntry[] {
    return (readFileSync(this.#ledger, 'utf8').match(/.+/gu) ?? []).map((line) => {
      const [event, resource, node] = line.split(' ');
      return { event, resource, node } as LedgerEntry;
    });
  }

  /** Until `during` settles, these calls first run a line of shell code. `$injected` is non-empty for that long. */
  async inject(calls: readonly AgentCall[], code: string, during: () => Promise<void>): Promise<void> {
    const write = (content: string): void => {
      for (const { node, resource, action } of calls) {
        const file = join(this.#work, 'injected', `${node}.${resource}.${action}`);
        writeFileSync(`${file}.new`, content);
        renameSync(`${file}.new`, file);
      }
    };
    write(`${code}\n`);
    await during().finally(() => write(''));
  }

  /** Whether a recurring monitor has run since `clearMonitorMarks`. */
  wasMonitored(node: string, resource: string, intervalMs: number): boolean {
    return existsSync(join(this.#work, 'monitored', `${node}.${resource}.${intervalMs}`));
  }

  clearMonitorMarks(): void {
    const directory = join(this.#work, 'monitored');
    for (const name of readdirSync(directory)) rmSync(join(directory, name));
  }
}

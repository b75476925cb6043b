/** Keeps the kernel's table in line with the pools. All changes that are pending are applied in one batch. */
import { applyCommands, describeRefusal, readTable, type Refusal, Restorer } from './ipvsadm.ts';
import { log } from './log.ts';
import type { IpvsSocket } from './netlink.ts';
import { commands, type Pool, type WantedServer } from './pool.ts';
import type { StateFiles } from './state-files.ts';
import { partOf, tableLines } from './table.ts';

/** The interval at which refused commands are tried again. */
const retryMs = 10_000;

export const now = (): number => Math.floor(performance.now());

export class TableWriter {
  /** The servers in the kernel. A pool whose service the kernel has refused is absent. */
  readonly #present: Map<Pool, readonly WantedServer[]>;
  readonly #names: ReadonlySet<string>;
  readonly #files: StateFiles;
  readonly #restorer: Restorer;
  readonly #socket: IpvsSocket | undefined;
  readonly #ownsTable: boolean;
  readonly #pending = new Set<Pool>();
  readonly #refusals = new Map<Pool, readonly Refusal[]>();
  /** The problems that the agent has found and that the checker does not retry. */
  readonly #loadProblems: readonly string[];
  #isApplying = false;
  #isRecording = false;
  /** The number of batches that have begun. */
  #generation = 0;
  #recordedGeneration = 0;

  /** With `program`, the commands are piped to it instead of ipvsadm, and the kernel's table is not read. */
  constructor(
    present: Map<Pool, readonly WantedServer[]>,
    files: StateFiles,
    program?: readonly string[],
    socket?: IpvsSocket,
  ) {
    this.#socket = socket;
    this.#present = present;
    this.#names = new Set(files.read('names'));
    this.#files = files;
    this.#restorer = new Restorer(program);
    this.#ownsTable = program === undefined;
    this.#loadProblems = files
      .read('refused')
      .filter((line) => !/^ipvsadm refused "(?:-[ad]|--add-server) /u.test(line));
    this.#restorer.prepare();
    this.update(present.keys());
    setInterval(() => this.update(this.#refusals.keys()), retryMs);
  }

  /** Sends the commands immediately, unless a batch is in progress. */
  update(pools: Iterable<Pool>): void {
    for (const pool of pools) if (this.#present.has(pool)) this.#pending.add(pool);
    if (!this.#isApplying) void this.#applyPending();
  }

  async #applyPending(): Promise<void> {
    this.#isApplying = true;
    while (this.#pending.size > 0) await this.#applyBatch();
    this.#isApplying = false;
    this.#restorer.prepare();
    if (this.#ownsTable && !this.#isRecording) await this.#recordChanges();
  }

  async #applyBatch(): Promise<void> {
    const batch = [...this.#pending].flatMap((pool) => {
      const wanted = pool.wanted(now());
      const lines = commands(pool.service.name, this.#present.get(pool) ?? [], wanted);
      return lines.length > 0 || this.#refusals.has(pool) ? [{ pool, wanted, lines }] : [];
    });
    this.#pending.clear();
    if (batch.length === 0) return;
    this.#generation += 1;
    if (this.#ownsTable) this.#files.write('generation', ['changing']);
    const left = this.#applyByNetlink(batch.flatMap(({ lines }) => lines));
    const refusals = new Map((await applyCommands(left, this.#restorer.run)).map((one) => [one.command, one]));
    for (const { pool, wanted, lines } of batch) {
      const refused = lines.flatMap((line) => refusals.get(line) ?? []);
      const unchanged = new Set(refused.map(({ command }) => pool.serverOf(command)));
      this.#present.set(pool, [
        ...wanted.filter(({ address }) => !unchanged.has(address)),
        ...(this.#present.get(pool) ?? []).filter(({ address }) => unchanged.has(address)),
      ]);
      if (!this.#refusals.has(pool)) log(refused.map(describeRefusal));
      if (refused.length > 0) this.#refusals.set(pool, refused);
      else this.#refusals.delete(pool);
    }
  }

  /** Returns the commands that are left to ipvsadm, which also words the reason for a refusal. */
  #applyByNetlink(all: readonly string[]): readonly string[] {
    try {
      return this.#socket?.apply(all) ?? all;
    } catch (error) {
      log([`netlink failed, so ipvsadm applies the changes: ${(error as Error).message}`]);
      return all;
    }
  }

  /** Keeps the record for the monitor up to date. Reading a large table takes long, so no batch waits for it. */
  async #recordChanges(): Promise<void> {
    this.#isRecording = true;
    while (!this.#isApplying && this.#recordedGeneration !== this.#generation) {
      this.#recordedGeneration = this.#generation;
      await this.#saveTable(this.#generation);
    }
    this.#isRecording = false;
  }

  async #saveTable(generation: number): Promise<void> {
    this.#files.write('refused', [...this.#loadProblems, ...[...this.#refusals.values()].flat().map(describeRefusal)]);
    try {
      const table = await readTable();
      if (generation !== this.#generation) return; // another batch has begun in the meantime
      this.#files.write('kernel', tableLines(partOf(table, this.#names)));
      this.#files.write('generation', [String(generation)]);
    } catch (error) {
      // The generation stays at "changing", so the monitor does not compare the kernel with an outdated record.
      log([`cannot record the table: ${(error as Error).message}`]);
    }
  }
}

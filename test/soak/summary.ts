/** Adds up the events of all jobs, and formats the final tables. */
import { type Counter, oracleNames, type SoakEvent } from './report.ts';

const headings: Readonly<Record<Counter | 'faults' | 'violations', string>> = {
  rounds: 'rounds',
  faults: 'faults',
  fenced: 'fenced',
  recoveries: 'recoveries',
  acknowledged: 'changes',
  refused: 'refused',
  unknown: 'unknown',
  stalls: 'host stalls',
  violations: 'violations',
};

class Tally {
  readonly #counts = new Map<string, number>();

  add(key: string): void {
    this.#counts.set(key, this.get(key) + 1);
  }

  get(key: string): number {
    return this.#counts.get(key) ?? 0;
  }

  get keys(): readonly string[] {
    return [...this.#counts.keys()].toSorted();
  }
}

/** The first column is aligned left, the others right. */
export function table(rows: readonly (readonly (string | number)[])[]): string {
  const width = (column: number): number => Math.max(...rows.map((row) => String(row[column]).length));
  const pad = (cell: string | number, column: number): string =>
    column === 0 ? String(cell).padEnd(width(column)) : String(cell).padStart(width(column));
  return rows.map((row) => row.map(pad).join('  ')).join('\n');
}

export class Summary {
  readonly #jobs = new Map<string, Tally>();
  readonly #total = new Tally();
  readonly #kinds = new Tally();
  readonly #oracles = new Tally();

  get faults(): number {
    return this.#total.get('faults');
  }

  get violations(): number {
    return this.#total.get('violations');
  }

  add(job: string, event: SoakEvent): void {
    if (event.type === 'done') return;
    if (event.type === 'fault') this.#kinds.add(event.kind);
    if (event.type === 'violation') this.#oracles.add(event.oracle);
    const tally = this.#jobs.get(job) ?? new Tally();
    this.#jobs.set(job, tally);
    const column = event.type === 'count' ? event.counter : `${event.type}s`;
    tally.add(column);
    this.#total.add(column);
  }

  format(): string {
    const row = (name: string, tally: Tally): readonly (string | number)[] => [
      name,
      ...Object.keys(headings).map((column) => tally.get(column)),
    ];
    const jobs = [...this.#jobs].toSorted(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }));
    return [
      table([['fault', 'count'], ...this.#kinds.keys.map((kind) => [kind, this.#kinds.get(kind)])]),
      table([['oracle', 'violations'], ...oracleNames.map((oracle) => [oracle, this.#oracles.get(oracle)])]),
      table([['cluster', ...Object.values(headings)], ...jobs.map((job) => row(...job)), row('total', this.#total)]),
    ].join('\n\n');
  }
}

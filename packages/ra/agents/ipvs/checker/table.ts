/** Parses the kernel's IPVS table, as `ipvsadm -S -n` prints it. */

interface LoadedService {
  /** The weight of each real server. */
  readonly servers: ReadonlyMap<string, number>;
  /** The service's lines in the table. */
  readonly lines: readonly string[];
}

/** The keys are service names, such as `-t 10.0.0.100:80`. */
export type Table = ReadonlyMap<string, LoadedService>;

export function parseTable(text: string): Table {
  const table = new Map<string, { servers: Map<string, number>; lines: string[] }>();
  for (const line of text.split('\n')) {
    const [, name, server] = /^-[Aa] (\S+ \S+(?: -6)?)(?: -r (\S+))?/u.exec(line) ?? [];
    if (name === undefined) continue;
    const service = table.get(name) ?? { servers: new Map<string, number>(), lines: [] };
    table.set(name, service);
    service.lines.push(line);
    if (server !== undefined) service.servers.set(server, Number(/ -w (\d+)/u.exec(line)?.[1] ?? 1));
  }
  return table;
}

/** The part of the table that belongs to these services. */
export const partOf = (table: Table, names: ReadonlySet<string>): Table =>
  new Map([...table].filter(([name]) => names.has(name)));

export const tableLines = (table: Table): readonly string[] => [...table.values()].flatMap(({ lines }) => lines);

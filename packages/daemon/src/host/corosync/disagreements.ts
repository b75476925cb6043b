/** Finds inconsistencies between corosync.conf and this node's configuration file. */
import type { CorosyncFacts } from '@systole/linux/native/process-group';

export interface OwnFile {
  readonly node: string;
  /** All nodes listed in the configuration file. */
  readonly nodes: readonly string[];
  /** The heartbeat timeout. */
  readonly suspectMs: number;
}

interface Disagreements {
  /** If set, this node must not join. */
  readonly refusal?: string;
  readonly warnings: readonly string[];
}

/** Safety factor on the time for which a ring may stall while it re-forms. */
const margin = 1.25;

/** `self` is this machine's Corosync node id. */
export function disagreements(
  { machines, ringStallMs }: CorosyncFacts,
  self: number,
  { node, nodes, suspectMs }: OwnFile,
): Disagreements {
  const names = machines.flatMap(({ name }) => name ?? []);
  const lists = `corosync.conf has ${names.join(', ')}; the configuration file has ${nodes.join(', ')}`;
  const here = machines.find(({ machine }) => machine === self)?.name;
  if (here !== undefined && here !== node)
    return {
      refusal: `this machine is ${here} in corosync.conf, but ${node} in its configuration file: ${lists}`,
      warnings: [],
    };
  const missing = nodes.filter((name) => !names.includes(name));
  const warnings: string[] = [];
  if (names.length > 0 && missing.length > 0)
    warnings.push(`it does not know ${missing.join(', ')}, and cannot deliver messages to unknown nodes: ${lists}`);
  if (ringStallMs >= suspectMs)
    warnings.push(
      `its ring may stall for ${ringStallMs} ms (token plus consensus), which would make all nodes lose each other: ` +
        `timing.suspect is ${suspectMs} ms; set it to ${Math.ceil((margin * ringStallMs) / 1000)}s in every node's configuration file`,
    );
  return { warnings };
}

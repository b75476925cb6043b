/** What Corosync's configuration and the node's own file do not agree on, in words for a person. */
import type { CorosyncFacts } from '@systole/linux/native/process-group';

export interface OwnFile {
  readonly node: string;
  /** All that the file expects. */
  readonly nodes: readonly string[];
  /** So long a peer may be silent. */
  readonly suspectMs: number;
}

interface Disagreements {
  /** With it this node takes no part. */
  readonly refusal?: string;
  readonly warnings: readonly string[];
}

/** A ring that has to form anew stands about so long; some more may come on top. */
const margin = 1.25;

/** `self`: this machine's number there. */
export function disagreements(
  { machines, ringStandsMs }: CorosyncFacts,
  self: number,
  { node, nodes, suspectMs }: OwnFile,
): Disagreements {
  const names = machines.flatMap(({ name }) => name ?? []);
  const lists = `corosync.conf has ${names.join(', ')}; this node's file has ${nodes.join(', ')}`;
  const here = machines.find(({ machine }) => machine === self)?.name;
  if (here !== undefined && here !== node)
    return { refusal: `this machine is ${here} in corosync.conf, and ${node} in its own file: ${lists}`, warnings: [] };
  const missing = nodes.filter((name) => !names.includes(name));
  const warnings: string[] = [];
  if (names.length > 0 && missing.length > 0)
    warnings.push(`it does not know ${missing.join(', ')}, and nothing reaches a node that it does not know: ${lists}`);
  if (ringStandsMs >= suspectMs)
    warnings.push(
      `its ring may stand for ${ringStandsMs} ms (token and consensus), and then all nodes lose each other: ` +
        `timing.suspect is ${suspectMs} ms; set it to ${Math.ceil((margin * ringStandsMs) / 1000)}s in the files of all nodes`,
    );
  return { warnings };
}

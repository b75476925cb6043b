/** What the operating commands read besides the configuration, and what they do besides editing it. */
import type { ResourceRow, StatusReport } from '@systole/api';
import { type Cib, withAssignment } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { noSuch } from '../text/suggest.ts';

export interface OperationFacts {
  /** Unix time in milliseconds. */
  readonly now: number;
  /** The node that takes the command. */
  readonly node: string;
  readonly nodes: readonly string[];
  /** The nodes that are offline, in standby or in maintenance. */
  readonly unavailableNodes?: readonly string[];
  readonly resources: readonly ResourceRow[];
  /** How long the operator is prepared to wait. */
  readonly timeoutMs?: number | undefined;
  /** The configuration is a copy, so no cluster will finish an operation that it records. */
  readonly isCopy?: boolean;
  readonly impairedStandbys?: StatusReport['impairedStandbys'] | undefined;
}

export type OperationStatus = Pick<StatusReport, 'node' | 'nodes' | 'resources' | 'impairedStandbys'>;

export const factsOf = (
  { node, nodes, resources, impairedStandbys }: OperationStatus,
  now: number,
): OperationFacts => ({
  now,
  node,
  nodes: nodes.map(({ name }) => name),
  unavailableNodes: nodes
    .filter(
      ({ state, unclean, standby, maintenance }) =>
        state !== 'online' || [unclean, standby, maintenance].includes(true),
    )
    .map(({ name }) => name),
  resources,
  impairedStandbys,
});

/** Transient attributes to set, or with `null` to delete, after the configuration has been changed. */
export interface AttributeUpdate {
  readonly node: string;
  readonly values: Readonly<Record<string, string | null>>;
}

/** The CIB as it will be after an update, for previews. */
export function withAttributeUpdate(cib: Cib, { node, values }: AttributeUpdate): Cib {
  const nodes = cib.status.nodes.map((state) => {
    if ((state.name ?? state.id) !== node) return state;
    const transientAttributes = Object.entries(values).reduce(
      (sets, [name, value]) => withAssignment(sets, { name, value: value ?? undefined }),
      state.transientAttributes,
    );
    return { ...state, transientAttributes };
  });
  return { ...cib, status: { ...cib.status, nodes } };
}

/** A command line with a wrong or missing argument. The shell reports it as a usage error. */
export class ArgumentError extends SystoleError {
  constructor(message: string) {
    super('invalid', message);
  }
}

export const noNode = (name: string, names: readonly string[]): SystoleError => noSuch('node', name, names);

/** Validates node names; defaults to the local node. @throws SystoleError `notFound` */
export function namedNodes(args: readonly string[], { node, nodes }: OperationFacts): readonly string[] {
  for (const name of args) if (!nodes.includes(name)) throw noNode(name, nodes);
  return args.length > 0 ? args : [node];
}

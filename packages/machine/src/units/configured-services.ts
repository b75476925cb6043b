/** Extracts what the checks of this machine need to know about each primitive. */
import {
  allPrimitives,
  type Configuration,
  isRemoteAgent,
  type ResourceHistory,
  templatesIn,
  traitsOf,
  uncheckedNodesMetaName,
  unconditionalValues,
} from '@systole/cib';
import { type AgentName, formatAgentName } from '@systole/ra';

export interface ConfiguredService {
  readonly id: string;
  readonly agent: AgentName;
  readonly agentName: string;
  readonly parameters: ReadonlyMap<string, string>;
  /** The nodes that were down when the others were found to have its files. */
  readonly uncheckedOn?: readonly string[];
}

/**
 * The primitives inside bundles are left out, because their software is in the container. So are the connections to remote nodes,
 * whose agent is built into the daemon.
 */
export function configuredServices({ resources }: Configuration): readonly ConfiguredService[] {
  const templates = templatesIn(resources);
  return resources
    .filter(({ kind }) => kind !== 'bundle')
    .flatMap((top) =>
      allPrimitives([top]).flatMap((primitive) => {
        const template = templates.get(primitive.template ?? '');
        const agent = primitive.agent ?? template?.agent;
        if (agent === undefined || isRemoteAgent(agent)) return [];
        const parameters = new Map([
          ...unconditionalValues(template?.parameters ?? []),
          ...unconditionalValues(primitive.parameters),
        ]);
        const uncheckedOn = unconditionalValues(primitive.meta).get(uncheckedNodesMetaName)?.split(' ');
        return [
          {
            id: primitive.id,
            agent,
            agentName: formatAgentName(agent),
            parameters,
            ...(uncheckedOn && { uncheckedOn }),
          },
        ];
      }),
    );
}

/** The directories on which these services mount storage that only one node has at a time. They have no trailing slash. */
export const mountedDirectories = (services: readonly ConfiguredService[]): readonly string[] =>
  services.flatMap(({ agent, parameters }) => {
    const { storage, feature } = traitsOf(agent);
    if (storage === 'file-system') return parameters.get('directory')?.replace(/\/+$/, '') ?? [];
    return feature === 'volume' ? (parameters.get('directories')?.split(':') ?? []) : [];
  });

/** The latest probe, start, stop or other operation that does not recur. */
export const lastAction = (entry: ResourceHistory | undefined): ResourceHistory['operations'][number] | undefined =>
  entry?.operations.filter(({ intervalMs }) => intervalMs === 0).toSorted((a, b) => b.callId - a.callId)[0];

/**
 * Tracks agents that were killed but have not exited. Their operation has been reported, but the system call in which
 * they are stuck may still take effect, so no other operation on the resource may start. This state is separate from
 * the resource's history, which an operator can clear.
 */
import { type ProcessEnded, describeStuck } from '@systole/kernel';

interface StuckAgent extends Pick<ProcessEnded, 'stuckPids'> {
  readonly resource: string;
  readonly operation: string;
}

export const agentProcessId = (number: string, resource: string, operation: string): string =>
  `lrm/${number}/${resource}/${operation}`;

export class StuckAgents {
  /** By process id. */
  readonly #agents = new Map<string, StuckAgent>();

  /** Records a stuck process that ran an operation, in this run of the daemon or an earlier one. */
  ended({ id, stuckPids }: ProcessEnded): void {
    const [, resource, operation] = /^lrm\/[\d.]+\/(.+)\/([^/]+)$/.exec(id) ?? [];
    if (stuckPids === undefined || resource === undefined || operation === undefined) return;
    this.#agents.set(id, { resource, operation, stuckPids });
  }

  /** Returns the resource that the process had blocked, if any. */
  gone(id: string): string | undefined {
    const resource = this.#agents.get(id)?.resource;
    this.#agents.delete(id);
    return resource;
  }

  /** Returns the reason, if any, why no operation on the resource may start. */
  obstacleTo(resource: string): string | undefined {
    const agent = this.#agents.values().find((each) => each.resource === resource);
    return agent === undefined ? undefined : `an earlier ${agent.operation} is still running${describeStuck(agent)}`;
  }
}

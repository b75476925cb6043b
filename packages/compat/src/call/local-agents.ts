/** Access to the agents that are installed on the caller's machine. The daemon never provides it: agents must run as the caller. */
import type { AgentName } from '@systole/cib';
import type { AgentResult } from '@systole/kernel';

export interface ManualOperation {
  readonly agent: AgentName;
  readonly resource: string;
  readonly operation: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly meta: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  readonly node: string;
  /** Overrides the agent's usual environment. */
  readonly environment: Readonly<Record<string, string>>;
}

export interface LocalAgents {
  /** Answers one of the `--list-*` and `--show-metadata` options of `crm_resource` as text. */
  query(
    option: string,
    value: string | undefined,
  ): { readonly code: number; readonly out: readonly string[]; readonly errors: readonly string[] };
  /** Undefined if the agent is not installed. */
  run(operation: ManualOperation): (AgentResult & { readonly stdout: string; readonly stderr: string }) | undefined;
}

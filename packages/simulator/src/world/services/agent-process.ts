/** The behavior of a started agent: it exits with `code` after `durationMs`, or hangs if that is undefined. */
export interface AgentProcess {
  readonly durationMs: number | undefined;
  readonly ignoresTerm: boolean;
  /** While this returns true, no signal can kill the process. */
  readonly isStuck?: () => boolean;
  readonly end: () => { readonly code: number; readonly reason: string };
  /** Called when the process is killed before it has finished. */
  readonly interrupt: () => void;
}

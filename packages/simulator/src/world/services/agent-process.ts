/** What a started agent will do: it ends after `durationMs` with `code`, or never by itself. */
export interface AgentProcess {
  readonly durationMs: number | undefined;
  readonly ignoresTerm: boolean;
  /** While this is true no signal ends it. */
  readonly isStuck?: () => boolean;
  readonly end: () => { readonly code: number; readonly reason: string };
  /** It was ended from outside, half done. */
  readonly interrupt: () => void;
}

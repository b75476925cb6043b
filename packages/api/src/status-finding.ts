/**
 * Findings about the cluster and their remedies. The daemon computes them, so the shell, the console and monitoring all
 * show the same.
 */
import type { Diagnostic } from '@systole/kernel';

/** Something an operator should act on. */
export interface StatusFinding extends Diagnostic {
  /** Stable identifier: `resource.failed`, `node.offline`, … */
  readonly code: string;
  /** Milliseconds since the Unix epoch. */
  readonly since?: number;
  /** The last lines that the failed agent printed, with secrets removed. For a systemd unit, its last journal lines. */
  readonly output?: readonly string[];
  readonly about: { readonly resource?: string; readonly node?: string };
  /** At most two remedies, the more likely first. */
  readonly cures: readonly Remedy[];
}

export interface Remedy {
  /** Button text, for example `Clean up www on n1`. */
  readonly label: string;
  readonly draft: Draft;
  /** The equivalent shell command. */
  readonly command: string;
}

/** A proposed action. It is planned and shown to the user before it is applied. */
export type Draft =
  /**
   * Shell commands that only edit the configuration: `node standby n1`, `configure primitive …`. They apply to the
   * configuration of the epoch `base`, which the user has edited, and the result is merged into the current one. With
   * `overwrites`, the user's values win a conflict. The draft is refused unless the `expected` resource is on that node.
   */
  | {
      readonly lines: readonly string[];
      readonly base?: number;
      readonly overwrites?: true;
      readonly expected?: { readonly resource: string; readonly node: string };
    }
  /** Restores the configuration of this epoch. */
  | { readonly undo: number }
  /** Reverts the command that has produced this epoch, and keeps later changes. */
  | { readonly revert: number }
  | { readonly act: 'cleanUp'; readonly resource: string; readonly node?: string }
  /** Restarts a service with the installed release, and verifies it. */
  | { readonly act: 'deploy'; readonly service: string }
  | { readonly act: 'testDevice'; readonly device: string }
  | { readonly act: 'fence'; readonly node: string; readonly action: 'reboot' | 'off' | 'on' }
  | { readonly act: 'confirmDown'; readonly node: string }
  /** Clears the node's fencing history, which removes it from the status. */
  | { readonly act: 'forgetFencing'; readonly node: string }
  /** A simulation. It can be planned but not applied. */
  | { readonly whatIf: WhatIf };

export interface WhatIf {
  /** Nodes that stop responding. */
  readonly nodesFailed?: readonly string[];
  /** Nodes that shut down gracefully. */
  readonly nodesDown?: readonly string[];
  readonly nodesUp?: readonly string[];
}

/** Shared helpers for the shell's tests. */
import type { Terminal } from '../src/shell/terminal.ts';

export { configured } from '../../diagnostics/test/support.ts';

/** A non-interactive terminal that discards all output. */
export const quietTerminal: Terminal = {
  out: () => undefined,
  error: () => undefined,
  redraw: () => undefined,
  progress: () => undefined,
  isInteractive: false,
  isTerminal: false,
  ask: () => Promise.resolve('no'),
  suspend: (run) => run(),
  readInput: () => '',
};

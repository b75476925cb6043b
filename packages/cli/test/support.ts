/** What the tests of the shell share. */
import type { Terminal } from '../src/shell/terminal.ts';

export { configured } from '../../diagnostics/test/support.ts';

/** Nobody is there, and says nothing. */
export const quietTerminal: Terminal = {
  out: () => undefined,
  error: () => undefined,
  redraw: () => undefined,
  progress: () => undefined,
  isInteractive: false,
  isTerminal: false,
  ask: () => Promise.resolve('no'),
  lend: (run) => run(),
  readInput: () => '',
};

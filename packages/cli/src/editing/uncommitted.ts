/**
 * Handles uncommitted edits when the `configure` level is left: a script commits them, and the interactive shell asks.
 */
import type { Context } from '../shell/context.ts';

/** Commits any pending edits. */
export async function leaveConfigure(context: Context): Promise<void> {
  if (context.session?.session.isChanged !== true) return;
  const { commitEdits } = await import('./commit.ts');
  await commitEdits(context, []);
}

/** @returns false if the user chooses to stay. */
export async function confirmLeaving(context: Context): Promise<boolean> {
  if (context.session?.session.isChanged !== true) return true;
  if (!context.isShell) {
    await leaveConfigure(context);
    return true;
  }
  const { diffEdits } = await import('./commit.ts');
  await diffEdits(context);
  const answer = await context.terminal.ask('There are uncommitted changes. Commit them?', ['cancel', 'yes', 'no']);
  if (answer === 'cancel') return false;
  if (answer === 'yes') await leaveConfigure(context);
  else context.session = undefined;
  // The commit asks again before interrupting resources. If the user declines, the edits are still pending.
  return context.session?.session.isChanged !== true;
}

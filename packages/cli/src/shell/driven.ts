/** Starts a procedure that the daemons drive, and waits for it. */
import { drive } from '@systole/procedures/driven-command';
import type { Claim } from '@systole/procedures/run';
import type { Context } from './context.ts';
import { execute, startRun } from './procedure.ts';

export async function runDriven(context: Context, claim: Claim, input: unknown): Promise<void> {
  await execute(context, drive(startRun(context), claim, input));
}

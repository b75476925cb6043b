/** Starts a procedure that the daemons drive, and waits for it. */
import { SystoleError } from '@systole/kernel';
import { drive } from '@systole/procedures/driven-command';
import type { Claim } from '@systole/procedures/run';
import type { Context } from './context.ts';
import { execute, startRun } from './procedure.ts';

/** A daemon of an earlier release would store the procedure, but neither execute it nor roll it back. */
async function areUpgraded({ client }: Context): Promise<boolean> {
  const { runsTasks } = await client.getFeatures().catch((error: unknown) => {
    if (error instanceof SystoleError && error.code === 'notFound') return { runsTasks: false };
    throw error;
  });
  return runsTasks;
}

/** False also for a user whose ACL covers only part of the configuration, and who therefore cannot store a procedure. */
export const daemonsDrive = (context: Context): Promise<boolean> =>
  areUpgraded(context).catch((error: unknown) => {
    if (error instanceof SystoleError && error.code === 'permission') return false;
    throw error;
  });

export async function needDrivenProcedures(context: Context): Promise<void> {
  if (!(await areUpgraded(context)))
    throw new SystoleError(
      'refused',
      'finish the upgrade of Systole first, and restart the daemon on every node; see "systole cluster diff"',
    );
}

export async function runDriven(context: Context, claim: Claim, input: unknown): Promise<void> {
  await needDrivenProcedures(context);
  await execute(context, drive(startRun(context), claim, input));
}

/** Whether a member runs a release whose rolling restart does not test the instances. The DC is then such a member. */
export async function hasEarlierMembers(context: Context): Promise<boolean> {
  return !(await daemonsDrive(context)) || (await context.client.getFeatures()).testsRestarts !== true;
}

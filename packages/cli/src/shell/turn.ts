/** Takes, updates and releases the cluster-wide turn for a command that runs on this machine. */
import { randomUUID } from 'node:crypto';
import { userInfo } from 'node:os';
import process from 'node:process';
import {
  type Cib,
  claimTurn,
  describeProcedure,
  diff,
  type Procedure,
  type TurnClaim,
  withProcedure,
} from '@systole/cib';
import { fail, ok, type Result, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft';
import type { Context } from './context.ts';

/** A conflict means that another change came first, so more than a few in a row are not a coincidence. */
const attemptsMax = 10;

/** A configuration edit that is committed atomically with a step. */
type Edit = (draft: Draft) => void;

/** The identity of a new run of a procedure. */
export const runIdentity = (): Pick<TurnClaim, 'runId' | 'user'> => ({
  runId: randomUUID(),
  user: process.env['SUDO_USER'] ?? userInfo().username,
});

/** Takes the turn, or resumes a procedure of the same kind on the same node. Fails with the procedure that has it. */
export async function takeTurn(
  context: Context,
  wanted: Pick<TurnClaim, 'kind' | 'node' | 'command' | 'step'>,
): Promise<Result<Procedure, Procedure>> {
  const { node: holder } = await context.client.status();
  const claim = { ...runIdentity(), holder, startedAt: Math.floor(Date.now() / 1000), ...wanted };
  for (let attempt = 1; ; attempt += 1) {
    const cib = await context.client.cib();
    const claimed = claimTurn(cib, claim);
    if (!claimed.ok) return fail(claimed.error);
    if (await tryCommit(context, attempt, cib, claimed.value, `${claim.command}: ${claimed.value.step}`))
      return ok(claimed.value);
  }
}

/**
 * Stores the next state of the procedure that has the turn.
 *
 * @throws SystoleError `conflict` if the procedure was cancelled, or resumed by another run.
 */
export async function updateTurn(context: Context, next: Procedure, edit?: Edit): Promise<Procedure> {
  await commitOwn(context, next, next, `${next.command}: ${next.failure ?? next.step}`, edit);
  return next;
}

/** @throws SystoleError `conflict` if the procedure was cancelled, or resumed by another run. */
export const releaseTurn = (context: Context, own: Procedure, edit?: Edit): Promise<void> =>
  commitOwn(context, own, undefined, `${own.command}: finished`, edit);

async function commitOwn(
  context: Context,
  { runId }: Procedure,
  next: Procedure | undefined,
  command: string,
  edit: Edit | undefined,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const cib = await context.client.cib();
    const { procedure } = cib.status;
    if (procedure?.runId !== runId) {
      const successor = procedure === undefined ? '' : `; ${describeProcedure(procedure)} is now in progress`;
      throw new SystoleError('conflict', `this command was cancelled or resumed elsewhere${successor}`);
    }
    if (await tryCommit(context, attempt, cib, next, command, edit)) return;
  }
}

/** Returns false if another change came first. */
async function tryCommit(
  context: Context,
  attempt: number,
  cib: Cib,
  procedure: Procedure | undefined,
  command: string,
  edit?: Edit,
): Promise<boolean> {
  const draft = new Draft(cib.configuration);
  edit?.(draft);
  const configuration = edit === undefined ? cib.configuration : draft.finish();
  try {
    await context.client.change(diff(cib, withProcedure({ ...cib, configuration }, procedure)), { command });
    return true;
  } catch (error) {
    if (error instanceof SystoleError && error.code === 'conflict' && attempt < attemptsMax) return false;
    throw error;
  }
}

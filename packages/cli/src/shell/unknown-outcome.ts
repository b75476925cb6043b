/**
 * Resolves the outcome of a change that got no response, because quorum was lost while it was being stored or the
 * daemon exited. Once quorum returns, the history shows whether the change was applied, so the user neither has to
 * guess nor risks applying it twice.
 *
 * The change may still be in flight when the history is read: a frozen daemon resumes its pending requests, and
 * messages interrupted by a view change are resent in the next view. An empty change through the same daemon therefore
 * acts as a barrier. When it completes, every earlier change is either in the history or never will be.
 */
import { formatVersion } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Context } from './context.ts';
import { ignoreRequestError } from './failure.ts';
import { until } from './until.ts';

/** Usually long enough to detect a lost node, agree on a new view and fence the node. */
const TIMEOUT_MS = 20_000;

interface Unknown {
  /** The command line exactly as it was sent to the daemon. */
  readonly command: string;
  /** The epoch that the change was based on. */
  readonly since: number;
  readonly cause: SystoleError;
}

/**
 * @returns the version that the change produced. @throws SystoleError `refused` if it was not applied, `timedOut` if
 * the outcome is still unknown.
 */
export async function findOut(context: Context, { command, since, cause }: Unknown): Promise<string> {
  context.remark(`${cause.message}; checking whether the change was applied`);
  const wait = { what: 'the outcome of the change', timeoutMs: TIMEOUT_MS };
  const probe = () => queryOutcome(context, command, since).catch(ignoreRequestError);
  const known = await until<string | typeof absent>(wait, probe);
  if (known === absent) throw new SystoleError('refused', 'the change was not applied; try again', { cause });
  if (known !== undefined) {
    context.remark('the change was applied');
    return known;
  }
  throw new SystoleError(
    'timedOut',
    'it is unknown whether the change was applied. When quorum returns, check with: systole history changes',
    { cause },
  );
}

const absent = Symbol('not in the history');

/** Looks the change up in the history. Returns undefined while the cluster has no quorum or no DC. */
async function queryOutcome(
  context: Context,
  command: string,
  since: number,
): Promise<string | typeof absent | undefined> {
  const { quorate, dc } = await context.client.status();
  if (!quorate || dc === undefined) return undefined;
  const { version } = await context.client.cib();
  await context.client.change({ base: version, edits: [] });
  const { configurations: rows } = await context.client.listConfigurations();
  const row = rows.findLast((each) => each.version.epoch > since && each.command === command);
  return row === undefined ? absent : formatVersion(row.version);
}

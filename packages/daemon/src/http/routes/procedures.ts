/** The routes that start, control and list procedures. The daemons execute the steps (`procedure-driver.ts`). */
import type { ProcedureControlRequest, ProcedureRequest } from '@systole/api';
import {
  type Cib,
  diff,
  isEqual,
  maskCommandLine,
  outcomeOfRun,
  procedureOfRun,
  proceduresIn,
  withoutInput,
} from '@systole/cib';
import { defined, ok, SystoleError } from '@systole/kernel';
import { type DrivenClaim, isDriven, restrictedUserOf } from '@systole/procedures/driven-record';
import { controlled } from '@systole/procedures/driven/control';
import { kinds } from '@systole/services/steps/kinds';
import { seenIn } from '@systole/services/definition/concurrent-edit';
import { restrictedClaim } from '@systole/services/definition/permissions';
import { beginProcedure } from '@systole/services/steps/turn';
import { changesRefused } from '@systole/status/disk-problems';
import type { Backend } from '../request/backend.ts';
import type { CallerAccess } from '../request/caller-access.ts';
import type { Outcome, SomeHandlers } from '../request/dispatch.ts';

type Empty = Readonly<Record<string, never>>;

/** The CIB that a request leads to, and its entry in the history. */
interface Edited {
  readonly cib: Cib;
  readonly command: string;
}

export function procedureHandlers(backend: Backend) {
  async function commit(access: CallerAccess, edit: () => Edited | undefined): Promise<Outcome<Empty>> {
    const { user } = access.caller;
    try {
      const edited = edit();
      if (edited === undefined) return ok({});
      const lost = changesRefused(backend);
      if (lost !== undefined)
        throw new SystoleError('refused', `nothing was changed: ${lost}; free some space or repair the disk`);
      const change = diff(backend.node.cib, edited.cib);
      if (change.edits.length === 0) return ok({});
      const answer = await backend.request({ type: 'change', change, user, command: edited.command });
      if (answer.ok) return ok({});
      // The details of a conflict contain the other procedure.
      return access.writesAll || answer.code !== 'conflict' ? answer : { ...answer, details: {} };
    } catch (error) {
      if (!(error instanceof SystoleError)) throw error;
      const { code, message, details } = error;
      if (code === 'permission') access.recordRefusal(message);
      if (access.readsAll || code !== 'refused') return { ok: false, code, message, details };
      const busy = 'a procedure that conflicts with this one is in progress; try again when it has finished';
      return {
        ok: false,
        code,
        ...('procedure' in details ? { message: busy, details: { reason: 'busy' } } : { message }),
      };
    }
  }
  return {
    startProcedure: ({ body, access }) => commit(access, () => started(backend, access, body)),
    controlProcedure: ({ body, access }) => commit(access, () => changed(backend, access, body)),
    listProcedures: ({ access }) => {
      const { status } = access.cib();
      return ok({ procedures: proceduresIn(status).map(withoutInput), outcomes: status.outcomes ?? [] });
    },
  } satisfies SomeHandlers;
}

function started({ node, wall }: Backend, access: CallerAccess, request: ProcedureRequest): Edited | undefined {
  const { runId, kind, input, isForced = false } = request;
  const { cib, self } = node;
  if ((procedureOfRun(cib.status, runId) ?? outcomeOfRun(cib.status, runId)) !== undefined) return undefined;
  const { caller, writesAll } = access;
  const asked = {
    kind,
    node: request.node,
    command: maskCommandLine(request.command),
    input,
    ...defined({ caller: request.caller }),
  };
  const claim = writesAll ? asked : restrictedClaim(cib, caller, asked, self);
  needSteps(claim, self);
  const author = {
    runId,
    user: (caller.isPrivileged ? request.user : undefined) ?? caller.user,
    holder: self,
    isForced,
    ...(!writesAll && { restrictedTo: { user: caller.user, groups: caller.groups } }),
  };
  const isRedefined = (service: string, since: number): boolean => {
    const earlier = node.controller.replica.configurationAt(since);
    return !earlier.ok || !isEqual({ ...seenIn(earlier.value, service) }, { ...seenIn(cib.configuration, service) });
  };
  return {
    cib: beginProcedure(cib, claim, author, { now: wall(), isRedefined }),
    command: `${claim.command}: starting`,
  };
}

/** A procedure without steps would keep the turn until it is abandoned. */
function needSteps({ kind, input }: DrivenClaim, holder: string): void {
  try {
    if (kinds.stepsOf(kind, input, holder) !== undefined) return;
  } catch (error) {
    throw new SystoleError('invalid', `the input is not that of a procedure of the kind ${kind}`, { cause: error });
  }
  throw new SystoleError('invalid', `there is no procedure of the kind ${kind}`);
}

function changed(
  { node: { cib }, wall }: Backend,
  access: CallerAccess,
  { runId, action }: ProcedureControlRequest,
): Edited | undefined {
  const procedure = procedureOfRun(cib.status, runId);
  if (procedure === undefined) return undefined;
  const { user } = access.caller;
  const isOwn = restrictedUserOf(procedure)?.user === user && (action === 'cancel' || action === 'release');
  if (!isOwn && !access.writesAll)
    throw new SystoleError('permission', `${user} may not ${action} this procedure, which requires "write cib"`);
  if (!isDriven(procedure))
    throw new SystoleError(
      'refused',
      'this procedure is run by its command; to cancel it, run: systole cluster cancel',
    );
  return { cib: controlled(cib, procedure, action, wall()), command: `${procedure.command}: ${action}` };
}

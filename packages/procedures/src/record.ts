/** Pure edits of the stored procedure, and of the standby that belongs to it. */
import {
  attributesOn,
  proceduresIn,
  serviceOf,
  type Cib,
  type Ending,
  parseBoolean,
  type Procedure,
  unconditionalValues,
  withOutcome,
  withoutRun,
  withProcedure,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { setNodeAttribute } from '@systole/language/edits/edits';
import { withAttributeUpdate } from '@systole/language/edits/operation';

/**
 * Whether the procedure leaves no trace in the configuration. Its standby is a transient attribute, which ends when the
 * node leaves, and there is nothing to resume if it fails.
 */
export const isTemporary = ({ kind }: Procedure): boolean =>
  ['restart', 'prove', 'crash-test', 'deploy'].includes(kind);

/** Sets entries of `data` or, with `undefined`, deletes them. */
export function withData(procedure: Procedure, values: Readonly<Record<string, string | undefined>>): Procedure {
  const entries = Object.entries({ ...procedure.data, ...values });
  return {
    ...procedure,
    data: Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== undefined)),
  };
}

/** Marks the last step before the node goes down. The daemon guards that change, and no longer counts on the node's vote. */
export const leaving = (procedure: Procedure, now: number): Procedure => withData(procedure, { leaving: String(now) });

export const leavingNode = ({ status: { procedure } }: Cib): string | undefined =>
  procedure?.data?.['leaving'] === undefined ? undefined : procedure.node;

/** Stops the procedure. It keeps the turn. */
export const failProcedure = (cib: Cib, procedure: Procedure, failure: string): Cib =>
  withProcedure(cib, { ...procedure, failure: procedure.failure ?? failure });

/** Stores the procedure, and puts its node in standby unless it already is. */
export function beginStandby(cib: Cib, procedure: Procedure): Cib {
  const sets = isTemporary(procedure)
    ? cib.status.nodes.find(({ id, name = id }) => name === procedure.node)?.transientAttributes
    : cib.configuration.nodes.find(({ name }) => name === procedure.node)?.attributes;
  if (parseBoolean(unconditionalValues(sets ?? []).get('standby') ?? '') === true) return withProcedure(cib, procedure);
  return withProcedure(withStandby(cib, procedure, 'on'), { ...procedure, restoresOnline: true });
}

/** Stores the procedure, and ends the standby if the procedure began it. */
export function endStandby(cib: Cib, { restoresOnline, ...procedure }: Procedure): Cib {
  return withProcedure(restoresOnline === true ? withStandby(cib, procedure, undefined) : cib, procedure);
}

/** Ends both kinds of standby. Undefined if the node is in neither, is shutting down, or belongs to a procedure, which decides that itself. */
export function withoutOwnerlessStandby(cib: Cib, node: string): Cib | undefined {
  const transient = attributesOn(cib, node);
  const permanent = unconditionalValues(cib.configuration.nodes.find(({ name }) => name === node)?.attributes ?? []);
  const [isTransient, isPermanent] = [transient, permanent].map(
    (one) => parseBoolean(one.get('standby') ?? '') === true,
  );
  if ((!isTransient && !isPermanent) || (transient.get('shutdown') ?? '0') !== '0') return undefined;
  if (proceduresIn(cib.status).some((one) => one.node === node && serviceOf(one) === undefined)) return undefined;
  const draft = new Draft(cib.configuration);
  if (isPermanent) setNodeAttribute(draft, [node], 'standby', undefined);
  const edited = isPermanent ? { ...cib, configuration: draft.finish() } : cib;
  return isTransient ? withAttributeUpdate(edited, { node, values: { standby: null } }) : edited;
}

/** Whether the procedure has put its node in standby, and has not passed its point of no return. */
export const mayEndStandby = ({ restoresOnline, data }: Procedure): boolean =>
  restoresOnline === true && data?.['remains'] === undefined;

/** Releases the turn, stores the outcome, and returns the node to service if that is still possible. */
export function released(cib: Cib, procedure: Procedure, ending: Ending): Cib {
  const online = mayEndStandby(procedure) ? endStandby(cib, procedure) : cib;
  const cause = ending.result === 'succeeded' ? undefined : (ending.cause ?? procedure.failure);
  return withOutcome(withoutRun(online, procedure.runId), procedure, { ...ending, ...defined({ cause }) });
}

function withStandby(cib: Cib, procedure: Procedure, value: 'on' | undefined): Cib {
  const { node } = procedure;
  if (isTemporary(procedure)) return withAttributeUpdate(cib, { node, values: { standby: value ?? null } });
  const draft = new Draft(cib.configuration);
  if (value !== undefined || draft.nodeNames.includes(node)) setNodeAttribute(draft, [node], 'standby', value);
  return { ...cib, configuration: draft.finish() };
}

/** The configuration that `undo` and `history restore` go back to, for the shell and the console. */
import type { ConfigurationRow, UndoRequest } from '@systole/api';
import {
  type Configuration,
  type ConfigurationRecord,
  earlierConfigurations,
  maskCommandLine,
  originOf,
  type Procedure,
} from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import { rolledBack } from '@systole/language/draft/agent-state';
import { withDataRecords } from '@systole/language/draft/data-records';
import { protectedRestore } from '@systole/language/draft/restored';
import { LanguageProblem } from '@systole/language/text/problem';
import { isDriven, progressOf } from '@systole/procedures/driven-record';
import type { Backend } from './backend.ts';

interface Refusal {
  readonly code: 'notFound' | 'refused';
  readonly message: string;
}

export function configurationToRestore(
  { node }: Pick<Backend, 'node'>,
  { epoch, isUndo = false }: UndoRequest,
): Result<Configuration, Refusal> {
  const { replica } = node.controller;
  const live = node.cib.configuration;
  const earlier = replica.configurationAt(epoch);
  if (!earlier.ok) return fail({ code: 'notFound', message: earlier.error });
  const origins = replica.state.records.filter(({ version }) => version.epoch > epoch).map(originOf);
  try {
    const wanted = isUndo ? earlier.value : protectedRestore(live, earlier.value, epoch).configuration;
    return ok(withDataRecords(live, rolledBack(live, wanted, origins), earlierConfigurations(replica.state)));
  } catch (error) {
    if (error instanceof LanguageProblem) return fail({ code: 'refused', message: error.message });
    throw error;
  }
}

export const configurationRows = ({ node }: Pick<Backend, 'node'>): readonly ConfigurationRow[] =>
  node.controller.replica.state.records.map(rowOf);

/** A procedure commits its progress together with each edit, so the stored change identifies the run. */
function rowOf({ inverse, ...record }: ConfigurationRecord): ConfigurationRow {
  // A record may have been stored by a release that masked less.
  const row = record.command === undefined ? record : { ...record, command: maskCommandLine(record.command) };
  const edit = inverse.edits.find(({ path }) => path[0] === 'status' && path[1] === 'procedure');
  if (edit?.type !== 'set') return row;
  const { runId, command } = (edit.before ?? edit.after) as unknown as Procedure;
  return { ...row, procedure: { runId, command: maskCommandLine(command) } };
}

/** Whether a return to this configuration would revert steps of a procedure that is still in progress. */
export function interruptsProcedure({ node }: Pick<Backend, 'node'>, epoch: number): boolean {
  const { procedure } = node.cib.status;
  if (procedure === undefined || !isDriven(procedure) || progressOf(procedure)?.hasEnded === true) return false;
  const isStep = (row: ConfigurationRow): boolean =>
    row.version.epoch > epoch && row.procedure?.runId === procedure.runId;
  return configurationRows({ node }).some(isStep);
}

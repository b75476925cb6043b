/** Applies an XML edit, and refuses those that a running cluster cannot honour. */
import { type Cib, editCib, type XmlEdit, type XmlEditProblem } from '@systole/cib';
import type { Result } from '@systole/kernel';
import { type CommandContext, type CommandOutput, exitCodes, failure } from '../call/command-context.ts';

const codes: Readonly<Record<XmlEditProblem['code'], number>> = {
  argument: exitCodes.usage,
  invalid: exitCodes.invalidConfiguration,
  exists: exitCodes.exists,
  missing: exitCodes.noSuch,
};

export const editXml = (
  context: CommandContext,
  before: Cib,
  edit: XmlEdit,
  warn?: (text: string) => void,
): Cib | CommandOutput => checkedEdit(context, before, editCib(before, edit, warn));

export function checkedEdit(
  context: CommandContext,
  before: Cib,
  result: Result<Cib, XmlEditProblem>,
): Cib | CommandOutput {
  if (!result.ok) return failure(codes[result.error.code], result.error.message);
  const after = result.value;
  const schema = after.header.validateWith;
  if (
    schema !== before.header.validateWith &&
    schema !== undefined &&
    !/^(?:none|pacemaker-(?:next|[1-4]\.\d{1,2}))$/.test(schema)
  )
    return failure(exitCodes.invalidConfiguration, `unknown schema ${schema}`);
  // The status records what the nodes have observed. Editing it could make the cluster start a second copy of a resource.
  if (context.saveFile === undefined && after.status !== before.status) {
    const advice = 'use crm_resource --refresh, crm_attribute --lifetime reboot, crm_ticket or stonith_admin --confirm';
    return failure(exitCodes.unsupported, `the status section of a running cluster cannot be edited; ${advice}`);
  }
  return after;
}

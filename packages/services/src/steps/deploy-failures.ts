/** Keeps the failure of a deploy in the status if no command was there to report it. */
import { type Cib, deployFailurePrefix } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import type { Progress } from '@systole/procedures/driven-record';
import { done } from '@systole/procedures/driven-steps';
import type { ServiceAction, ServiceMemory } from './memory.ts';

const causeLengthMax = 300;

/** The first step of a deploy, which supersedes the result of an earlier one. */
export const clearingDeployFailure = (name: string): ServiceAction => ({
  text: `checking ${name}`,
  decide: ({ cib, state }) => {
    const attribute = deployFailurePrefix + name;
    const cleared = state.nodes
      .filter(({ attributes }) => attributes.has(attribute))
      .reduce((all, node) => withAttributeUpdate(all, { node: node.name, values: { [attribute]: null } }), cib);
    return { ...done, cib: cleared, memory: { deployed: name } };
  },
});

/** Stores the cause in a transient attribute of `node`, unless the procedure has succeeded, was cancelled or is no deploy. */
export function withDeployFailure(cib: Cib, progress: Progress<ServiceMemory>, node: string): Cib {
  const { rollback, isCancelled, memory: { deployed } = {} } = progress;
  if (deployed === undefined || rollback === undefined || isCancelled === true) return cib;
  const [cause = ''] = rollback.cause.split('\n');
  const values = { [deployFailurePrefix + deployed]: cause.slice(0, causeLengthMax).toWellFormed() };
  return withAttributeUpdate(cib, { node, values });
}

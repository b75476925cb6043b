/** The changes of the operator commands `begin` and `clash`. */
import { type Cib, policyInput } from '@systole/cib';
import { Draft } from '@systole/language/draft/draft';
import { moveResource } from '@systole/language/edits/placement';
import { relocateResources, restartResources } from '@systole/language/edits/restart';
import { readClusterState, resourceRows } from '@systole/pe';
import { SystoleError } from '@systole/kernel';
import type { OperatorCommand } from '../plan/operator-command.ts';
import { machineName } from '../world/machines/machine-names.ts';

/** Begins an operation with the shipped code. `now` is the wall clock. Undefined if the shell would refuse it. */
export function withOperation(
  cib: Cib,
  { operation, resource, node }: Extract<OperatorCommand, { type: 'begin' }>,
  now: number,
): Cib | undefined {
  const draft = new Draft(cib.configuration);
  if (draft.find(resource) === undefined) return undefined;
  try {
    if (operation === 'relocate') relocateResources(draft, { now });
    else if (operation === 'move')
      moveResource(draft, resource, { node: machineName(node), at: [], isTemporary: true });
    else {
      const state = readClusterState(policyInput(cib, 'recorded'), { now, timeZone: 'UTC' });
      const resources = resourceRows(state, { isComplete: true });
      restartResources(draft, [resource], { now, resources, status: cib.status });
    }
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  }
  return { ...cib, configuration: draft.finish() };
}

/** Two additions that have no effect: a template that nothing uses, and a constraint that matches nothing. */
export function clashingEdits(cib: Cib, id: string): readonly Cib[] {
  const { configuration } = cib;
  const agent = { class: 'ocf', provider: 'sim', type: 'service' };
  const template = {
    kind: 'template',
    id,
    agent,
    meta: [],
    parameters: [],
    utilization: [],
    operations: { list: [] },
  } as const;
  const location = { kind: 'location', id, pattern: '^$', node: machineName(1), score: 0, rules: [] } as const;
  return [
    { ...configuration, resources: [...configuration.resources, template] },
    { ...configuration, constraints: [...configuration.constraints, location] },
  ].map((edited) => ({ ...cib, configuration: edited }));
}

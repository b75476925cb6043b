/** Routes that read and change the CIB and read earlier configurations. */
import type { ChangeRequest, Versioned } from '@systole/api';
import { type Change, diff } from '@systole/cib';
import { defined, ok } from '@systole/kernel';
import type { Backend } from '../request/backend.ts';
import type { Call, Outcome, SomeHandlers } from '../request/dispatch.ts';
import { invalid } from '../request/respond.ts';
import { configurationRows, configurationToRestore } from '../request/rollback.ts';

export const cibHandlers = ({ node }: Backend) =>
  ({
    getCib: ({ access }) => ok({ cib: access.cib() }),
    listConfigurations: () => ok({ configurations: configurationRows({ node }) }),
    getConfiguration: ({ query, access }) => {
      const earlier = node.controller.replica.configurationAt(Number(query.epoch ?? -1));
      return earlier.ok
        ? ok({ configuration: access.earlier(earlier.value) })
        : { ok: false, code: 'notFound', message: earlier.error };
    },
    changeConfiguration: ({ body: { change, ifEpoch, command }, ...call }) =>
      submit(call, change, defined({ ifEpoch, command })),
    replaceConfiguration: ({ body: { configuration, ifEpoch, command }, ...call }) =>
      submit(call, diff(node.cib, { ...node.cib, configuration }), defined({ ifEpoch, command })),
    restoreConfiguration: ({ body: { epoch }, ...call }) => {
      const earlier = configurationToRestore({ node }, epoch);
      if (!earlier.ok) return { ok: false, code: 'notFound', message: earlier.error };
      return submit(call, diff(node.cib, { ...node.cib, configuration: earlier.value }), {
        command: `undo to ${epoch}`,
      });
    },
    setAttributes: { forward: ({ body }) => ({ type: 'setAttributes', ...body }) },
    cleanUp: { forward: ({ body }) => ({ type: 'cleanUp', isWhole: false, ...body }) },
  }) satisfies SomeHandlers;

/** The node passes the change through admission control. */
async function submit(
  { query: { override }, access }: Omit<Call<'changeConfiguration'>, 'body'>,
  change: Change,
  options: Pick<ChangeRequest, 'ifEpoch' | 'command'>,
): Promise<Outcome<Versioned>> {
  if (override !== undefined && override !== 'force' && override !== 'import')
    return invalid(`override must be force or import, not "${override}"`);
  const { user } = access.caller;
  return (await access.request({
    type: 'change',
    change,
    user,
    ...options,
    ...(override === undefined ? {} : { override }),
  })) as Outcome<Versioned>;
}

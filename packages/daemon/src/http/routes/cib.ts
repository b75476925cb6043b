/** Routes that read and change the CIB and read earlier configurations. */
import { checkRequest, type ChangeRequest, type Versioned } from '@systole/api';
import { type Change, diff, type Origin, type ServiceOrigin } from '@systole/cib';
import { defined, ok, fail, type Result } from '@systole/kernel';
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
    changeConfiguration: ({ body: { change, ifEpoch, command }, ...call }) => {
      const origin = readOrigin(call.query.origin);
      return origin.ok
        ? submit(call, change, defined({ ifEpoch, command, origin: origin.value }))
        : invalid(origin.error);
    },
    replaceConfiguration: ({ body: { configuration, ifEpoch, command }, ...call }) =>
      submit(call, diff(node.cib, { ...node.cib, configuration }), defined({ ifEpoch, command })),
    restoreConfiguration: ({ body: { epoch }, ...call }) => {
      const earlier = configurationToRestore({ node }, epoch);
      if (!earlier.ok) return { ok: false, code: 'notFound', message: earlier.error };
      return submit(call, diff(node.cib, { ...node.cib, configuration: earlier.value }), {
        command: `undo to ${epoch}`,
        origin: { type: 'undo', epoch },
      });
    },
    setAttributes: { forward: ({ body }) => ({ type: 'setAttributes', ...body }) },
    cleanUp: { forward: ({ body }) => ({ type: 'cleanUp', isWhole: false, ...body }) },
  }) satisfies SomeHandlers;

function readOrigin(text: string | undefined): Result<ServiceOrigin | undefined, string> {
  if (text === undefined) return ok(undefined);
  try {
    const origin = checkRequest<ServiceOrigin>('origin', JSON.parse(text));
    return origin.ok ? origin : fail(`the parameter origin is invalid: ${origin.error}`);
  } catch (error) {
    return fail(`the parameter origin is not valid JSON: ${(error as Error).message}`);
  }
}

/** The node passes the change through admission control. */
async function submit(
  { query: { override }, access }: Omit<Call<'changeConfiguration'>, 'body'>,
  change: Change,
  options: Pick<ChangeRequest, 'ifEpoch' | 'command'> & { readonly origin?: Origin },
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

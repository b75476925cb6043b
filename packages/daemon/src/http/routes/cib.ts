/** Routes that read and change the CIB and read earlier configurations. */
import { checkRequest, type ChangeRequest, type Versioned } from '@systole/api';
import { servicesNamed } from '@systole/diagnostics/outcome/verdict';
import { checkChangedCib } from '@systole/cib/schema';
import { applyChange, type Change, diff, type Origin, type ServiceOrigin } from '@systole/cib';
import { defined, ok, fail, type Result } from '@systole/kernel';
import { needPrune, omittedServices } from '@systole/language/draft/prune';
import type { Backend } from '../request/backend.ts';
import type { Call, Outcome, SomeHandlers } from '../request/dispatch.ts';
import { followRequest, snapshotFor } from '../request/follow-request.ts';
import { askNow } from '../request/present.ts';
import { invalid } from '../request/respond.ts';
import { configurationRows, configurationToRestore } from '../request/rollback.ts';

export function cibHandlers(backend: Backend) {
  const { node } = backend;
  return {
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
        ? submit(backend, call, change, defined({ ifEpoch, command, origin: origin.value }))
        : invalid(origin.error);
    },
    replaceConfiguration: ({ body: { configuration, ifEpoch, command }, ...call }) => {
      const after = { ...node.cib, configuration };
      // Admission control has the errors for a malformed configuration, and the ACLs those for hidden resources.
      const omitted = checkChangedCib(node.cib, after).ok
        ? omittedServices(call.access.configuration(), configuration)
        : [];
      needPrune(
        omitted,
        call.query.prune === 'true',
        'To keep them, start from the current configuration',
        'prune=true',
      );
      return submit(backend, call, diff(node.cib, after), defined({ ifEpoch, command }));
    },
    restoreConfiguration: ({ body, ...call }) => {
      const { epoch, isUndo } = body;
      const earlier = configurationToRestore({ node }, body);
      if (!earlier.ok) return { ok: false, ...earlier.error };
      return submit(
        backend,
        call,
        diff(node.cib, { ...node.cib, configuration: earlier.value }),
        isUndo === true
          ? { command: `undo to ${epoch}`, origin: { type: 'undo', epoch } }
          : { command: `history restore ${epoch}` },
      );
    },
    setAttributes: { forward: ({ body }) => ({ type: 'setAttributes', ...body }) },
    cleanUp: { forward: ({ body }) => ({ type: 'cleanUp', isWhole: false, ...body }) },
  } satisfies SomeHandlers;
}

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
  backend: Backend,
  { query: { override, stops: given, wait }, access }: Omit<Call<'changeConfiguration'>, 'body'>,
  change: Change,
  options: Pick<ChangeRequest, 'ifEpoch' | 'command'> & { readonly origin?: Origin },
): Promise<Outcome<Versioned>> {
  if (override !== undefined && override !== 'force' && override !== 'import')
    return invalid(`override must be force or import, not "${override}"`);
  if (given !== undefined && given !== 'accept') return invalid(`stops must be accept, not "${given}"`);
  const { user } = access.caller;
  const send = async (): Promise<Outcome<Versioned>> =>
    (await access.request({
      type: 'change',
      change,
      user,
      ...options,
      ...(override && { override }),
    })) as Outcome<Versioned>;
  const isForced = override !== undefined || given !== undefined;
  if (wait === undefined && isForced) return await send();
  if (wait !== undefined && !/^[1-9]\d{0,7}$/.test(wait))
    return invalid(`wait must be a number of milliseconds, not "${wait}"`);
  const before = await snapshotFor(access);
  const after = applyChange(before.cib, change);
  // Admission control has the errors for these.
  if (!after.ok || !checkChangedCib(before.cib, after.value).ok) return await send();
  const forecast = await askNow(backend, { type: 'forecast', change }, 'systole --dry-run …');
  if (!forecast.ok) return forecast;
  const stops = forecast.value.stops.filter((id) => !access.hiddenNames().has(id));
  if (forecast.value.stops.length > 0 && !isForced) {
    const message = `this would stop ${servicesNamed(before.status, stops) || 'another service'}; to do so anyway, add stops=accept`;
    return { ok: false, code: 'refused', message, details: { stops } };
  }
  const [run] = forecast.value.runs ?? [];
  if (run !== undefined && !isForced) {
    const message = `this would interrupt ${access.readsAll ? run.text : 'the run of a job'}; to do so anyway, add stops=accept`;
    return { ok: false, code: 'refused', message };
  }
  const answer = await send();
  if (!answer.ok || wait === undefined) return answer;
  const request = { change: { before, after: after.value, forecast: forecast.value }, isForced };
  const command = options.command ?? `change ${answer.value.text}`;
  const outcome = await followRequest(backend, access, request, { command, timeoutMs: Number(wait) });
  return outcome.isFulfilled
    ? ok({ ...answer.value, outcome })
    : { ok: false, code: 'failed', message: outcome.text ?? '', details: { ...outcome } };
}

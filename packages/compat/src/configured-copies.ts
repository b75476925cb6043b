/**
 * Only for feature set 16, whose agents look for their record of current copies in the configuration. They can still call this daemon after
 * the conversion: from a remote node, from a background job, or between a downgrade of the package and the daemon's restart.
 */
import {
  applyChange,
  type Cib,
  copyKeepersOf,
  copyRecordOf,
  namesInConfiguration,
  resourceIdOf,
  volumeOfSoleCopyId,
  volumeRecordKey,
  withCopiesInConfiguration,
} from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { AgentCall, CommandContext } from './call/command-context.ts';

const conflict: Answer = { ok: false, code: 'conflict', message: 'the record of current copies has changed' };

/** The record that the call is about, if any. The volume agent gives the ID of its constraint as its instance. */
function recordKeyOf({ program, instance, argv }: AgentCall, { configuration, status }: Cib): string | undefined {
  const volume = program === 'cibadmin' ? volumeOfSoleCopyId(instance) : undefined;
  // Also before the conversion, because a constraint that arrived just after it would be acknowledged without any effect.
  if (volume !== undefined) return volumeRecordKey(volume);
  const resource = resourceIdOf(instance);
  const isAboutRecord = program === 'crm_attribute' && namesInConfiguration(resource).some((one) => argv.includes(one));
  return isAboutRecord && status.copies !== undefined && copyKeepersOf(configuration).has(resource)
    ? resource
    : undefined;
}

/** Shows such a call the configuration that it expects, and turns its change into a replacement of the record. */
export function withConfiguredCopies(call: AgentCall, context: CommandContext): CommandContext {
  const { copies } = context;
  const resource = copies && call.instance !== '' ? recordKeyOf(call, context.cib) : undefined;
  if (copies === undefined || resource === undefined) return context;
  return {
    ...context,
    get cib() {
      return withCopiesInConfiguration(context.cib);
    },
    async request(request) {
      if (request.type !== 'change') return await context.request(request);
      const { cib } = context;
      const after = applyChange(withCopiesInConfiguration(cib), request.change);
      if (!after.ok) return conflict;
      const replace = { expected: copyRecordOf(cib, resource), record: copyRecordOf(after.value, resource) };
      const answer = await copies({ resource, replace });
      return answer.ok && answer.value.hasConflict === true ? conflict : answer;
    },
  };
}

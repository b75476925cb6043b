/**
 * Only for feature set 16, whose agents look for their record of current copies in the configuration. They can still call this daemon after
 * the conversion: from a remote node, from a background job, or between a downgrade of the package and the daemon's restart.
 */
import {
  applyChange,
  copyKeepersOf,
  copyRecordOf,
  namesInConfiguration,
  resourceIdOf,
  withCopiesInConfiguration,
} from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { AgentCall, CommandContext } from './call/command-context.ts';

const conflict: Answer = { ok: false, code: 'conflict', message: 'the record of current copies has changed' };

/** Shows such a call the configuration that it expects, and turns its change into a replacement of the record. */
export function withConfiguredCopies({ program, instance, argv }: AgentCall, context: CommandContext): CommandContext {
  const resource = resourceIdOf(instance);
  const { copies } = context;
  const isAboutRecord = program === 'crm_attribute' && namesInConfiguration(resource).some((one) => argv.includes(one));
  if (!isAboutRecord || copies === undefined || context.cib.status.copies === undefined) return context;
  if (!copyKeepersOf(context.cib.configuration).has(resource)) return context;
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
